// How far a renewal has come, for whoever has asked for it.
#pragma once

#include <cstdint>

namespace shoal::task {

/// How the new worker takes the old one's place.
enum class RenewalWay : std::uint8_t {
  kSameSocket,  // Both accept on one passed socket for a while.
  kNewPort,     // The new worker has a port of its own, to which every HAProxy moves.
  kStopFirst,   // The old worker ends before the new one starts.
};

enum class RenewalStage : std::uint8_t {
  kQueued,       // An earlier start or renewal is not over, or its old worker is still finishing requests.
  kStoppingOld,  // Only with RenewalWay::kStopFirst.
  kStarting,     // The new worker is not ready, or is still on trial.
  kSwitching,    // The new worker is ready, and requests are being moved to it.
  kDone,         // The new worker gets all new requests. The old one may still be finishing its own.
  kFailed,
};

enum class RenewalFault : std::uint8_t {
  kNone,
  kExited,         // `number` is the exit code.
  kSignalled,      // `number` is the signal.
  kNotExecutable,  // `number` is 126, or 127 if the program was not found, or 69 if the system lacks resources.
  kNotReady,       // worker.ready_timeout has passed.
  kUnhealthy,      // The new worker accepts connections, but has not passed worker.health.
  kNotInRotation,  // Some HAProxy has not moved to the new worker's port in time.
  kTaskStops,
};

struct RenewalProgress {
  RenewalStage stage = RenewalStage::kQueued;
  RenewalFault fault = RenewalFault::kNone;
  std::int32_t number = 0;
  std::uint32_t generation = 0;  // The new worker has this generation, or will have it.
  bool old_serves = false;       // With kFailed: the worker from before the renewal still serves.

  [[nodiscard]] bool is_over() const { return stage >= RenewalStage::kDone; }
};

}  // namespace shoal::task
