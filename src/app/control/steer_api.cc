#include "app/control/steer_api.h"

#include <array>
#include <utility>
#include <vector>

#include "admin/api_error.h"
#include "app/control/membership_api.h"
#include "cli/tasks/task_names.h"

namespace shoal::app {
namespace {

/// These are the timeouts of a query's three attempts. Their sum, plus up to 4 s for resolving the task's name, must
/// stay below the control socket's 12 s timeout.
constexpr std::array<Duration, 3> kSteerWaits = {1s, 1s, 3s};
constexpr std::size_t kSteersPendingMax = 8;
// ServersApi uses the same QueryClient, with one query for /v1/servers and up to kSidecarsMax for /v1/survey.
static_assert(kSteersPendingMax + 1 + ServersSurvey::kSidecarsMax <= announce::DirectQueries::kPendingMax);

}  // namespace

SteerApi::SteerApi(reactor::Loop& loop, const config::Config& config, GossipDriver& gossip, QueryClient& queries,
                   const RoleView& view, ServersApi& servers, SteerSelf steer_self, admin::ApiDispatcher& api)
    : loop_(loop),
      config_(config),
      gossip_(gossip),
      queries_(queries),
      view_(view),
      servers_(servers),
      steer_self_(std::move(steer_self)) {
  api.handle("/v1/steer", [this](const admin::ApiRequest& request, admin::ApiReply reply) {
    steer(request.body_as<admin::SteerRequest>(), reply);
  });
}

void SteerApi::steer(const admin::SteerRequest& request, admin::ApiReply reply) {
  announce::Steering wish;
  wish.wish = announce::wish_of(request.wish);  // "ready" becomes Wish::kNone, which ends a drain or maintenance.
  wish.stop = request.stop;
  wish.weight = request.weight;
  // If the operator gave a member's name, the task is already identified. Any other name, such as a server's, must be
  // looked up in the sidecars' server lists.
  if (gossip_.members().get(request.name) != nullptr) return steer_node(reply, request.name, wish);
  const cli::SteerCommand command{request.wish, request.name, request.stop, request.weight};
  servers_.ask_all_sidecars([this, reply, wish, command](const ServersSurvey::Servers& of_sidecars) {
    std::vector<admin::Server> servers = of_sidecars.value_or(std::vector<admin::Server>());
    for (admin::Server& own : view_.servers(loop_.now())) {
      if (config_.role == config::Role::kTask) own.node = gossip_.node().name();
      servers.push_back(std::move(own));
    }
    const cli::ResolvedTask task = resolve_among(gossip_.members(), command.name, servers);
    if (!task.node.empty()) return steer_node(reply, task.node, wish);
    std::string error = task.http_status == 404 ? cli::etcd_server_error(command, servers) : "";
    if (error.empty() && !gossip_.is_on()) {
      const bool is_task = config_.role == config::Role::kTask;
      error = cli::unknown_without_gossip_error(command, is_task ? gossip_.node().name() : "", servers);
    }
    reply.fail(task.http_status, error.empty() ? task.error : error);
  });
}

void SteerApi::steer_node(admin::ApiReply reply, std::string_view node, const announce::Steering& wish) {
  const serf::Member* const member = gossip_.members().get(node);
  if (member == nullptr || member->status != serf::Status::kAlive) {
    return reply.fail(409, "this member is not alive; `shoal members` shows its status");
  }
  if (member->role() != MemberRole::kTask) {
    return reply.fail(409, "this member is not a task; `shoal members` shows the role of each");
  }
  if (!runs_shoal(*member)) return reply.fail(409, admin::kMemberTooOld, ErrorKind::kTooOld);
  if (member->name.view() == gossip_.node().name()) {
    const Result<void> done = steer_self_(wish);
    return done.ok() ? reply.done() : reply.fail(409, done.error().message, done.error().kind);
  }
  std::array<std::uint8_t, announce::kPayloadBytesMax> memory;
  const announce::DirectQueries::Request request{member->name.view(), member->endpoint(), announce::kSteerQuery,
                                                 announce::encode(wish, memory), kSteerWaits};
  const auto done = [this, reply](std::optional<Bytes> payload) { on_steer_response(reply, payload); };
  if (steers_pending_ == kSteersPendingMax || !queries_.start(request, done)) {
    return reply.fail(503, "too many pending commands; try again in a few seconds");
  }
  ++steers_pending_;
}

void SteerApi::on_steer_response(admin::ApiReply reply, std::optional<Bytes> payload) {
  --steers_pending_;
  if (!payload) {
    return reply.fail(504, "the task does not answer; check its status (`shoal members`) and its version");
  }
  const auto answer = announce::decode_steering_answer(*payload);
  if (!answer) return reply.fail(409, "malformed response from the task; check its version of shoal");
  answer->accepted ? reply.done() : reply.fail(409, answer->reason_text.view(), answer->refusal);
}

}  // namespace shoal::app
