#include "app/cli/share_client.h"

#include <vector>

#include "admin/api_error.h"
#include "admin/tokens.h"
#include "app/cli/cluster_look.h"
#include "app/cli/control_exchange.h"
#include "base/safe_text.h"
#include "cli/tasks/task_choice.h"
#include "cli/tasks/task_names.h"

namespace shoal::app {
namespace {

constexpr Duration kRoundWait = 6s;  // This is twice the 3 s that a member may take to query all sidecars.
// If no sidecar responds, we try this many times. Each attempt can take 3 s, so the command fails within about 9 s.
constexpr int kLooksMax = 3;

}  // namespace

Result<admin::ShareAnswer> ShareClient::ask(const admin::ShareRequest& request) const {
  const auto reply = ask_control(socket_, "/v1/share", to_json(request), 0, kRoundWait);
  if (!reply.ok()) {
    const int code = exit_code_without_reply(reply.error());
    const bool may_be_set = request.rule && code == cli::kExitTemporary;
    return Error{code, reply.error().message + (may_be_set ? "; the rule may have been set anyway" : "")};
  }
  const int status = reply.value().status;
  // An older member rejects the unknown field `rollout`, so retry without it.
  if (status == 400 && request.rollout) return ask({request.backend, request.rule, request.after});
  if (status == 404) return Error{cli::kExitFailed, "the running shoal is too old for shares; ask a newer one"};
  if (status != 200) {
    const auto why = std::optional(admin::error_from_json(reply.value().status, reply.value().body).message);
    return Error{status == 503 || status == 504 ? cli::kExitTemporary : cli::kExitFailed,
                 plain_text(why.value_or("it answered " + std::to_string(status) + " without a reason"))};
  }
  admin::ShareAnswer answer;
  if (!admin::from_json(reply.value().body, answer)) return Error{cli::kExitFailed, cli::kNoShoalAnswers};
  return answer;
}

Result<admin::ShareAnswer> ShareClient::look(Progress rollout) const { return ask({backend_, {}, 0, rollout}); }

Result<admin::ShareAnswer> ShareClient::look_until_answered() const {
  for (int looks = 1;; ++looks) {
    Result<admin::ShareAnswer> answer = look();
    if (!answer.ok() || looks == kLooksMax || answer.value().sidecars.empty()) return answer;
    for (const admin::SidecarShares& sidecar : answer.value().sidecars) {
      if (sidecar.error.empty()) return answer;
    }
  }
}

Result<admin::ShareAnswer> ShareClient::set(const std::string& rule, std::uint64_t after, Progress rollout) const {
  Result<admin::ShareAnswer> answer = ask({backend_, rule, after, rollout});
  if (!answer.ok() || answer.value().sidecars.empty()) return answer;
  for (const admin::SidecarShares& sidecar : answer.value().sidecars) {
    if (sidecar.error != admin::kNeedsOperatorsToken) return answer;
  }
  return Error{cli::kExitFailed, std::string(admin::kNeedsOperatorsToken)};
}

Result<std::vector<admin::Server>> ShareClient::servers() const {
  // GET /v1/servers is not enough, because a task without gossip returns only its own servers there.
  const Result<cli::ClusterSnapshot> look = look_at_cluster(socket_, kRoundWait);
  if (!look.ok()) return look.error();
  return all_servers(look.value());
}

std::string ShareClient::suggest_backend() const {
  const Result<std::vector<admin::Server>> all = servers();
  if (!all.ok()) return {};
  std::vector<std::string_view> known;
  known.reserve(all.value().size());
  for (const admin::Server& server : all.value()) {
    if (server.pool != backend_) {
      known.push_back(server.pool);
    } else if (server.state != admin::ServerState::kGone && !server.reason.empty()) {
      return plain_text("; its task " + cli::task_name_of(server) + " is " + std::string(server.state.text()) + ": " +
                        server.reason);
    }
  }
  return plain_text(cli::suggest_name(backend_, known));
}

}  // namespace shoal::app
