#include "app/task/task_renewal.h"

#include <algorithm>
#include <utility>

namespace shoal::app {
namespace {

using Readers = etcd::RollCall::Readers;

// The replacement of a worker is polled this often. Each of its stages can be delayed by one interval, so the interval
// is kept well below task::Renewer's own waits of 1 s and more.
constexpr Duration kRenewalPoll = 100ms;
// An HAProxy whose sidecar is down keeps sending requests to the old worker's port. If a sidecar may be down, the port
// counts as idle only after this long without a request. A much shorter time would mistake a gap between requests for
// the end of the traffic.
constexpr Duration kFormerQuietFor = 2s;
/// Ports stay reserved for at most this many exited workers, because each reservation uses a file descriptor.
constexpr std::size_t kKeptPortsMax = 8;

}  // namespace

TaskRenewal::TaskRenewal(const TaskParts& task, TaskDrain& drain, SidecarPoll::Cluster cluster,
                         const WorkerSettings& settings, StateWatch& state, std::function<void()> on_due)
    : task_(task),
      gossip_(cluster.gossip),
      drain_(drain),
      settings_(settings),
      state_(state),
      renewer_(task.supervisor, task.config.worker.probation),
      sidecars_(task, cluster),
      probation_(*this, task.config.worker, task.supervisor, renewer_, sidecars_),
      witness_(*this, task.supervisor, sidecars_, task.log),
      timer_(task.loop, std::move(on_due)) {}

std::vector<std::uint32_t> TaskRenewal::ports() const {
  std::vector<std::uint32_t> out;
  for (std::size_t i = 0; i < task_.services.size(); ++i) out.push_back(task_.services.port(i));
  return out;
}

bool TaskRenewal::has_serving_socket(std::uint32_t generation) const {
  return task_.services.sockets().of(generation).given[0].bound() == task_.services.first().bound();
}

void TaskRenewal::step(task::SupervisorOutbox& out) {
  using Check = task::Renewer::Check;
  if (renewer_.is_wanted()) look_at_state();
  poll_sidecars();
  if (!poll_pages() || (probation_.awaits_baseline() && task_.supervisor.can_renew())) return;
  if (task_.supervisor.has_fallback() && has_unhealthy_service() && on_unhealthy(out)) return;
  if (needs_roll_call() && roll_call_.readers() == Readers::kUnasked) return task_.etcd.call_roll(roll_call_);
  if (needs_roll_call() && roll_call_.readers() == Readers::kNone && !sidecars_.has_haproxies()) return;
  announce::MoveProgress move = move_progress();
  if (task_.supervisor.has_fallback() && move.stage >= announce::MoveStage::kDraining &&
      roll_call_.misses_a_sidecar()) {
    task_.etcd.call_roll(roll_call_);
    move = {announce::MoveStage::kMoving,
            "a sidecar has stopped answering through etcd, and its HAProxy may still use the old port"};
  }
  if (task_.supervisor.has_fallback() && move.stage >= announce::MoveStage::kDraining) {
    const std::string& absence = move_guard_.obstacle(task_.loop.now());
    if (!absence.empty()) move = {announce::MoveStage::kMoving, absence};
  }
  move_obstacle_ = move.reason;
  const PageCheck* const page = open_page();
  renewer_.step(task_.loop.now(),
                {.way = way(),
                 .health = open_check() != nullptr ? open_check()->result() : Check::kPassed,
                 .page = page == nullptr                                              ? Check::kPassed
                         : page->trial().result() == task::PageTrial::Result::kFailed ? Check::kFailed
                                                                                      : Check::kPending,
                 .move = move.stage == announce::MoveStage::kBlocked  ? Check::kFailed
                         : move.stage == announce::MoveStage::kMoving ? Check::kPending
                                                                      : Check::kPassed,
                 .is_former_port_idle = is_former_port_idle(move.stage),
                 .holds_requests = task_.announcements.holds_requests(),
                 .fails_requests = probation_.casualty().has_value(),
                 .is_in_doubt = !probation_.doubt().empty(),
                 .is_former_needed = witness_.needs_rejected_worker(),
                 .sight = probation_.sight()},
                out);
}

void TaskRenewal::look_at_state() {
  const bool has_begun = renewer_.current_ticket() != 0 && renewer_.current_ticket() == task_.supervisor.generation();
  if (!task_.supervisor.can_renew() || has_begun) return;
  task_.services.sockets().set_keeps_state(false);
  const bool would_overlap = task_.config.worker.renewal == config::WorkerRenewal::kAuto &&
                             task_.services.renewal_way() != task::RenewalWay::kStopFirst;
  state_file_ = would_overlap ? state_.find_file() : "";
  task_.services.sockets().set_keeps_state(!state_file_.empty());
}

bool TaskRenewal::poll_pages() {
  const std::uint32_t ticket = renewer_.current_ticket();
  const bool may_begin = ticket == task_.supervisor.next_generation() && task_.supervisor.can_renew();
  if (may_begin && std::exchange(pages_ticket_, ticket) != ticket && task_.config.worker.probation > Duration{}) {
    for (std::size_t i = 0; i < task_.services.size(); ++i) {
      if (i == pages_.size()) pages_.push_back(std::make_unique<PageCheck>(task_, i));
      pages_[i]->begin(settings_.of(task_.supervisor.generation()).config);
    }
  }
  if (ticket == 0 || ticket != pages_ticket_) return true;
  for (const auto& page : pages_) page->poll();
  const auto awaits_baseline = [](const auto& page) { return page->trial().awaits_baseline(); };
  return !may_begin || std::none_of(pages_.begin(), pages_.end(), awaits_baseline);
}

const PageCheck* TaskRenewal::open_page() const {
  for (const auto result : {task::PageTrial::Result::kFailed, task::PageTrial::Result::kPending}) {
    for (const auto& page : pages_) {
      if (page->trial().result() == result) return page.get();
    }
  }
  return nullptr;
}

std::string TaskRenewal::remark() const {
  if (state_file_.empty()) return {};
  return "the old worker was stopped first, because it writes " + state_file_ +
         " (if two workers can share that file, set worker.renewal = \"overlap\")";
}

void TaskRenewal::poll_sidecars() {
  if (needs_sidecars()) sidecars_.poll();
  probation_.poll(may_have_company_);
  witness_.follow();
  const std::string obstacle = probation_obstacle();
  if (std::exchange(is_probation_held_, !obstacle.empty()) || obstacle.empty()) return;
  task_.log.warn("the probation waits until every HAProxy can be seen", {{"reason", obstacle}});
}

bool TaskRenewal::needs_sidecars() const {
  if (task_.config.task.is_portless) return false;
  if (witness_.awaits_confirmation() || witness_.needs_rejected_worker() || probation_.awaits_old_worker()) return true;
  return renewer_.is_renewing() &&
         (task_.config.worker.probation > Duration{} || task_.services.renewal_way() == task::RenewalWay::kNewPort);
}

std::string TaskRenewal::probation_obstacle() const {
  const bool is_on_probation = renewer_.progress(renewer_.current_ticket()).stage == task::RenewalStage::kProbation;
  return is_on_probation ? sidecars_.obstacle() : std::string();
}

task::RenewalWay TaskRenewal::way() const {
  const task::RenewalWay allowed = task_.services.renewal_way();
  if (allowed != task::RenewalWay::kNewPort) return allowed;
  const Announcements& gossip = task_.announcements;
  // If workers inherit their socket from shoal, the old and the new worker can safely share it. Prefer a new port over
  // sharing only if every HAProxy's sidecar can confirm the switch.
  if (task_.services.first().is_passed()) {
    const bool can_move = !keeps_port_ && gossip.can_move() && !gossip.history().has_lost() && !task_.etcd.is_on() &&
                          !probation_.lacks_spare_slot();
    return can_move ? allowed : task::RenewalWay::kSameSocket;
  }
  // The oldest sidecars leave no trace in etcd, so a task that finds none must assume one that cannot switch ports. A
  // sidecar that is merely absent is no reason to stop first, which would leave no way back.
  const bool finds_none = roll_call_.readers() <= Readers::kNone && !sidecars_.expects_a_sidecar();
  if (roll_call_.readers() == Readers::kSomeCannotFollow ||
      (task_.etcd.is_on() && finds_none && !has_only_gossip_sidecars()))
    return task::RenewalWay::kStopFirst;
  // Use a new port even if no sidecar is running. Stopping the old worker first would lose requests, because no sidecar
  // could make HAProxy queue them. A port change either completes when a sidecar returns, or fails harmlessly.
  return gossip.can_move() || gossip.sidecars_here() == 0 ? allowed : task::RenewalWay::kStopFirst;
}

bool TaskRenewal::needs_roll_call() const {
  const task::RenewalStage serving = renewer_.progress(task_.supervisor.generation()).stage;
  return task_.etcd.is_on() && renewer_.is_renewing() && task_.supervisor.can_renew() &&
         serving != task::RenewalStage::kStarting && serving != task::RenewalStage::kSwitching &&
         serving != task::RenewalStage::kProbation && task_.services.renewal_way() == task::RenewalWay::kNewPort &&
         !task_.services.first().is_passed();
}

bool TaskRenewal::has_only_gossip_sidecars() const {
  return roll_call_.readers() <= Readers::kNone && task_.announcements.sidecars_here() > 0;
}

bool TaskRenewal::has_unhealthy_service() const {
  for (std::size_t i = 0; i < task_.services.size(); ++i) {
    if (!task_.services.is_healthy(i)) return true;
  }
  return false;
}

announce::MoveProgress TaskRenewal::move_progress() const {
  announce::MoveProgress progress = task_.announcements.move_progress();
  progress.add(task_.etcd.move_progress());
  return progress;
}

bool TaskRenewal::is_former_port_idle(announce::MoveStage stage) {
  const Instant now = task_.loop.now();
  const announce::SidecarHistory& history = task_.announcements.history();
  // Without reliable request counts from the sidecars, treat every open connection as busy, because it may be a
  // WebSocket that is quiet for the moment.
  const bool is_counted = task_.announcements.sidecars_here() > 0 && !task_.etcd.is_on() && !history.has_lost() &&
                          !history.is_unsure() && task_.supervisor.is_serving();
  if (!task_.supervisor.is_former_retiring() || stage != announce::MoveStage::kDone ||
      drain_.count_former(is_counted ? task::Evidence::kClear : task::Evidence::kOpen) > 0) {
    former_busy_at_ = now;
    return false;
  }
  return (!history.has_lost() && !task_.etcd.is_on()) || now - former_busy_at_ >= kFormerQuietFor;
}

void TaskRenewal::on_sighup(task::SupervisorOutbox& out) {
  look_at_state();
  const bool has_probation = task_.config.worker.probation > Duration{};
  if (!has_probation && task_.services.first().is_passed() && way() != task::RenewalWay::kStopFirst)
    return task_.supervisor.renew(task_.loop.now(), out);
  note_sighup();
  static_cast<void>(renewer_.request());
}

void TaskRenewal::note_sighup() {
  // Without a sidecar, whoever uses the worker would not learn of a new port.
  keeps_port_ = task_.announcements.sidecars_here() == 0 || task_.config.worker.probation == Duration{};
  may_have_company_ = true;
}

bool TaskRenewal::withdraw(std::uint32_t ticket) {
  if (!renewer_.withdraw(ticket)) return false;
  // The next request gets the same ticket, so the watch must see that this one has ended.
  probation_.poll(may_have_company_);
  task_.log.info("an operator has cancelled a renewal that had not begun", {{"generation", ticket}});
  return true;
}

void TaskRenewal::undo(std::uint32_t ticket, task::SupervisorOutbox& out) {
  renewer_.undo(task_.loop.now(), ticket, out);
}

bool TaskRenewal::on_unhealthy(task::SupervisorOutbox& out) {
  health_fault_ = task_.services.worker_fault();
  if (!renewer_.on_unhealthy(task_.loop.now(), out)) return false;
  // Reset the health checks. If both workers share a socket, the checks that the new worker has failed would otherwise
  // count against the old worker.
  task_.services.follow(0, 0);
  return true;
}

void TaskRenewal::on_worker_ready(std::uint32_t generation, task::SupervisorOutbox& out) {
  bool has_own_port = false;
  for (std::size_t i = 0; i < task_.services.size(); ++i) {
    has_own_port = has_own_port || task_.services.port_of(generation, i) != task_.services.port(i);
  }
  move_guard_.on_worker_ready(has_own_port);
  renewer_.on_worker_ready(task_.loop.now(), generation, has_own_port, out);
}

void TaskRenewal::on_worker_gone(std::uint32_t generation) {
  const bool was_left = generation <= newest_served_ && task_.services.port_of(generation, 0) != task_.services.port(0);
  if (!was_left) return task_.services.release(generation);
  kept_ports_.push_back(generation);
  // With etcd, assume that old ports are still in use, because a sidecar can be down without the task noticing.
  const bool may_be_used = task_.etcd.is_on() || task_.announcements.history().has_lost() ||
                           move_progress().stage != announce::MoveStage::kDone;
  while (kept_ports_.size() > (may_be_used ? kKeptPortsMax : 0)) {
    // Release the oldest port last. An HAProxy whose sidecar is gone has missed all later port changes, so it still
    // sends its requests to the oldest port.
    const auto released = kept_ports_.begin() + (kept_ports_.size() > 1 ? 1 : 0);
    task_.services.release(*released);
    kept_ports_.erase(released);
  }
}

void TaskRenewal::follow(const task::SupervisorOutbox& out) {
  renewer_.observe(out);
  witness_.follow();
  if (!needs_sidecars()) sidecars_.stop();
  if (!renewer_.is_renewing()) may_have_company_ = keeps_port_ = false;
  if (!renewer_.is_renewing()) pages_ticket_ = 0;
  const task::RenewalStage stage = renewer_.progress(renewer_.current_ticket()).stage;
  if (stage == task::RenewalStage::kStarting) health_fault_.clear();
  if (stage == task::RenewalStage::kStarting || stage == task::RenewalStage::kSwitching)
    serves_since_ = task_.loop.now();
  newest_served_ = std::max(newest_served_, task_.supervisor.generation());
  // The sidecars must be able to tell a planned pause from a crash, which also makes the task withdraw.
  const bool is_planned = shown_state() == task::Supervisor::State::kChanging || renewer_.is_between_workers() ||
                          task_.supervisor.is_stopping();
  task_.announcements.hold_requests(is_planned);
  // Between renewals, forget which sidecars support a port change, so that the next renewal asks them again.
  if (!needs_roll_call() && task_.supervisor.newcomer() == 0 && !task_.supervisor.has_fallback()) roll_call_.reset();
  // A sidecar that starts after the change of port finds a new key, and confirms no change. Its list must do instead.
  task_.etcd.require_confirmation(task_.supervisor.has_fallback() && !has_only_gossip_sidecars() &&
                                  !witness_.have_all_followed());
  task_.etcd.hold_requests(is_planned);
  timer_.at(renewer_.is_busy() || needs_sidecars() ? task_.loop.now() + kRenewalPoll : kNever);
  if (std::exchange(on_trial_, renewer_.on_trial()) == renewer_.on_trial()) return;
  for (std::size_t i = 0; i < task_.services.size(); ++i) {
    if (i == checks_.size())
      checks_.push_back(std::make_unique<TrialCheck>(task_.loop, task_.config, i, task_.workers.new_checks()));
    on_trial_ != 0 ? checks_[i]->start((task_.workers.accepts(on_trial_) >> i & 1U) != 0) : checks_[i]->stop();
  }
  const bool is_beside = on_trial_ == task_.supervisor.newcomer();
  for (std::size_t i = 0; i < pages_.size() && on_trial_ != 0; ++i) {
    // A request to a shared socket may reach either worker.
    const bool is_shared = is_beside && task_.services.port_of(on_trial_, i) == task_.services.port(i);
    const bool can_ask = on_trial_ == pages_ticket_ && !is_shared && (task_.workers.accepts(on_trial_) >> i & 1U) != 0;
    can_ask ? pages_[i]->on_new_worker_ready(is_beside) : pages_[i]->end();
  }
}

const TrialCheck* TaskRenewal::open_check() const {
  for (const auto& check : checks_) {
    if (check->result() != task::Renewer::Check::kPassed) return check.get();
  }
  return nullptr;
}

status::WorkerTrouble TaskRenewal::trouble_of(const task::RenewalProgress& outcome) const {
  using Fault = task::RenewalFault;
  if (outcome.fault == Fault::kFailsRequests && probation_.casualty()) return {probation_.casualty()->what, {}};
  if (outcome.fault == Fault::kFailsRequests && open_page() != nullptr) return {open_page()->failure(), {}};
  if (outcome.fault == Fault::kInDoubt) return {probation_.doubt(), {}};
  if (outcome.fault == Fault::kUnhealthy && !health_fault_.empty()) return {health_fault_, {}};
  if (outcome.fault == Fault::kExited && outcome.has_passed_trial) return {};
  if (outcome.fault == Fault::kExited || outcome.fault == Fault::kNotReady) return task_.workers.trouble();
  if (outcome.fault == Fault::kUnhealthy && open_check() != nullptr) return {open_check()->failure(), {}};
  return {outcome.fault == Fault::kNotInRotation ? move_obstacle_ : std::string(), {}};
}

bool TaskRenewal::lacks_hold() const {
  return task_.services.renewal_way() == task::RenewalWay::kStopFirst && task_.announcements.sidecars_here() > 0 &&
         !task_.announcements.holds_requests();
}

bool TaskRenewal::needs_new_port() const {
  return task_.services.renewal_way() == task::RenewalWay::kNewPort && !task_.services.first().is_passed() &&
         task_.supervisor.has_ready_worker();
}

Duration TaskRenewal::warm_up_left() const {
  return std::max(Duration{}, serves_since_ + task_.config.task.warm_up - task_.loop.now());
}

task::Supervisor::State TaskRenewal::shown_state() const {
  using State = task::Supervisor::State;
  const State state = task_.supervisor.state();
  return state == State::kEnding && renewer_.is_between_workers() ? State::kChanging : state;
}

}  // namespace shoal::app
