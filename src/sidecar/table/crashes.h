// Crashes works out which backend ("pool") makes HAProxy crash, so that the sidecar does not repeat the fatal commands
// and take all other backends down each time.
//
// After a crash, the suspects are the backends with unanswered commands to add or enable servers. If there are none,
// the suspects are the backends whose health checks had just started. A backend is blamed only if it is the sole
// suspect.
//
// To separate the suspects, the next process is filled in "careful" mode. Servers are added one backend at a time.
// After all have served for a while, health checks are started, again one backend at a time. A check that a server must
// pass before it serves is not postponed.
//
// If adding its servers is blamed twice, a backend gets no servers for a while. If its checks are blamed twice (as
// happens with `option external-check`), it gets no more checks.
//
// A restart by an operator looks like a crash, but does no harm. Careful mode loses no requests, and a second restart
// soon afterwards normally has no suspects, because the checks have not started yet.
#pragma once

#include <cstdint>

#include "base/lazy_array.h"
#include "base/time.h"

namespace shoal::sidecar {

class Crashes {
 public:
  static constexpr std::uint32_t kNone = 0xffffffff;
  // A backend loses its servers or its checks once it has been blamed for this many crashes. One crash may be a
  // coincidence, and waiting for a third would take all backends down again.
  static constexpr std::uint32_t kFatalTimes = 2;
  // In careful mode, health checks start this long after the new process appears. A much shorter delay would blame the
  // checks when an operator restarts HAProxy repeatedly. A longer delay would leave the servers unchecked for longer.
  static constexpr Duration kBeforeChecks = 10s;
  // A blamed backend gets no servers for kPauseMin. The pause doubles each time, because every new attempt may crash
  // HAProxy for all backends. kPauseMax bounds how long a repaired backend stays empty.
  static constexpr Duration kPauseMin = 1min;
  static constexpr Duration kPauseMax = 1h;

  /// Names the backend that gets no servers, or no checks, as a result of a crash. Each field may be kNone.
  struct Suspects {
    std::uint32_t left_out = kNone;
    std::uint32_t without_checks = kNone;
  };

  explicit Crashes(std::size_t pools_max) : pools_(pools_max) {}

  // ---- commands sent to HAProxy
  // Records that this batch of commands brings servers of `pool` into rotation.
  void comes(std::uint64_t batch, std::uint32_t pool);
  /// Records that health checks were enabled in `pool`. HAProxy runs the first check within `first_within`.
  void checks_begin(Instant now, std::uint32_t pool, Duration first_within);
  void answered(std::uint64_t batch);

  // ---- events of the HAProxy process
  /// Records that the connection was lost. `batch` is the batch whose commands were unanswered, or 0 if there is none.
  void lost(Instant now, std::uint64_t batch);
  void still_there() { lost_at_ = kNever; }
  void replaced_on_purpose() { is_on_purpose_ = true; }
  /// Call this when a new HAProxy process responds.
  [[nodiscard]] Suspects up_again(Instant now);

  // ---- restrictions on further commands
  [[nodiscard]] bool is_careful() const { return is_careful_; }
  /// Returns when the backend may get servers again, or kNever if it is not paused.
  [[nodiscard]] Instant left_out_until(Instant now, std::uint32_t pool) const;
  [[nodiscard]] bool has_checks(std::uint32_t pool) const { return !pools_[pool].has_no_checks; }
  /// Returns when the next backend's health checks may start in careful mode.
  [[nodiscard]] Instant turn_until() const { return turn_until_; }
  /// Ends careful mode. Call this once all backends have their servers, and all permitted checks have started.
  void end_careful_mode() { is_careful_ = false; }

 private:
  struct Pool {
    std::uint64_t batch = 0;       // This is the last batch that brought servers of this backend into rotation.
    Instant checks_from = kNever;  // This is when the backend's checks were first enabled in the current process.
    Instant checks_until{};        // If HAProxy survives until this time, the checks count as harmless.
    std::uint32_t fatal_servers = 0;
    std::uint32_t fatal_checks = 0;
    bool has_no_checks = false;
    Instant out_until{};
    std::uint32_t pauses = 0;
  };

  LazyArray<Pool> pools_;
  bool is_careful_ = false;
  Instant turn_until_{};
  Instant lost_at_ = kNever;
  bool is_on_purpose_ = false;
  std::uint64_t lost_batch_ = 0;
};

}  // namespace shoal::sidecar
