#include "app/task/task_departure.h"

namespace shoal::app {
namespace {

/// task::LastResort puts a draining task back into rotation if its backend has no other server. It must take the task
/// out again as little as 250 ms before the drain's deadline, and it acts only when polled, so this interval must be
/// well below that.
constexpr Duration kLastResortPoll = 100ms;

}  // namespace

TaskDeparture::TaskDeparture(const TaskParts& task, TaskStatements& statements, TaskDrain& drain)
    : task_(task), statements_(statements), drain_(drain), timer_(task.loop, [this] { poll(); }) {}

void TaskDeparture::begin(Duration timeout, bool is_stop) {
  timeout_ = timeout;
  is_stop_ = is_stop;
  if (!may_return()) return say(is_stop ? Statement::kDepart : Statement::kWithdraw);
  long_requests_ = {};
  last_resort_.begin(task_.loop.now(), task_.supervisor.drain_ends_at(), is_stop);
  timer_.at(task_.loop.now() + kLastResortPoll);
  say(Statement::kWithdraw);
}

bool TaskDeparture::may_return() {
  using Phase = task::Drain::Phase;
  if (task_.supervisor.drain_phase() != (is_stop_ ? Phase::kDepart : Phase::kWithdraw)) return false;
  if (!is_stop_) return true;
  // A stopping task returns to rotation only if a sidecar reports that the backend has no other server. A sidecar
  // that is not shoal sends no such report, and makes can_move() false.
  const bool is_told = task_.announcements.sidecars_here() > 0 ? task_.announcements.can_move() : task_.etcd.is_on();
  return is_told && !is_held_out_ && drain_.look().has_connection;
}

bool TaskDeparture::worker_answers() const {
  // Accept a worker whose health check fails only because of the HTTP status, since it is better than no server at all.
  const std::string_view fault = task_.services.worker_fault();
  return !statements_.is_stopped(0) && (fault.empty() || fault.starts_with(to_text(task::HealthFault::kBadStatus)) ||
                                        fault.starts_with(to_text(task::HealthFault::kOtherStatus)));
}

void TaskDeparture::follow() {
  using Phase = task::Drain::Phase;
  const Phase phase = task_.supervisor.drain_phase();
  std::optional<Statement> statement;
  if (phase != (is_stop_ ? Phase::kDepart : Phase::kWithdraw)) statement = last_resort_.end();
  drain_.follow(last_resort_.serves());
  // `statement` is set if the drain has just ended and the task must still announce that it leaves rotation. Do that if
  // the task is stopping, or must stay out until its next worker is ready (kWithdrawn). In the other phases, the
  // supervisor has moved on to a new state, which it announces itself.
  if (statement && (is_stop_ || phase == Phase::kWithdrawn)) say(*statement);
}

void TaskDeparture::poll() {
  if (!last_resort_.is_active()) return;
  timer_.at(task_.loop.now() + kLastResortPoll);
  const Announcements& gossip = task_.announcements;
  const bool is_last = gossip.others() == announce::Others::kNone || task_.etcd.is_needed();
  std::vector<task::LongRequests::Connection> open;
  std::uint64_t requests = gossip.in_flight().requests;
  bool has_connection = true;
  if (is_last || last_resort_.serves()) {
    const task::Drain::Traffic traffic = drain_.look(&open);
    has_connection = traffic.has_connection;
    // Sidecars send no request counts through etcd, so use the local count.
    if (requests == 0 && task_.etcd.is_on()) requests = traffic.requests;
    if (requests == 0 && is_stop_) requests = drain_.count_former(task::Evidence::kOpen);
  }
  if (last_resort_.serves()) long_requests_.update(task_.loop.now(), open);
  const task::LastResort::Facts facts{.is_last_server = is_last && worker_answers(),
                                      .has_requests = requests > 0,
                                      .has_sidecars = gossip.sidecars_here() > 0,
                                      .is_accepted = gossip.is_aside(),
                                      .uses_etcd = task_.etcd.is_on(),
                                      .long_requests_ended = long_requests_.have_ended(),
                                      .slowest_request = long_requests_.slowest_new_request()};
  const auto statement = is_held_out_ ? last_resort_.end() : last_resort_.poll(task_.loop.now(), facts);
  if (!statement) return;
  if (*statement == Statement::kReady) {
    task_.log.info("no other task can serve; this one serves on while it drains", {{"in_flight", requests}});
    long_requests_.begin(task_.loop.now(), open, requests, last_resort_.returns());
    if (open.empty() && !has_connection) long_requests_.on_none_open();
  }
  drain_.follow(last_resort_.serves());
  say(*statement);
}

void TaskDeparture::say(Statement statement) {
  using Depart = EtcdRegistrar::Depart;
  if (statement == Statement::kReady) return statements_.say_all();
  // The task is still serving as the backend's last server. "Unready" lets the sidecars drop it as soon as another task
  // can serve. Announce this by gossip only: in etcd, "unready" deletes the key, and the task's real departure could
  // then no longer be signalled promptly by changing the key.
  if (statement == Statement::kUnready) return task_.announcements.set_unready();
  task_.etcd.depart(!is_stop_ ? Depart::kForAWhile : timeout_ == Duration{} ? Depart::kAtOnce : Depart::kForGood);
  task_.announcements.depart(timeout_, statement == Statement::kWithdraw);
}

}  // namespace shoal::app
