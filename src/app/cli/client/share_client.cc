#include "app/cli/client/share_client.h"

#include <algorithm>
#include <vector>

#include "admin/tokens.h"
#include "base/safe_text.h"
#include "cli/control_text.h"
#include "cli/share/absent_sidecars.h"
#include "cli/tasks/task_choice.h"
#include "cli/tasks/task_names.h"

namespace shoal::app {
namespace {

// If no sidecar responds, we try this many times. Each attempt can take 3 s, so the command fails within about 9 s.
constexpr int kFetchAttemptsMax = 3;

/// Removes members that have the role sidecar but do not run shoal, such as the Go prototype, since they never answer.
/// They are recognised by their gossip tags, because a member of 1.0.0 does not report SidecarShares::error_kind.
void omit_foreign_sidecars(Client& client, std::vector<admin::SidecarShares>& sidecars) {
  if (std::all_of(sidecars.begin(), sidecars.end(), [](const auto& each) { return each.error.empty(); })) return;
  for (const admin::Member& member : client.members()) {
    if (member.role() != MemberRole::kSidecar || !cli::tag_of(member, "shoal").empty()) continue;
    std::erase_if(sidecars, [&member](const auto& each) { return each.name == member.name; });
  }
}

}  // namespace

Result<admin::ShareAnswer> ShareClient::ask(const admin::ShareRequest& wanted) const {
  Result<admin::ShareAnswer> answer = client_.ask<admin::ShareAnswer>(request::kShare, to_json(wanted));
  if (answer.ok()) return answer;
  Error error = answer.error();
  if (error.kind == ErrorKind::kSilent && wanted.rule) error.message += "; the rule may have been set anyway";
  return error;
}

Result<admin::ShareAnswer> ShareClient::fetch(Progress rollout) const { return ask({backend_, {}, 0, rollout}); }

Result<admin::ShareAnswer> ShareClient::fetch_until_answered() const {
  for (int attempts = 1;; ++attempts) {
    Result<admin::ShareAnswer> answer = fetch();
    if (!answer.ok() || attempts == kFetchAttemptsMax || answer.value().sidecars.empty()) return answer;
    for (const admin::SidecarShares& sidecar : answer.value().sidecars) {
      if (sidecar.error.empty()) return answer;
    }
  }
}

Result<admin::ShareAnswer> ShareClient::set(const std::string& rule, std::uint64_t after, Progress rollout) const {
  Result<admin::ShareAnswer> answer = ask({backend_, rule, after, rollout});
  if (!answer.ok() || answer.value().sidecars.empty()) return answer;
  for (const admin::SidecarShares& sidecar : answer.value().sidecars) {
    if (sidecar.error_kind != ErrorKind::kDenied) return answer;
  }
  return client_.denial(std::string(admin::kNeedsOperatorsToken));
}

Result<void> ShareClient::remember(const std::string& memory, std::uint64_t version) const {
  const Result<admin::ShareAnswer> answer = ask({backend_, {}, version, {}, memory});
  if (!answer.ok()) return answer.error();
  return {};
}

std::string ShareClient::await_all_sidecars() const {
  cli::SidecarWait wait;
  std::string unreached;
  static_cast<void>(client_.poll({kForever, 50ms, 500ms}, [&] {
    Result<admin::ShareAnswer> answer = fetch();
    if (!answer.ok()) return true;
    omit_foreign_sidecars(client_, answer->sidecars);
    unreached = cli::unreached_text(answer.value());
    return wait.judge(client_.host.now(), answer.value()) != cli::SidecarWait::Verdict::kWait;
  }));
  return unreached;
}

std::string ShareClient::suggest_backend() const {
  const Result<cli::ClusterSnapshot> cluster = client_.cluster();
  if (!cluster.ok()) return {};
  const std::vector<admin::Server> servers = cluster.value().servers();
  std::vector<std::string_view> known;
  known.reserve(servers.size());
  for (const admin::Server& server : servers) {
    if (server.pool != backend_) {
      known.push_back(server.pool);
    } else if (server.state != admin::ServerState::kGone && !server.reason.empty()) {
      return plain_text("; its task " + cli::TaskTable(servers).task_of(server) + " is " +
                        std::string(server.state.text()) + ": " + server.reason);
    }
  }
  return plain_text(cli::suggest_name(backend_, known));
}

}  // namespace shoal::app
