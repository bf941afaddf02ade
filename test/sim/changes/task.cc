#include "sim/changes/task.h"

#include <utility>

namespace shoal::test::changes {
namespace {

constexpr std::uint16_t kFirstPort = 8080;
constexpr Duration kStartTime = 700ms;
constexpr Duration kExitTime = 200ms;
constexpr Duration kDrainTime = 300ms;
constexpr Duration kListEvery = 300ms;

}  // namespace

Task::Task(const Scenario& scenario, Application& application, Proxy& proxy, int version, int host)
    : scenario_(scenario),
      application_(application),
      proxy_(proxy),
      name_("v" + std::to_string(version) + "-" + std::to_string(host)),
      host_(host),
      start_id_(1 + static_cast<std::uint64_t>(to_ms(proxy.now() - Instant{}))),
      is_good_release_new_(version == 2),
      supervisor_({.restart = task::Restart::kOnFailure}, Rng(start_id_), proxy.now()) {
  drive([this] { supervisor_.start(now(), out_); });
}

template <typename Event>
void Task::drive(const Event& event) {
  event();
  renewer_.observe(out_);
  witness_.follow();
  const task::SupervisorOutbox effects = std::exchange(out_, {});
  for (const task::SupervisorEffect& effect : effects) carry_out(effect);
  while (const auto ended = renewer_.take_outcome()) {
    const auto& casualty = probation_.casualty();
    handler_.on_ended(*ended, {ended->fault == task::RenewalFault::kInDoubt ? probation_.doubt()
                               : casualty                                   ? casualty->what
                                                                            : "",
                               {}});
  }
  may_have_company_ = may_have_company_ && renewer_.is_renewing();
  const bool retires_old = supervisor_.is_former_retiring() && supervisor_.former() < supervisor_.generation();
  if (retires_old || supervisor_.successor() != 0) gave_up_old_at_ = earlier(gave_up_old_at_, now());
}

void Task::carry_out(const task::SupervisorEffect& effect) {
  if (const auto* spawn = std::get_if<task::SpawnWorker>(&effect)) {
    const std::uint32_t generation = spawn->generation;
    const bool is_new = is_good_release_new_ || generation == renewer_.current_ticket();
    const auto port = renewer_.needs_own_port(generation) ? static_cast<std::uint16_t>(kFirstPort + generation)
                                                          : port_of(processes_.empty() ? 0 : generation - 1);
    processes_[generation] = {&application_.add_worker(host_, port, is_new), now() + kStartTime};
    drive([&] { supervisor_.on_worker_started(now(), generation, out_); });
  } else if (const auto* signal = std::get_if<task::SignalWorker>(&effect)) {
    Process& process = processes_[signal->generation];
    if (process.worker->accepts || process.ready_at != kNever)
      process.exits_at = earlier(process.exits_at, now() + kExitTime);
  } else if (std::holds_alternative<task::AnnounceReady>(effect)) {
    word_ = Word::kReady;
  } else if (std::holds_alternative<task::SayUnready>(effect)) {
    word_ = Word::kUnready;
  } else if (std::holds_alternative<task::Withdraw>(effect)) {
    word_ = Word::kWithdrawn;
  } else if (std::holds_alternative<task::Depart>(effect)) {
    word_ = Word::kDeparted;
  } else if (std::holds_alternative<task::StartLeave>(effect)) {
    word_ = Word::kLeft;
    drive([this] { supervisor_.on_verdict(now(), task::Drain::Outcome::kLeft, out_); });
  }
}

std::uint16_t Task::port_of(std::uint32_t generation) const {
  const auto found = processes_.find(generation);
  return found == processes_.end() ? kFirstPort : found->second.worker->port;
}

void Task::stop() {
  drive([this] { supervisor_.request_stop(now(), out_); });
}

void Task::crash(Duration gossip_delay) {
  Process& process = processes_[supervisor_.generation()];
  process.exits_at = now();
  process.exit_code = 1;
  gossips_at_ = now() + gossip_delay;
}

void Task::run_processes() {
  for (auto& entry : processes_) {
    const std::uint32_t generation = entry.first;
    Process& process = entry.second;
    if (application_.is_due_to_crash(now(), *process.worker)) process = {process.worker, kNever, now(), 1};
    if (now() >= process.exits_at) {
      process.worker->accepts = false;
      process.ready_at = process.exits_at = kNever;
      drive([&] { renewer_.on_worker_exit(now(), generation, {false, process.exit_code}, out_); });
      drive([&] { supervisor_.on_worker_gone(now(), generation, out_); });
    } else if (now() >= process.ready_at) {
      process.worker->accepts = true;
      process.ready_at = kNever;
      drive([&] { renewer_.on_worker_ready(now(), generation, !has_serving_socket(generation), out_); });
    }
  }
}

void Task::tell_sidecar() {
  sidecar::Harness* const sidecar = proxy_.sidecar();
  const std::uint16_t port = port_of(supervisor_.generation());
  const std::string news =
      std::to_string(proxy_.starts()) + " " + std::to_string(static_cast<int>(word_)) + " " + std::to_string(port);
  if (sidecar == nullptr || std::exchange(told_, news) == news) return;
  sidecar->member(name_, host_, word_ == Word::kLeft ? MemberStatus::kLeft : MemberStatus::kAlive);
  has_moved_ = has_moved_ || port != kFirstPort;
  if (word_ == Word::kReady || word_ == Word::kUnready) {
    announce::Announcement word = sidecar::Harness::word(start_id_, ++words_, port);
    if (word_ == Word::kUnready) word.state = announce::TaskState::kUnready;
    word.has_moved = has_moved_;
    sidecar->announce(name_, word);
  } else if (word_ == Word::kWithdrawn || word_ == Word::kDeparted) {
    const announce::Departure word{.port = port,
                                   .generation = {start_id_, ++words_},
                                   .returns = word_ == Word::kWithdrawn,
                                   .has_moved = has_moved_};
    static_cast<void>(sidecar->core->registry().on_departure(now(), name_, word));
    sidecar->member(name_, host_);
  }
}

void Task::step_renewal() {
  using Check = task::Renewer::Check;
  probation_.poll(may_have_company_);
  witness_.follow();
  if (probation_.awaits_baseline() && supervisor_.can_renew()) return;
  const sidecar::Harness* const sidecar = proxy_.sidecar();
  const auto move = sidecar == nullptr ? announce::MoveStage::kMoving : sidecar->standing(name_, start_id_).move;
  const bool is_moving = supervisor_.has_fallback() && move < announce::MoveStage::kDraining;
  renewer_.step(now(),
                {.way = scenario_.way,
                 .move = is_moving ? Check::kPending : Check::kPassed,
                 .is_former_port_idle = move >= announce::MoveStage::kDraining,
                 .holds_requests = true,
                 .fails_requests = probation_.casualty().has_value(),
                 .is_in_doubt = !probation_.doubt().empty(),
                 .is_former_needed = witness_.needs_rejected_worker(),
                 .sight = probation_.sight()},
                out_);
}

void Task::tick() {
  using Phase = task::Drain::Phase;
  run_processes();
  if (now() >= supervisor_.next_deadline()) drive([this] { supervisor_.on_deadline(now(), out_); });
  const Phase phase = supervisor_.drain_phase();
  drains_since_ = phase == Phase::kNone ? kNever : earlier(drains_since_, now());
  const sidecar::Harness* const sidecar = proxy_.sidecar();
  if (phase != Phase::kNone && now() - drains_since_ >= kDrainTime && sidecar != nullptr &&
      (phase == Phase::kStepAside || sidecar->standing(name_, start_id_).in_flight == 0)) {
    const auto verdict = phase == Phase::kStepAside ? task::Drain::Outcome::kAside : task::Drain::Outcome::kDrained;
    drive([&] { supervisor_.on_verdict(now(), verdict, out_); });
  }
  if (!scenario_.deploys() && now() - listed_at_ >= kListEvery) {
    list_ = proxy_.list();
    lists_ += list_ ? 1 : 0;
    if (list_) listed_at_ = now();
  }
  tell_sidecar();
  drive([this] { step_renewal(); });
  if (std::exchange(to_replace_, 0) == supervisor_.generation() && !renewer_.is_renewing())
    drive([this] { supervisor_.restart_worker(now(), out_); });
  tell_sidecar();
  if (now() >= gossips_at_) gossiped_crashes_ = supervisor_.crashes();
}

admin::Member Task::member() const {
  admin::Member out;
  out.name = name_;
  out.status = word_ == Word::kLeft ? admin::MemberState::kLeft : admin::MemberState::kAlive;
  out.tags = {{"role", "task"}, {"version", name_.substr(0, 2)}, {std::string(admin::kBackendsTag), kBackend}};
  if (gossiped_crashes_ > 0) out.tags.emplace_back(share::kCrashesTag, std::to_string(gossiped_crashes_));
  return out;
}

std::vector<admin::SidecarServers> Task::lists(Instant since) const {
  if (!list_ || listed_at_ < since) return {};
  return {*list_};
}

change::RenewHandler::Ticket Task::request(bool) { return {.generation = renewer_.request()}; }

bool Task::withdraw(Handler::Ticket ticket) {
  if (!renewer_.withdraw(ticket.generation)) return false;
  probation_.poll(may_have_company_);
  return true;
}

void Task::undo(std::uint32_t generation) {
  drive([&] { renewer_.undo(now(), generation, out_); });
}

}  // namespace shoal::test::changes
