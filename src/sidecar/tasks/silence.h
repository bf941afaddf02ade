// Silence tracks whether the host of a task (the process that runs a user's server) has gone silent, meaning that it
// responds to no packets from the sidecar beside HAProxy. The state is part of the sidecar's record of the task, and
// SilentHosts (silent_hosts.h) updates it.
#pragma once

#include <cstdint>

#include "base/time.h"

namespace shoal::sidecar {

class Silence {
 public:
  [[nodiscard]] bool is_silent() const { return stage_ == Stage::kSilent; }
  /// Records that a message from the task has arrived. Returns true if the host counted as silent before this call.
  bool end() {
    const bool was_silent = is_silent();
    stage_ = Stage::kNone;
    return was_silent;
  }

 private:
  friend class SilentHosts;
  enum class Stage : std::uint8_t { kNone, kSuspected, kSilent };
  enum class Lifeline : std::uint8_t {
    kAnswers,
    kQuiet,
    // The lifeline (the task's idle TCP connection to the sidecar) has stopped responding, but the server's port still
    // responds. So the host is up, and only its gossip port is blocked.
    kBlocked,
  };

  Stage stage_ = Stage::kNone;
  std::uint8_t probes_ = 0;  // Counts the probes sent during Stage::kSuspected.
  // Counts the remaining attempts to abort requests that are stuck waiting for the host.
  std::uint8_t aborts_left_ = 0;
  // A task has one record per backend, and only the first record uses this field.
  Lifeline lifeline_ = Lifeline::kAnswers;
  Instant since_{};  // The first unanswered packet was sent no later than this time.
  Instant probed_at_{};
  // This is the time of the next probe or, in Stage::kNone, the time at which the last suspicion ended.
  Instant next_at_{};
  Instant silent_until_{};  // The host's last silence ended no later than this time.
};

}  // namespace shoal::sidecar
