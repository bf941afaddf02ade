// BeforeRun follows one run of worker.before, a command such as a database migration, and decides which signal its
// process group gets when. The run is over only when the whole group is gone, so that a shell which dies at once does
// not hide a migration that is still rolling back.
#pragma once

#include <cstdint>

#include "base/time.h"
#include "task/supervisor_effects.h"

namespace shoal::task {

/// The methods that return a number return the signal to send to the process group, or 0.
class BeforeRun {
 public:
  /// A group that has survived SIGKILL for this long is not waited for. A stop's budget leaves 3 s after SIGKILL.
  static constexpr Duration kAbandonedAfter = 2s;

  enum class End : std::uint8_t { kByItself, kTimedOut, kStopped };

  /// `grace` is the time between SIGTERM and SIGKILL.
  explicit BeforeRun(Duration grace) : grace_(grace) {}

  /// REQUIRES: is_over().
  void start(Instant now, Duration limit);
  /// Call this when the task stops. Further calls change nothing.
  [[nodiscard]] std::int32_t stop(Instant now);
  /// Call this when the process that was started has exited.
  [[nodiscard]] std::int32_t on_exit(Instant now, WorkerExit exit);
  [[nodiscard]] std::int32_t on_deadline(Instant now);
  /// Call this when no process of the group is left.
  void on_gone();

  [[nodiscard]] Instant next_deadline() const { return deadline_; }
  [[nodiscard]] bool is_over() const { return state_ == State::kOver; }
  [[nodiscard]] End end() const { return end_; }
  /// Returns how the command has exited. This is meaningful only with End::kByItself.
  [[nodiscard]] WorkerExit exit() const { return exit_; }
  /// A command that exits with 0 after SIGTERM has not done its work.
  [[nodiscard]] bool has_succeeded() const { return end_ == End::kByItself && !exit_.is_failure(); }

 private:
  enum class State : std::uint8_t { kOver, kRuns, kTold, kKilled };

  [[nodiscard]] std::int32_t tell(Instant now, End why);
  [[nodiscard]] std::int32_t kill(Instant now);

  const Duration grace_;
  State state_ = State::kOver;
  End end_ = End::kByItself;
  WorkerExit exit_;
  Instant deadline_ = kNever;
};

}  // namespace shoal::task
