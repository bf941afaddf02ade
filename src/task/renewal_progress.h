// RenewalProgress reports the state of a renewal, in which `shoal task` replaces its worker (the user's server) with a
// new process, to the client that requested the renewal.
#pragma once

#include <cstdint>

namespace shoal::task {

/// Describes how the new worker takes over from the old worker.
enum class RenewalWay : std::uint8_t {
  kSameSocket,  // For a while, both workers accept on the same inherited listening socket.
  kNewPort,     // The new worker listens on a different port, and every HAProxy switches to that port.
  kStopFirst,   // The old worker ends before the new one starts.
};

enum class RenewalStage : std::uint8_t {
  kQueued,       // An earlier start or renewal is in progress, or a replaced worker is still finishing its requests.
  kStoppingOld,  // This stage occurs only with RenewalWay::kStopFirst.
  kStarting,     // The new worker is not ready yet, or must still show that it stays up and healthy.
  kSwitching,    // The new worker is ready, and requests are being moved to it.
  kProbation,    // The new worker gets requests, and must show that it can serve them.
  kDone,         // The new worker gets all new requests. The old worker may still be finishing earlier requests.
  kFailed,
};

enum class RenewalFault : std::uint8_t {
  kNone,
  kExited,     // The new worker exited. RenewalProgress::number is the exit code.
  kSignalled,  // A signal killed the new worker. RenewalProgress::number is the signal.
  // The new worker could not be started. RenewalProgress::number is 127 if the program was not found, 69 if the system
  // lacked resources, and 126 otherwise.
  kNotExecutable,
  kNotReady,       // The new worker did not become ready within worker.ready_timeout.
  kUnhealthy,      // The new worker accepts connections, but has not passed worker.health.
  kNotInRotation,  // Some HAProxy has not moved to the new worker's port in time.
  kTaskStops,
  kFailsRequests,  // The new worker has failed its route's page, or requests during its probation.
  kInDoubt,        // The probation has ended with evidence against the new worker that decides nothing.
  kUndone,         // A command has told the task to go back to the old worker.
};

struct RenewalProgress {
  RenewalStage stage = RenewalStage::kQueued;
  RenewalFault fault = RenewalFault::kNone;
  std::int32_t number = 0;
  // This is the new worker's sequence number within the task, even if that worker has not started yet.
  std::uint32_t generation = 0;
  bool old_serves = false;        // True if the old worker is still serving after a failed renewal.
  bool has_passed_trial = false;  // True if the new worker had started well, and failed only later.

  [[nodiscard]] bool is_over() const { return stage >= RenewalStage::kDone; }
};

}  // namespace shoal::task
