// Decides whether HAProxy uses a task's new worker. The standard is what the old worker had: wherever that one served
// or stood by, the new one must do so too before the next task is renewed.
#pragma once

#include <cstdint>
#include <span>
#include <string>

#include "cli/wait_verdict.h"

namespace shoal::cli {

struct RenewedRotation {
  /// The values go from best to worst.
  enum class Kind : std::uint8_t {
    kSettled,  // Waiting would change nothing.
    kAbsent,   // Some HAProxy does not use the new worker, and did not use the old one either.
    kLost,     // Some HAProxy used the old worker, and does not use the new one.
  };
  Kind kind = Kind::kSettled;
  std::string note{};  // This says why the task gets no requests. It is empty if the task serves everywhere.
};

[[nodiscard]] bool has_answering_sidecar(const ClusterLook& look);

/// `ports` are those of the new worker.
[[nodiscard]] RenewedRotation judge_renewed(const std::string& task, std::span<const std::uint32_t> ports,
                                            const ClusterLook& before, const ClusterLook& now);

}  // namespace shoal::cli
