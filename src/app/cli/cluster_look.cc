#include "app/cli/cluster_look.h"

#include <algorithm>

#include "admin/api_error.h"
#include "app/cli/control_exchange.h"
#include "app/common/process.h"
#include "base/safe_text.h"
#include "cli/client/member_views.h"
#include "cli/control_text.h"
#include "cli/tasks/task_choice.h"

namespace shoal::app {
namespace {

/// This limits the wait for server lists that were built after the wait began. A list qualifies once the time waited
/// exceeds the list's age. Older sidecars do not report an age, and their lists always count as 1.5 s old, so the limit
/// must be longer than that.
constexpr Duration kFreshListWait = 2s;
constexpr Duration kFreshListPoll = 50ms;

Result<std::string> body_for_look(const std::string& socket, admin::ApiPath path, Duration wait) {
  const auto reply = ask_control(socket, path, {}, 0, wait);
  if (!reply.ok()) return Error{exit_code_without_reply(reply.error()), reply.error().message};
  if (reply.value().status == 200) return reply.value().body;
  if (reply.value().status == 404) {
    return Error{cli::kExitFailed, "the running shoal is too old for this command; ask a newer one, or use --join"};
  }
  return Error{cli::kExitTemporary,
               plain_text(std::optional(admin::error_from_json(reply.value().status, reply.value().body).message)
                              .value_or(cli::kNoShoalAnswers))};
}

}  // namespace

Result<cli::ClusterSnapshot> look_at_cluster(const std::string& socket, Duration wait) {
  const Result<std::string> sidecars = body_for_look(socket, "/v1/survey", wait);
  if (!sidecars.ok()) return sidecars.error();
  const Result<std::string> members = body_for_look(socket, "/v1/members", wait);
  if (!members.ok()) return members.error();
  cli::ClusterSnapshot look;
  if (!admin::from_json(sidecars.value(), look.sidecars) || !admin::from_json(members.value(), look.members)) {
    return Error{cli::kExitFailed, cli::kNoShoalAnswers};
  }
  const bool is_lone_task = cli::is_without_gossip(look.members) && cli::is_living_task(look.members[0]);
  for (admin::SidecarServers& sidecar : look.sidecars) {
    cli::add_tags_of_members(sidecar.servers, look.members);
    if (is_lone_task) cli::set_node_of_keys(sidecar.servers, look.members[0].name);
  }
  return look;
}

Result<cli::ClusterSnapshot> look_at_cluster_afresh(const std::string& socket, Duration wait) {
  const Instant began = time_now();
  while (true) {
    Result<cli::ClusterSnapshot> look = look_at_cluster(socket, wait);
    const Duration passed = time_now() - began;
    if (!look.ok() || passed >= kFreshListWait) return look;
    const auto is_stale = [passed](const admin::SidecarServers& list) {
      return list.error.empty() && std::chrono::milliseconds(list.age_ms) > passed;
    };
    if (std::none_of(look.value().sidecars.begin(), look.value().sidecars.end(), is_stale)) return look;
    pause_command(kFreshListPoll);
  }
}

std::vector<admin::Server> all_servers(const cli::ClusterSnapshot& look) {
  std::vector<admin::Server> servers;
  for (const admin::SidecarServers& sidecar : look.sidecars) {
    servers.insert(servers.end(), sidecar.servers.begin(), sidecar.servers.end());
  }
  return servers;
}

}  // namespace shoal::app
