#include "sim/drain/checker.h"

#include <algorithm>

namespace shoal::test::drain {
namespace {

constexpr Duration kLeaveHeadStart = 1s;
// Confirming that the task is out of rotation takes one round trip to a sidecar, or one poll of the etcd key.
constexpr Duration kAsideDelayMax = 200ms;
// Confirming a drain takes one polling interval with jitter, plus a round trip to the sidecar.
constexpr Duration kDrainedDelayMax = 700ms;
// The sidecar of shoal's Go prototype ignores the `depart` query, with which a task asks to be drained. The task gives
// up after three attempts, which take this long in total.
constexpr Duration kPrototypeTries = 1900ms;
constexpr Duration kPortsIdleMax = 2500ms;
constexpr Duration kLongRequest = 500ms;

}  // namespace

Checker::Checker(const Scenario& scenario, World& world, Timeline& timeline)
    : scenario_(scenario),
      world_(world),
      timeline_(timeline),
      budget_(task::stop_budget(scenario.supervisor.drain_timeout, scenario.supervisor.stop_timeout)) {}

void Checker::fail(std::string_view what) {
  if (failure_.empty())
    failure_ = std::string(what) + ", at " + std::to_string(to_ms(timeline_.now() - Instant{})) + " ms";
}

void Checker::on_stop_signal(bool fast) {
  const Worker* const serving = world_.serving_worker();
  if (is_stopping()) {
    second_stop_signal_ = timeline_.now();
    return;
  }
  stop_drains_ = !fast && serving != nullptr && serving->ready;
  begin_stop();
}

void Checker::begin_stop() {
  if (is_stopping()) return;
  stop_began_ = timeline_.now();
  timeline_.after(budget_.drain_share + kLeaveHeadStart + 1ms, [this] {
    if (world_.serving_worker() != nullptr) fail("never: the drain of a stop has outlasted its share");
  });
  timeline_.after(budget_.total + 1ms, [this] { fail("never: the stop has outlasted its budget"); });
}

void Checker::on_worker_ready(std::uint32_t generation) {
  const Worker* const serving = world_.serving_worker();
  if (serving->generation == generation) return;
  replacement_wanted_ = renewal_ready_ = timeline_.now();
  first_wanted_gone_.try_emplace(serving->generation, timeline_.now());
  const Duration limit = scenario_.supervisor.aside_most + budget_.drain_share;
  timeline_.after(limit + 1ms, [this, generation, old = serving->generation] {
    if (!is_stopping() && world_.worker(old).in_service() && world_.worker(generation).alive) {
      fail("never: a renewal has not replaced the old worker");
    }
  });
}

void Checker::on_restart_wanted(std::uint32_t generation) {
  replacement_wanted_ = timeline_.now();
  first_wanted_gone_.try_emplace(generation, timeline_.now());
  expect_restart(generation);
}

void Checker::expect_restart(std::uint32_t generation) {
  timeline_.after(budget_.drain_share + 1ms, [this, generation] {
    if (is_stopping() || !world_.worker(generation).in_service()) return;
    const Worker& newest = world_.workers().back();
    const bool is_being_renewed = newest.generation != generation && newest.alive;
    if (is_being_renewed || timeline_.now() - replacement_wanted_ <= budget_.drain_share)
      return expect_restart(generation);
    fail("never: an unhealthy worker is not restarted");
  });
}

void Checker::on_worker_exit(std::uint32_t generation) {
  last_worker_exit_ = timeline_.now();
  const Worker& worker = world_.worker(generation);
  if (world_.serving_worker() == &worker) {
    serving_worker_died_ = timeline_.now();
  } else if (worker.in_service()) {
    replacement_wanted_ = timeline_.now();
  }
}

void Checker::announce(Announced what) {
  announced_ = what;
  announced_at_ = timeline_.now();
}

void Checker::on_effect(const task::SupervisorEffect& effect) {
  if (std::holds_alternative<task::AnnounceReady>(effect)) {
    announce(Announced::kReady);
  } else if (std::holds_alternative<task::SayUnready>(effect)) {
    announce(Announced::kUnready);
  } else if (std::holds_alternative<task::Withdraw>(effect)) {
    check_withdrawal();
    announce(Announced::kWithdrawn);
  } else if (const auto* signal = std::get_if<task::SignalWorker>(&effect)) {
    check_signal(world_.worker(signal->generation));
  } else if (std::holds_alternative<task::StartLeave>(effect)) {
    if (serving_worker_died_ == timeline_.now()) begin_stop();  // The worker's death has caused the task to stop.
    leave_began_ = timeline_.now();
  } else if (std::holds_alternative<task::Exit>(effect)) {
    check_exit();
  } else if (const auto* note = std::get_if<task::Note>(&effect)) {
    if (note->kind == task::Note::Kind::kUnexpected) fail("unexpected event " + std::to_string(note->number));
    if (note->kind == task::Note::Kind::kDrainCutShort) check_cut();
  }
}

bool Checker::may_still_send(const Proxy& proxy) const {
  if (proxy.source == Source::kPrototype) return !is_stopping();
  if (proxy.source == Source::kSidecar) return !scenario_.can_block && world_.host_of(proxy).is_dead;
  return proxy.source == Source::kEtcd && world_.key().removal_timed_out(timeline_.now());
}

/// Returns the time until which the task may legitimately wait for sidecars or etcd, in an operation that started at
/// `began`. Returns kNever if a sidecar has died, because only the drain's timeout then limits the wait.
Instant Checker::witnesses_settled(Instant began) const {
  if (world_.has_lost_sidecar()) return kNever;
  const Instant gossip = std::max(began, world_.gossip_disturbed_until());
  return scenario_.has_etcd ? std::max(gossip, world_.key().aside_at()) : gossip;
}

// Checks the order of the steps when a task replaces a healthy worker. The task must first report itself unready, and
// send `depart` only after that has taken it out of rotation. A sidecar keeps a backend's last server in rotation when
// it is unready, but always obeys `depart`. An early `depart` could therefore empty the backend.
void Checker::check_withdrawal() {
  const Worker* const serving = world_.serving_worker();
  if (serving == nullptr || !serving->healthy || serving_worker_died_ == timeline_.now() || !serving->ready) return;
  for (const Proxy& proxy : world_.proxies()) {
    const Proxy& host = world_.host_of(proxy);
    if (!proxy.in_rotation || may_still_send(proxy) || host.is_dead || host.sidecar_starts > 1) continue;
    fail("too early: a renewal withdraws a task that is in rotation");
  }
  const Instant began = std::max(announced_at_, replacement_wanted_);
  if (timeline_.now() - kAsideDelayMax > witnesses_settled(began)) fail("too late: the renewal's withdrawal");
}

void Checker::check_cut() {
  const Instant now = cut_at_ = timeline_.now();
  const Instant began = is_stopping() ? stop_began_ : replacement_wanted_;
  if (now >= began + budget_.drain_share || now == second_stop_signal_) return;
  // If a restart for bad health overlaps with a requested replacement of the worker, the timeout runs from whichever
  // began first.
  const std::uint32_t generation = world_.serving_worker()->generation;
  if (!is_stopping() && now >= earlier(announced_at_, first_wanted_gone_.at(generation)) + budget_.drain_share) return;
  bool may_be_cut = false;
  for (std::size_t proxy = 0; proxy < world_.proxies().size(); ++proxy)
    may_be_cut |= world_.proxies()[proxy].in_rotation;
  for (const Connection& connection : world_.connections()) {
    for (const Request& request : connection.requests) {
      const bool is_long = request.ends > now && now - request.began > kLongRequest && !request.pauses;
      if (is_long && connection.generation == generation) may_be_cut = false;
    }
  }
  if (is_stopping() || !may_be_cut) fail("too early: a drain is cut short before its time is up");
}

void Checker::check_signal(const Worker& worker) {
  const Instant now = timeline_.now();
  if (!worker.in_service() || serving_worker_died_ == now) return;
  if (is_stopping()) {
    if (!stop_drains_ || !worker.accepts) return;
    check_in_time(stop_began_);
    if (cut_at_ == kNever || cut_at_ < stop_began_) check_requests(worker, false);
    return;
  }
  const bool is_in_rotation = announced_ != Announced::kWithdrawn;
  if (is_in_rotation) {
    const Worker& newest = world_.workers().back();
    const bool is_renewal = &newest != &worker && newest.in_service();
    const bool is_held = scenario_.is_alone_in_backend && scenario_.has(Source::kSidecar);
    const bool could_not_step_aside = is_held || now - kAsideDelayMax <= witnesses_settled(announced_at_);
    if (!is_renewal || now < renewal_ready_ + scenario_.supervisor.aside_most || !could_not_step_aside) {
      fail("too early: a worker is signalled without a drain");
    }
  } else {
    check_in_time(std::max(announced_at_, replacement_wanted_));
  }
  if (cut_at_ != now) check_requests(worker, is_in_rotation);
}

void Checker::check_in_time(Instant began) {
  Instant agreed = std::max(witnesses_settled(began), world_.busy_until());
  if (agreed == kNever) return;
  if (scenario_.has_etcd || scenario_.has(Source::kPrototype)) agreed = std::max(agreed, world_.connected_until());
  if (scenario_.has(Source::kPrototype)) {
    agreed = std::max(agreed, began + kPrototypeTries);
    if (is_stopping()) agreed += kDrainedDelayMax + kPortsIdleMax;
  }
  if (timeline_.now() > agreed + kDrainedDelayMax) fail("too late: the worker is signalled long after it was drained");
}

void Checker::check_requests(const Worker& worker, bool is_in_rotation) {
  for (std::size_t proxy = 0; proxy < world_.proxies().size(); ++proxy) {
    if (is_in_rotation || !world_.can_send(proxy, worker.generation) || may_still_send(world_.proxies()[proxy]))
      continue;
    fail("too early: a worker is signalled while in rotation");
  }
  for (const Connection& connection : world_.connections()) {
    const Proxy& host = world_.host_of(world_.proxies()[connection.proxy]);
    const bool is_counted = !is_in_rotation && host.source == Source::kSidecar && !host.is_dead;
    for (const Request& request : connection.requests) {
      if (connection.generation != worker.generation || request.ends <= timeline_.now()) continue;
      if (request.pauses && !is_counted && !scenario_.is_multiplexed) continue;
      fail("too early: a worker is signalled with a request in flight");
    }
  }
}

void Checker::check_exit() {
  if (!is_stopping() || leave_began_ == kNever) return fail("too early: the task exits without a stop or a leave");
  const Instant now = timeline_.now();
  if (now == stop_began_ + budget_.total) return;
  const Key& key = world_.key();
  const Instant time_up = leave_began_ + scenario_.supervisor.leave_timeout;
  const Instant key_settled = key.wanted ? kNever : earlier(key.removed, key.removal_asked + Key::kRemovalTimeout);
  if (now < earlier(time_up, std::max(gossip_left_, key_settled))) fail("too early: the task exits before it has left");
  if (now > std::max(last_worker_exit_, earlier(time_up, std::max(gossip_left_, key.removed)))) {
    fail("too late: the task exits long after it has left");
  }
}

}  // namespace shoal::test::drain
