#include "change/probation_watch.h"

#include <utility>

#include "change/port_witness.h"
#include "cli/renew/renew_rotation.h"

namespace shoal::change {
namespace {

// The renewal begins after this time even if some sidecar has not shown the old worker's traffic.
constexpr Duration kBaselineWait = 1s;
// While two workers accept on one socket, HAProxy counts them as one server, and each gets about half of its requests.
constexpr double kPartOfSharedSocket = 0.5;
// A worker counts as busy if a sidecar's report has this many requests.
constexpr std::uint32_t kBusyRequests = 20;
// A sidecar's report on a server's traffic reaches back at most this far.
constexpr Duration kReportedTrafficAge = 20s;

}  // namespace

void ProbationWatch::poll(bool may_have_company) {
  const Instant now = task_.now();
  const std::uint32_t ticket = renewer_.current_ticket();
  if (std::exchange(ticket_, ticket) != ticket) {
    judge_ = {};
    old_addresses_.clear();
    proven_.clear();
    trusts_peers_ = true;
    has_baseline_ = has_seen_requests_ = lacks_spare_slot_ = was_busy_ = was_reached_ = false;
    began_at_ = now;
    version_ = 0;
  }
  if (renewer_.is_exposed()) last_exposed_ = ticket;
  if (renewer_.is_exposed() || supervisor_.former() == last_exposed_) last_exposed_at_ = now;
  if (ticket == 0) return;
  const std::string name(task_.name());
  has_baseline_ = has_baseline_ || renewer_.is_exposed();
  if (!renewer_.is_exposed() || settings_.probation == Duration{}) {
    judge_.forget(name);
  } else {
    judge_.watch(name, renewer_.shares_socket() ? kPartOfSharedSocket : 1);
  }
  // A peer that gets the same version on its old port looks like the old version, and would excuse the failures.
  // If this task keeps its port, its peers probably do too, and a second command may be renewing one of them.
  const bool keeps_port =
      task_.allowed_way() != task::RenewalWay::kNewPort || (renewer_.is_exposed() && !renewer_.needs_own_port(ticket));
  trusts_peers_ = trusts_peers_ && !may_have_company && !keeps_port;
  // On a shared socket, the new worker can fail requests before it counts as ready. The judge would blame the old
  // version for them, so we do not read the sidecars' reports until the judge watches the new worker.
  const bool has_unwatched_share =
      has_baseline_ && ticket == supervisor_.newcomer() && !renewer_.is_exposed() && task_.has_serving_socket(ticket);
  if (!has_unwatched_share && std::exchange(version_, sidecars_.version()) != sidecars_.version()) read_lists();
  has_seen_requests_ = has_seen_requests_ || judge_.has_seen_requests(name);
  was_reached_ = was_reached_ || judge_.has_been_reached(name);
  // A server that HAProxy has yet to take looks unhealthy. That is a fault of the move, which has its own time limit.
  const bool is_moving = renewer_.progress(ticket).stage == task::RenewalStage::kSwitching;
  if (is_moving && casualty() && casualty()->kind == cli::Casualty::Kind::kUnhealthy) judge_.begin_again();
}

void ProbationWatch::distrust_peers() {
  if (std::exchange(trusts_peers_, false) && !casualty()) judge_ = {};
}

bool ProbationWatch::awaits_baseline() const {
  return ticket_ != 0 && sidecars_.sight().until < began_at_ && task_.now() - began_at_ < kBaselineWait;
}

task::Sight ProbationWatch::sight() const {
  task::Sight out = sidecars_.sight();
  if (judge_.awaits_answer() || !doubt().empty()) out.answer_wait = cli::ChangeJudge::kAnswerWait;
  return out;
}

std::string ProbationWatch::doubt() const {
  if (settings_.probation == Duration{}) return {};
  if (ticket_ == ticket_of_new_allow_ && was_busy_ && !was_reached_) {
    return "no request has got past the new allow, although the old worker was busy";
  }
  return judge_.suspects_a_task() ? "it seems to fail more of its requests than the old worker did" : "";
}

void ProbationWatch::read_lists() {
  cli::ClusterSnapshot snapshot = own_snapshot(task_.name(), sidecars_.lists(began_at_));
  if (renewer_.progress(ticket_).stage == task::RenewalStage::kQueued)
    lacks_spare_slot_ = cli::server_without_spare_slot(cli::TaskTable(snapshot).row(task_.name())) != nullptr;
  drop_unfounded_excuses(snapshot);
  if (has_baseline_) {
    drop_misleading_servers(snapshot);
  } else {
    for (const admin::Server& server : snapshot.servers()) old_addresses_.insert(server.address);
    const cli::TaskTable table(snapshot);
    for (const cli::ServerAtSidecar& own : table.row(task_.name()).servers) {
      was_busy_ = was_busy_ || (own.server->traffic && own.server->traffic->requests >= kBusyRequests);
    }
    has_baseline_ = !snapshot.sidecars.empty() && !awaits_baseline();
  }
  judge_.on_snapshot(task_.now(), snapshot);
  if (!renewer_.is_exposed() && is_history_tainted()) judge_.distrust_history();
}

bool ProbationWatch::is_history_tainted() const {
  return renewer_.progress(last_exposed_).old_serves && task_.now() - last_exposed_at_ < kReportedTrafficAge;
}

/// The judge takes all servers of this task for the new version, and all others for the old one. That is wrong for the
/// old worker's server, and may be wrong for a peer that has appeared since the renewal began.
void ProbationWatch::drop_misleading_servers(cli::ClusterSnapshot& snapshot) const {
  const cli::ClusterSnapshot whole = snapshot;
  const cli::TaskTable table(whole);
  const auto is_misleading = [&](const admin::Server& server) {
    if (table.task_of(server) != whole.members[0].name)
      return !trusts_peers_ || !old_addresses_.contains(server.address);
    return !has_current_port(server, task_);
  };
  for (admin::SidecarServers& sidecar : snapshot.sidecars) std::erase_if(sidecar.servers, is_misleading);
}

/// A peer's errors suggest a common cause only if its worker is known to work. An idle peer, such as a backup, may have
/// got the same bad version earlier, and would begin to fail just when this task leaves rotation. An outage that began
/// before the renewal needs no peer to show it, because the old worker has failed too.
void ProbationWatch::drop_unfounded_excuses(cli::ClusterSnapshot& snapshot) {
  const cli::TaskTable table(snapshot);
  for (admin::SidecarServers& sidecar : snapshot.sidecars) {
    for (admin::Server& server : sidecar.servers) {
      if (!server.traffic || table.task_of(server) == snapshot.members[0].name) continue;
      const cli::RequestTally tally = cli::RequestTally::of(*server.traffic);
      const std::string key = server.pool + " " + server.address;
      if (trusts_peers_ && 2 * tally.failures < tally.requests) proven_.insert(key);
      if (!proven_.contains(key)) server.traffic.reset();
    }
  }
}

}  // namespace shoal::change
