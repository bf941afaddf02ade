#include "app/task/probation_watch.h"

#include <algorithm>
#include <utility>

namespace shoal::app {
namespace {

// Clients get a bad worker's errors for up to this long before the task knows. Each survey makes every sidecar read
// HAProxy's counters, so a much shorter pause would burden a large cluster.
constexpr Duration kSurveyPause = 300ms;
// A silent sidecar delays a survey by several seconds. The renewal begins without it after this time.
constexpr Duration kBaselineWait = 1s;
// While two workers accept on one socket, HAProxy counts them as one server, and each gets about half of its requests.
constexpr double kPartOfSharedSocket = 0.5;

}  // namespace

ProbationWatch::ProbationWatch(const TaskParts& task, const task::Renewer& renewer, Cluster cluster)
    : task_(task), renewer_(renewer), cluster_(cluster) {}

void ProbationWatch::poll(bool may_have_company) {
  const Instant now = task_.loop.now();
  const std::uint32_t ticket = task_.config.worker.probation > Duration{} ? renewer_.current_ticket() : 0;
  if (std::exchange(ticket_, ticket) != ticket) {
    judge_ = {};
    old_addresses_.clear();
    has_baseline_ = false;
    began_at_ = next_survey_at_ = now;
  }
  if (ticket == 0) return;
  const std::string name(cluster_.gossip.name());
  if (!renewer_.is_exposed()) {
    judge_.forget(name);
  } else if (has_baseline_) {
    judge_.watch(name, renewer_.shares_socket() ? kPartOfSharedSocket : 1);
  }
  // A peer that gets the same version on its old port looks like the old version, and would excuse the failures.
  trusts_peers_ = !may_have_company || !renewer_.shares_socket();
  if (now < next_survey_at_) return;
  asked_at_ = now;
  next_survey_at_ = kNever;
  cluster_.api.dispatch(admin::ApiPath("/v1/survey").endpoint(), {}, admin::ApiReply(*this, ticket));
}

bool ProbationWatch::awaits_baseline() const {
  return ticket_ != 0 && !has_baseline_ && task_.loop.now() - began_at_ < kBaselineWait;
}

void ProbationWatch::respond(std::uint64_t ticket, int status, std::string_view body, admin::Content /*content*/) {
  if (ticket != ticket_) return;
  const Instant now = task_.loop.now();
  // In a large cluster a survey takes longer, and the pause grows with it.
  next_survey_at_ = now + std::clamp<Duration>(now - asked_at_, kSurveyPause, 1s);
  cli::ClusterSnapshot snapshot;
  if (status != 200 || !from_json(body, snapshot.sidecars)) return;
  // The member lets the judge recognise this task's keys in etcd.
  admin::Member& self = snapshot.members.emplace_back();
  self.name = cluster_.gossip.name();
  self.status = admin::MemberState::kAlive;
  self.tags = {{"role", "task"}};
  if (!std::exchange(has_baseline_, true)) {
    for (const admin::Server& server : snapshot.servers()) old_addresses_.insert(server.address);
  } else {
    drop_misleading_servers(snapshot);
  }
  judge_.on_snapshot(now, snapshot);
}

/// The judge takes all servers of this task for the new version, and all others for the old one. That is wrong for the
/// old worker's server, and may be wrong for a peer that has appeared since the renewal began.
void ProbationWatch::drop_misleading_servers(cli::ClusterSnapshot& snapshot) const {
  const cli::ClusterSnapshot whole = snapshot;
  const cli::TaskTable table(whole);
  const auto is_misleading = [&](const admin::Server& server) {
    if (table.task_of(server) != whole.members[0].name)
      return !trusts_peers_ || !old_addresses_.contains(server.address);
    for (std::size_t i = 0; i < task_.services.size(); ++i) {
      if (server.address.ends_with(":" + std::to_string(task_.services.port(i)))) return false;
    }
    return true;
  };
  for (admin::SidecarServers& sidecar : snapshot.sidecars) std::erase_if(sidecar.servers, is_misleading);
}

}  // namespace shoal::app
