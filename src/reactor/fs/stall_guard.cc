#include "reactor/fs/stall_guard.h"

#include <algorithm>
#include <memory>

#include "reactor/fs/mounts.h"

namespace shoal::reactor {
namespace {

using StallClock = std::chrono::steady_clock;

// A mount's "patience" is its time budget for blocking the event loop. Waiting uses up the budget, and it refills over
// time up to this maximum. The value equals gossip's default probe timeout. If the loop blocked for longer, other
// members could suspect that this node has failed.
constexpr Duration kPatienceMost = 500ms;
// With less budget than this, a call fails at once instead of forking a child that would have little time to finish.
constexpr Duration kPatienceLeast = 100ms;
// The budget refills by 1 ms every 5 ms, so one mount can block the loop for at most a fifth of the time.
constexpr int kTimePerPatience = 5;
// The budget is charged in whole steps of this length, so a call that finishes sooner is free.
constexpr Duration kPatienceSlice = 20ms;
// A child that only waits for a CPU gets this much extra time. Without a limit, it could block the loop indefinitely.
constexpr Duration kStarvedCallMost = 2s;
// At startup, a local disk gets a longer timeout than a remote mount, because it is often slow while the machine boots.
constexpr Duration kLocalStartMost = 10s;
// A stall is considered over when no call has failed for this long. Callers retry within a second after kStalled, so a
// continuing stall would have caused another failure.
constexpr Duration kRefusalsEndAfter = 2s;

struct GuardedMount {
  std::string point;
  Duration patience = kPatienceMost;
  StallClock::time_point earned_at = StallClock::now();
  std::unique_ptr<ForkedCall> late_call{};
  // These fields describe the current series of kStalled failures. The path is empty if the mount is not stalled.
  std::string refused_path{};
  StallClock::time_point first_refused_at{};
  StallClock::time_point last_refused_at{};

  void poll() {
    const StallClock::time_point now = StallClock::now();
    const auto passed = std::chrono::duration_cast<Duration>(now - earned_at);
    patience = std::min(kPatienceMost, patience + passed / kTimePerPatience);
    earned_at = now;
    if (late_call != nullptr && late_call->wait({})) late_call.reset();
    if (late_call == nullptr && now - last_refused_at > kRefusalsEndAfter) refused_path.clear();
  }

  /// Waits for the call, and returns false if the time budget runs out. During the first kStarvedCallMost, time that
  /// the child spends waiting for a CPU is not charged, because the file system is not at fault.
  bool wait_for(ForkedCall& call) {
    while (!call.wait(kPatienceSlice)) {
      if (call.age() > kStarvedCallMost || !call.is_runnable()) patience -= kPatienceSlice;
      if (patience <= Duration{}) return false;
    }
    return true;
  }
};

struct StallGuard {
  std::optional<RemoteMounts> remote;  // This is empty until guard_against_stalls() is called.
  std::vector<GuardedMount> mounts;
  std::uint64_t refusals = 0;

  GuardedMount& mount_of(const std::string& path) {
    const std::string_view point = remote ? remote->remote_mount_of(path) : "";
    const auto found = std::find_if(mounts.begin(), mounts.end(), [&](const auto& one) { return one.point == point; });
    return found != mounts.end() ? *found : mounts.emplace_back(GuardedMount{.point = std::string(point)});
  }
};

StallGuard& stall_guard() {
  // Construct the static list of pending calls first, so that it outlives `guard`, whose destructor uses it.
  static_cast<void>(ForkedCall::pending());
  static StallGuard guard;
  return guard;
}

}  // namespace

Error stall_error(const std::string& path) {
  return {kStalled, "the file system of " + path + " does not answer; check its mount, and its server or disk"};
}

void guard_against_stalls() {
  if (!stall_guard().remote) stall_guard().remote.emplace();
}

bool may_stall(const std::string& path) {
  std::optional<RemoteMounts>& remote = stall_guard().remote;
  return remote && !ForkedCall::is_inside() && !remote->remote_mount_of(path).empty();
}

Result<std::string> call_guarded(const std::string& path, const ForkedCall::Work& work, KeptFds kept_fds) {
  GuardedMount& mount = stall_guard().mount_of(path);
  mount.poll();
  if (mount.late_call == nullptr && mount.patience >= kPatienceLeast) {
    auto call = std::make_unique<ForkedCall>(path, work, kept_fds);
    if (mount.wait_for(*call)) return call->take_result();
    mount.late_call = std::move(call);
  }
  ++stall_guard().refusals;
  mount.last_refused_at = StallClock::now();
  if (mount.refused_path.empty()) {
    mount.refused_path = path;
    mount.first_refused_at = mount.last_refused_at;
  }
  return stall_error(path);
}

Result<std::string> call_at_start(const std::string& path, const ForkedCall::Work& work, KeptFds kept_fds,
                                  Duration most) {
  ForkedCall call(path, work, kept_fds);
  const bool is_remote = !RemoteMounts().remote_mount_of(path).empty();
  return call.wait(is_remote ? most : kLocalStartMost) ? call.take_result() : stall_error(path);
}

StallCheck::StallCheck() : refusals_before_(stall_guard().refusals) {}

bool StallCheck::has_met_one() const { return stall_guard().refusals != refusals_before_; }

bool poll_stalls() {
  bool is_refusing = false;
  for (GuardedMount& mount : stall_guard().mounts) {
    mount.poll();
    is_refusing = is_refusing || !mount.refused_path.empty();
  }
  return is_refusing || !ForkedCall::pending().empty();
}

std::vector<std::string> stalled_paths() {
  std::vector<std::string> paths;
  const auto add = [&paths](const std::string& path) {
    if (!path.empty() && std::find(paths.begin(), paths.end(), path) == paths.end()) paths.push_back(path);
  };
  for (const ForkedCall* const call : ForkedCall::pending()) {
    if (call->age() >= kStallReportedAfter) add(call->path());
  }
  for (const GuardedMount& mount : stall_guard().mounts) {
    if (mount.last_refused_at - mount.first_refused_at >= kStallReportedAfter) add(mount.refused_path);
  }
  return paths;
}

}  // namespace shoal::reactor
