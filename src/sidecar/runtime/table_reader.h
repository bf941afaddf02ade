// TableReader updates the sidecar's ServerTable from HAProxy's replies, and reports each server's state changes. A
// change counts as applied only once this class has read it back from HAProxy.
#pragma once

#include <cstdint>
#include <string_view>

#include "base/time.h"
#include "haproxy/runtime/runtime_codec.h"
#include "sidecar/rotation/adoption.h"
#include "sidecar/rotation/rotation.h"
#include "sidecar/runtime/drain_poller.h"
#include "sidecar/runtime/old_processes.h"
#include "sidecar/runtime/slot_allocator.h"
#include "sidecar/table/backend_catalog.h"
#include "sidecar/table/reporter.h"
#include "sidecar/table/server_table.h"
#include "sidecar/table/server_task.h"

namespace shoal::sidecar {

class TableReader {
 public:
  TableReader(const GoalInputs& inputs, ServerTable& table, const BackendCatalog& backends, SlotAllocator& slots,
              Adoption& adoption, DrainPoller& drains, const Rotation& rotation, const OldProcesses& old)
      : inputs_(inputs),
        table_(table),
        backends_(backends),
        slots_(slots),
        adoption_(adoption),
        drains_(drains),
        rotation_(rotation),
        old_(old) {}

  enum class Result : std::uint8_t {
    kMalformed,  // The reply could not be parsed, and was ignored.
    kRead,
    kAddressPending,  // The reply was read, but a `server-template` slot does not show its new address yet.
  };
  /// Handles the reply to `show servers state`.
  [[nodiscard]] Result read_table(Instant now, std::string_view reply, Reporter& report);
  /// Handles the reply to `show stat` for one server. Returns false if the reply is malformed.
  [[nodiscard]] bool read_row(Instant now, std::uint32_t row, std::string_view reply, Reporter& report);
  /// Records that HAProxy does not have the server, or that its slot is being freed. Erases the server's row unless it
  /// is still needed.
  void on_absent(Instant now, std::uint32_t row, Reporter& report);
  /// Returns the number of "foreign" servers (not managed by shoal) that were in rotation in the backend at the last
  /// read_table().
  [[nodiscard]] std::uint32_t foreign_servers(std::string_view backend) const {
    const std::uint32_t number = table_.backend_number(backend);
    return number == ServerTable::kBackendsMax ? 0 : foreign_[number];
  }
  /// Returns true if some backend has both a foreign server in rotation and a "hand-over" server, through which an old
  /// HAProxy process forwards requests to the new process after a reload.
  [[nodiscard]] bool has_foreign_beside_hand_over() const { return hand_overs_.has_foreign_beside; }

 private:
  /// Computes has_foreign_beside_hand_over(). It relies on HAProxy listing the servers grouped by backend.
  struct HandOverScan {
    void add(const haproxy::ServerRow& shown, bool is_enabled);

    std::string_view backend;  // This view points into the reply that is being read.
    bool has_enabled = false;
    bool has_hand_over = false;
    bool has_foreign_beside = false;
  };

  /// Returns the ServerTable row for a line of the reply. Returns kNone for slots, which are matched later, and for
  /// foreign servers that shoal leaves alone.
  [[nodiscard]] std::uint32_t find_or_add_row(const haproxy::ServerRow& shown, Reporter& report);
  void on_present(Instant now, std::uint32_t row, const haproxy::ServerRow& shown, Reporter& report);
  void on_transition(Instant now, Server& server, const Observed& before, Reporter& report);

  GoalInputs inputs_;
  ServerTable& table_;
  const BackendCatalog& backends_;
  SlotAllocator& slots_;
  Adoption& adoption_;
  DrainPoller& drains_;
  const Rotation& rotation_;
  const OldProcesses& old_;
  ZeroedArray<std::uint32_t> foreign_{ServerTable::kBackendsMax + 1};  // The index is the backend's number.
  bool has_foreign_ = false;
  HandOverScan hand_overs_;
};

}  // namespace shoal::sidecar
