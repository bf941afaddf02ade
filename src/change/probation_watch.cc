#include "change/probation_watch.h"

#include <utility>

#include "change/port_witness.h"
#include "cli/renew/renew_rotation.h"

namespace shoal::change {
namespace {

using Fate = cli::RequestWatch::Fate;
using Side = cli::RequestWatch::Side;

// The renewal begins after this time even if some sidecar has not shown the old worker's traffic.
constexpr Duration kBaselineWait = 1s;
// While two workers accept on one socket, HAProxy counts them as one server, and each gets about half of its requests.
constexpr double kPartOfSharedSocket = 0.5;
// A rejected worker's requests have left the sidecars' reports of recent traffic after this time.
constexpr Duration kRejectedTrafficAge = 1min;

}  // namespace

void ProbationWatch::poll(bool may_have_company) {
  const Instant now = task_.now();
  const std::uint32_t ticket = renewer_.current_ticket();
  if (std::exchange(ticket_, ticket) != ticket && ticket != 0) {
    const bool is_retry = run_.exposed_at != kNever && now - run_.exposed_at < kRejectedTrafficAge &&
                          renewer_.progress(run_.ticket).old_serves;
    run_ = {ticket, now, now, cli::RequestWatch(is_retry ? run_.requests.pasts() : cli::RequestWatch::Pasts())};
    version_ = 0;
  }
  if (ticket == 0 && !awaits_old_worker()) return;
  if (ticket == 0) run_.requests.on_return(now, renewer_.needs_own_port(run_.ticket));
  const bool is_exposed = renewer_.is_exposed() && settings_.probation > Duration{};
  if (is_exposed) run_.exposed_at = now;
  const double part = !is_exposed ? 0 : renewer_.shares_socket() ? kPartOfSharedSocket : 1;
  if (std::exchange(run_.part, part) != part) run_.part_since = now;
  // On a shared socket, the new worker can fail requests before it counts as ready. They are not the old worker's.
  if (!is_exposed && ticket != 0 && ticket == supervisor_.newcomer() && task_.has_serving_socket(ticket)) return;
  if (std::exchange(version_, sidecars_.version()) == sidecars_.version()) return;

  const cli::ClusterSnapshot snapshot = own_snapshot(task_.name(), sidecars_.lists(run_.part_since));
  if (!run_.has_baseline && run_.exposed_at == kNever) take_baseline(snapshot);
  if (renewer_.progress(ticket).stage == task::RenewalStage::kQueued)
    run_.lacks_spare_slot = cli::server_without_spare_slot(cli::TaskTable(snapshot).row(task_.name())) != nullptr;
  run_.why_blind = cli::why_no_totals(snapshot);
  // A peer that gets the same version on its old port looks like the old version, and would excuse the failures.
  // If this task keeps its port, its peers probably do too, and a second command may be renewing one of them.
  if (may_have_company || task_.allowed_way() != task::RenewalWay::kNewPort ||
      (is_exposed && !renewer_.needs_own_port(ticket)))
    run_.peers.clear();
  const auto side = [this](const std::string& task, const admin::Server& server) { return side_of(task, server); };
  run_.requests.on_snapshot(now, snapshot, side, part);
  // A server that HAProxy has yet to take looks unhealthy. That is a fault of the move, which has its own time limit.
  if (renewer_.progress(ticket).stage == task::RenewalStage::kProbation || run_.exposed_at == kNever) {
    cli::LifeWatch::Changed changed;
    if (is_exposed) changed[std::string(task_.name())] = 0;
    run_.lives.on_snapshot(now, snapshot, changed);
  }
}

/// An idle peer, such as a backup, may have got the same bad version earlier, and would begin to fail just when this
/// task leaves rotation. So only a peer that is known to work can excuse the new worker.
void ProbationWatch::take_baseline(const cli::ClusterSnapshot& snapshot) {
  const cli::TaskTable table(snapshot);
  for (const admin::Server& server : snapshot.servers()) {
    if (!server.traffic) continue;
    const admin::Traffic& traffic = *server.traffic;
    if (table.task_of(server) == task_.name()) {
      run_.was_busy = run_.was_busy || traffic.requests >= admin::kBusyRequests;
    } else if (2 * (std::uint64_t{traffic.errors} + traffic.retries) < traffic.requests) {
      run_.peers.insert(server.address);
    }
  }
  run_.has_baseline = !snapshot.sidecars.empty() && !awaits_baseline();
}

Side ProbationWatch::side_of(const std::string& task, const admin::Server& server) const {
  if (task != task_.name()) return run_.peers.contains(server.address) && ticket_ != 0 ? Side::kOld : Side::kNeither;
  // An old worker that is stopped first may cut requests, which must not excuse the new one.
  if (!cli::has_one_of(server, task_.ports()) || renewer_.is_between_workers()) return Side::kNeither;
  if (ticket_ == 0 || run_.exposed_at == kNever) return Side::kOld;
  return run_.part > 0 ? Side::kNew : Side::kNeither;
}

bool ProbationWatch::awaits_baseline() const {
  return ticket_ != 0 && sidecars_.sight().until < run_.began_at && task_.now() - run_.began_at < kBaselineWait;
}

const std::optional<cli::Casualty>& ProbationWatch::casualty() const {
  return run_.requests.casualty() ? run_.requests.casualty() : run_.lives.casualty();
}

std::string ProbationWatch::doubt() const {
  if (run_.exposed_at == kNever) return {};
  if (!run_.why_blind.empty()) return "its requests cannot be judged (" + run_.why_blind + ")";
  if (run_.ticket == ticket_of_new_allow_ && run_.was_busy && !run_.requests.is_reached_since({}))
    return "no request has got past the new allow, although the old worker was busy";
  const std::optional<cli::Casualty> suspect = run_.requests.suspect();
  return suspect ? "it " + suspect->what : "";
}

bool ProbationWatch::fails_as_before() const {
  return !casualty() && doubt().empty() && run_.requests.sees_mostly_errors();
}

task::Sight ProbationWatch::sight() const {
  task::Sight out = sidecars_.sight();
  const bool may_change = run_.why_blind.empty() && (run_.requests.awaits_verdict() || !doubt().empty());
  if (may_change) out.answer_wait = cli::RequestWatch::kVerdictWait;
  return out;
}

Fate ProbationWatch::fate_of_old(std::uint32_t generation) const {
  const task::RenewalProgress outcome = renewer_.progress(generation);
  const bool has_returned = generation == run_.ticket && outcome.fault == task::RenewalFault::kFailsRequests &&
                            outcome.old_serves && !supervisor_.is_stopping();
  return has_returned ? run_.requests.fate_of_old(task_.now()) : Fate::kServes;
}

}  // namespace shoal::change
