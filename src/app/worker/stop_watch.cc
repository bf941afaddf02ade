#include "app/worker/stop_watch.h"

#include <unistd.h>

#include <algorithm>
#include <csignal>
#include <utility>

#include "base/backoff.h"
#include "base/hash.h"
#include "reactor/process/process.h"
#include "reactor/process/process_info.h"
#include "reactor/process/run_state.h"

namespace shoal::app {
namespace {

// A scan checks whether any of the worker's processes is suspended. The first scan waits this long, so that it does not
// delay the task's announcement and a pre-fork server has time to fork.
constexpr Duration kFirstScanAfter = 1s;
// When a child stops or continues, wait briefly for the signal to reach the rest of its process group.
constexpr Duration kScanAfterSignal = 50ms;
// Unaccepted connections trigger a scan, because they suggest a suspended worker. A merely busy worker has them too, so
// the pause between scans grows, up to this limit. A higher limit would save CPU, but delay finding a suspension.
constexpr Duration kScanBackoffMax = 1min;
// A possible suspension is polled this often, which adds little to the 1.5 s that task::StopDetector takes to decide.
constexpr Duration kPollUndecided = 100ms;
// A routine poll is due after kPollIdle, but may run up to kPollIdleSlack later. The sum exceeds a second, so the poll
// can share a wake-up with gossip's once-a-second probe.
constexpr Duration kPollIdle = 500ms;
constexpr Duration kPollIdleSlack = 700ms;

}  // namespace

StopWatch::StopWatch(reactor::Loop& loop, Log& log, std::size_t services, std::function<void()> on_change)
    : loop_(loop), log_(log), on_change_(std::move(on_change)), timer_(loop, [this] { poll(); }) {
  for (std::size_t i = 0; i < services; ++i) {
    probes_.push_back(std::make_unique<WorkerProbe>(loop, "", [this, i](WorkerProbe::Result result, int) {
      if (result == WorkerProbe::Result::kConnected) probes_[i]->finish();
    }));
  }
}

void StopWatch::aim(std::size_t service, const Endpoint& listener, const IpAddress& advertised) {
  probes_[service]->aim(listener, advertised);
}

void StopWatch::follow(const WorkerFamily& family, std::uint32_t accepts) {
  if (family.leader == family_.leader && accepts == accepts_) return;
  if (family.leader != family_.leader) {
    family_ = family;
    detector_ = {};
    suspicions_ = 0;
    at_terminal_ = false;
    scan_at_ = kNever;
    for (const auto& probe : probes_) probe->end();
  }
  accepts_ = accepts;
  if (family_.leader == 0) return timer_.stop();
  scan_at_ = earlier(scan_at_, loop_.now() + kFirstScanAfter);
  timer_.at(earlier(timer_.deadline(), scan_at_));
}

void StopWatch::on_child_changed(bool at_terminal) {
  if (family_.leader == 0) return;
  at_terminal_ = at_terminal_ || at_terminal;
  scan_at_ = earlier(scan_at_, loop_.now() + kScanAfterSignal);
  timer_.at(earlier(timer_.deadline(), scan_at_));
}

// Scans back off because each scan reads a /proc file for every process on the machine, and a busy or forking worker
// triggers this call constantly.
void StopWatch::suspect() {
  if (family_.leader == 0 || scan_at_ != kNever) return;
  if (loop_.now() - last_scan_ > kScanBackoffMax) suspicions_ = 0;
  scan_at_ = last_scan_ + wait_after(suspicions_++, kFirstScanAfter, kScanBackoffMax);
  timer_.at(earlier(timer_.deadline(), scan_at_));
}

void StopWatch::resume() const {
  for (const task::WorkerProcess& process : detector_.watched()) {
    if (process.is_stopped) static_cast<void>(reactor::signal_process(process.pid, SIGCONT));
  }
}

void StopWatch::poll() {
  const Instant now = loop_.now();
  const std::uint32_t before = stopped_services();
  if (now >= scan_at_ || has_changed()) {
    scan();
  } else {
    detector_.on_probes(now, waiting_probes());
  }
  if (!detector_.needs_probes()) {
    for (const auto& probe : probes_) probe->end();
  }
  if (detector_.is_undecided()) {
    timer_.at(now + kPollUndecided);
  } else if (detector_.watched().size() > 1 || has_own_cgroup_) {
    timer_.at(now + kPollIdle, kPollIdleSlack);
  } else {
    timer_.at(scan_at_);
  }
  if (stopped_services() != before) report(before);
  if (!detector_.is_undecided()) at_terminal_ = false;
}

void StopWatch::scan() {
  const Instant now = loop_.now();
  scan_at_ = kNever;
  last_scan_ = now;
  has_own_cgroup_ = false;
  std::vector<task::WorkerProcess> processes;
  for (const pid_t pid : family_.processes()) {
    const reactor::RunState state = reactor::run_state(pid);
    if (state == reactor::RunState::kGone) continue;
    processes.push_back({pid, reactor::parent_of(pid), hash64(as_bytes(reactor::text_of(pid, "cmdline"))),
                         is_in_frozen_cgroup(pid) || state == reactor::RunState::kStopped});
  }
  // Do not reconnect a probe that is still waiting to be accepted. Its long wait is the better evidence of a suspended
  // worker.
  const std::uint32_t waiting = waiting_probes();
  detector_.on_processes(now, processes);
  if (at_terminal_ && detector_.is_undecided()) detector_.skip_grace(now);
  for (std::size_t i = 0; i < probes_.size() && detector_.needs_probes(); ++i) {
    if (((accepts_ & ~waiting) >> i & 1U) != 0) probes_[i]->connect();
  }
}

bool StopWatch::has_changed() {
  for (const task::WorkerProcess& process : detector_.watched()) {
    // Skip the worker's main process, because SIGCHLD reports when it stops (unless a debugger is attached).
    if (process.pid == family_.leader && !process.is_stopped && !has_own_cgroup_) continue;
    const reactor::RunState state = reactor::run_state(process.pid);
    if (state == reactor::RunState::kGone) {
      if (process.is_stopped) return true;
      suspect();
      continue;
    }
    const bool is_stopped =
        state == reactor::RunState::kStopped || (has_own_cgroup_ && is_in_frozen_cgroup(process.pid));
    if (is_stopped != process.is_stopped) return true;
  }
  return false;
}

// A process in shoal's own cgroup cannot be frozen, because shoal would be frozen too.
bool StopWatch::is_in_frozen_cgroup(pid_t pid) {
  const std::string cgroups = reactor::text_of(pid, "cgroup");
  if (cgroups.empty() || cgroups == reactor::text_of(::getpid(), "cgroup")) return false;
  has_own_cgroup_ = true;
  return reactor::is_frozen(cgroups);
}

std::uint32_t StopWatch::waiting_probes() const {
  std::uint32_t waiting = 0;
  for (std::size_t i = 0; i < probes_.size(); ++i) {
    if (probes_[i]->is_waiting()) waiting |= 1U << i;
  }
  return waiting;
}

void StopWatch::report(std::uint32_t before) {
  if (stopped_services() == 0) {
    log_.info("the worker goes on", {{"pid", family_.leader}, {"reason", "the stopped worker has resumed"}});
  } else if (before == 0 && !at_terminal_) {
    log_.warn("the worker is stopped, by a signal, a debugger or a frozen cgroup; out of rotation until it continues",
              {{"pid", detector_.stopped_pid()}});
  }
  on_change_();
}

}  // namespace shoal::app
