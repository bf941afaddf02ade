// PauseHolds keeps requests waiting in HAProxy while a backend's chosen version is in a planned pause
// (rotation/planned_pauses.h). It extends the hold, as LongHolds does. It also watches the waiting requests, and ends
// the pause before there are more of them than packaging/hold.lua accepts.
#pragma once

#include <cstdint>
#include <string_view>

#include "base/containers.h"
#include "base/time.h"
#include "haproxy/runtime/runtime_session.h"
#include "sidecar/rotation/planned_pauses.h"
#include "sidecar/runtime/process_variables.h"

namespace shoal::sidecar {

class PauseHolds {
 public:
  /// This bit is set in the tag of each poll, because QueueDrains sends the same command.
  static constexpr std::uint32_t kTagBit = 1U << 31;

  PauseHolds(PlannedPauses& pauses, const ServerTable& table, const BackendCatalog& backends,
             ProcessVariables& variables, haproxy::RuntimeSession& session)
      : pauses_(pauses), table_(table), backends_(backends), variables_(variables), session_(session) {}

  /// Queues the commands that are due.
  void add_commands(Instant now);
  void on_reply(Instant now, std::uint32_t tag, std::string_view reply);
  [[nodiscard]] Instant next_deadline() const { return pauses_.waiting().empty() ? kNever : poll_at_; }

 private:
  struct Watch {
    Instant renew_at;
    Instant read_at;
    std::uint32_t servers;
    std::uint64_t own_errors;  // Counts the 5xx responses of the backend that none of its servers has sent.
    std::uint64_t at_servers;  // Counts the requests that the servers are still handling.
  };

  PlannedPauses& pauses_;
  const ServerTable& table_;
  const BackendCatalog& backends_;
  ProcessVariables& variables_;
  haproxy::RuntimeSession& session_;
  ZeroedArray<Watch> watches_{ServerTable::kBackendsMax + 1};  // The index is the backend's number.
  Instant poll_at_{};
};

}  // namespace shoal::sidecar
