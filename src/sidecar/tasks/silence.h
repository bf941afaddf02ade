// Whether a task's host answers at all. Part of the task's record; silent_hosts.h decides.
#pragma once

#include <cstdint>

#include "base/time.h"

namespace shoal::sidecar {

class Silence {
 public:
  [[nodiscard]] bool is_silent() const { return stage_ == Stage::kSilent; }
  /// The task itself has been heard. True if it was silent.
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
    kBlocked,  // It is quiet, but the service has answered since: gossip's port alone is cut.
  };

  Stage stage_ = Stage::kNone;
  std::uint8_t probes_ = 0;                 // Sent while it was suspected.
  std::uint8_t aborts_left_ = 0;            // Attempts to free the requests that wait for it.
  Lifeline lifeline_ = Lifeline::kAnswers;  // In the node's first record.
  Instant since_{};                         // The first packet without an answer was sent by then.
  Instant probed_at_{};
  Instant next_at_{};       // With Stage::kNone: when the last suspicion ended.
  Instant silent_until_{};  // Its last silence had ended by then.
};

}  // namespace shoal::sidecar
