// Gives the slots of `server-template` (slots.h) to servers, and takes them back.
//
// A server has a slot from the moment its address is to be written. From then on the slot's row in HAProxy is the
// server's, and everything else goes as for a dynamic server.
#pragma once

#include <cstdint>
#include <string_view>

#include "base/time.h"
#include "haproxy/versions.h"
#include "sidecar/runtime/drain_poller.h"
#include "sidecar/table/plan_schedule.h"
#include "sidecar/table/reporter.h"
#include "sidecar/table/server_table.h"
#include "sidecar/table/slots.h"

namespace shoal::sidecar {

class SlotAllocator {
 public:
  SlotAllocator(const GoalInputs& inputs, ServerTable& table, DrainPoller& drains, PlanSchedule& schedule)
      : options_(inputs.options), registry_(inputs.registry), table_(table), drains_(drains), schedule_(schedule) {}

  [[nodiscard]] const SlotTable& slots() const { return slots_; }
  [[nodiscard]] bool uses_slots(std::uint32_t backend_number, const haproxy::Traits& traits) const;
  /// False if it is certain that the backend has neither slots nor dynamic servers to offer.
  [[nodiscard]] bool may_take_servers(std::string_view backend) const;
  /// Before states are saved: a free slot with an operator's mark gets a server, since its task may yet be heard of.
  void bind_marked_slots(Instant now);
  /// Another process answers, whose slots are all unknown. A server with a saved state keeps its slot.
  void reset();

  // Reading HAProxy's table: begin, each row, end, and then `match` for each slot.
  void begin_table();
  /// False if the row is no slot's.
  [[nodiscard]] bool on_row(const haproxy::BackendName& backend, const haproxy::ServerRow& row);
  void end_table(Reporter& report);
  struct Match {
    std::uint32_t row = ServerTable::kNone;  // The server that the slot's row describes.
    bool is_address_pending = false;         // HAProxy has accepted a new address, and does not show it yet.
  };
  [[nodiscard]] Match match(Instant now, std::uint32_t slot);

  /// A slot at the task's endpoint that no current task has: unclaimed, marked by an operator, not known to be drained,
  /// or left by an earlier start or a displaced task. SlotTable::kNone if there is none.
  [[nodiscard]] std::uint32_t find_orphan(std::uint32_t record) const;
  void adopt(Instant now, std::uint32_t slot, std::uint32_t row);
  /// An operator's mark that the slot had before the task got it holds for that address alone, and the task has left
  /// it. The mark may have been meant for an earlier start, since the next one can announce itself before gossip says
  /// that the member has moved.
  [[nodiscard]] bool has_left_inherited_mark(const Server& server) const;

  /// A task that moved before this sidecar heard of it is not matched to the slot that it had then. So any unclaimed
  /// slot of its backend with its port may have requests for it. `is_running`: HAProxy's present process is.
  [[nodiscard]] bool may_be_in_unclaimed_slot(const TaskRecord& task, bool is_running) const;
  /// Returns true if an open slot on the task's host has no task. After a restart of the sidecar, nothing else shows
  /// that a slot is at a port which the task has left.
  [[nodiscard]] bool has_unclaimed_slot_on_host(const TaskRecord& task) const;

  enum class Assignment : std::uint8_t { kAssigned, kLater, kNoSlot };
  /// For a server whose address is about to be written.
  [[nodiscard]] Assignment assign(Instant now, std::uint32_t row);
  /// Why `assign` found none, with the fix.
  [[nodiscard]] FixedString<255> why_no_slot(const Server& server) const;
  void release(Instant now, Server& server);

  // HAProxy's replies to batch number `batch`. True = handled: the step is tried again at once, in another way.
  /// A backend that has refused servers can be replaced at run time by one that takes them.
  void on_added(const Server& server, Reporter& report);
  void on_address_accepted(Instant now, const Server& server);
  [[nodiscard]] bool on_static_balance(Server& server, std::uint64_t batch, const haproxy::Traits& traits,
                                       std::string_view reply, Reporter& report);
  [[nodiscard]] bool on_fixed_weights(Server& server, std::uint64_t batch);
  /// A static algorithm allows only 0 and the configured weight.
  [[nodiscard]] std::uint16_t allowed_weight(const Server& server, std::uint16_t weight) const;

 private:
  [[nodiscard]] std::uint32_t find_row_by_address(Instant now, const Slot& slot);
  [[nodiscard]] bool lacks_saved_address(const Slot& slot) const;
  void bind(std::uint32_t slot, std::uint32_t row);

  const Options& options_;
  const Registry& registry_;
  ServerTable& table_;
  DrainPoller& drains_;
  PlanSchedule& schedule_;
  SlotTable slots_{ServerTable::kBackendsMax};
  bool has_read_ = false;
  bool knows_all_used_ = false;  // It has seen an earlier process, so each slot that is rightly in use has a server.
};

}  // namespace shoal::sidecar
