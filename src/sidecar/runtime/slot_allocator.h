// SlotAllocator assigns slots to shoal's servers, and frees them again. A slot (slots.h) is a placeholder server from a
// `server-template` line, used where HAProxy cannot add servers at run time.
//
// A server owns its slot from just before its address is written to the slot. After that, whatever HAProxy reports
// about the slot applies to the server, which is managed like a dynamically added server.
//
// If shoal also writes haproxy.cfg, the next reload brings a `server` line under the server's own name. That line then
// replaces the slot.
//
// A "mark" is a drain or maintenance that an operator has set on HAProxy's socket.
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
  /// Returns false only if the backend is known to have no slots and to take no dynamic servers.
  [[nodiscard]] bool may_take_servers(std::string_view backend) const;
  /// Creates a ServerTable entry for each free slot that has a mark, so that the mark survives a reload in case the
  /// slot's task announces itself later. Call this before the servers' states are saved for the new HAProxy process.
  void bind_marked_slots(Instant now);
  /// Forgets all slots when a new HAProxy process appears. A server whose state was saved keeps its slot.
  void reset();

  // To read HAProxy's server table, call begin_table(), on_row() for each row, end_table(), and match() for each slot.
  void begin_table();
  /// Returns false if the row does not describe a slot.
  [[nodiscard]] bool on_row(const haproxy::BackendName& backend, const haproxy::ServerRow& row);
  /// Call this if the table lists the server under its own name. The server gives up its slot, if it has one.
  void on_own_line(Instant now, Server& server);
  void end_table(Reporter& report);
  struct Match {
    std::uint32_t row = ServerTable::kNone;  // This is the ServerTable row of the server that owns the slot.
    bool is_address_pending = false;         // True if HAProxy has accepted a new address, but does not show it yet.
  };
  [[nodiscard]] Match match(Instant now, std::uint32_t slot);

  /// Returns a slot that already has the task's address but belongs to no current task, or SlotTable::kNone. Such a
  /// slot may be enabled, have a mark or still be draining. It may also be left over from an earlier run of the task,
  /// or from a task that lost the address.
  [[nodiscard]] std::uint32_t find_orphan(std::uint32_t record) const;
  void adopt(Instant now, std::uint32_t slot, std::uint32_t row);
  /// Returns true if the slot already had its mark when the task got it, and the task has since changed its address.
  /// Such a mark must not follow the task, because it may have been meant for the task's previous run. A task that
  /// restarts at a new address can briefly get its old slot, until gossip reports the new address.
  [[nodiscard]] bool has_left_inherited_mark(const Server& server) const;

  /// Returns true if a slot without a task may still have requests for `task`. If the task changed its IP address
  /// before this sidecar knew it, its old slot cannot be identified, so any such slot with the same backend and port
  /// counts. `is_running` is true if the current HAProxy process is running.
  [[nodiscard]] bool may_be_in_unclaimed_slot(const TaskRecord& task, bool is_running) const;
  /// Returns true if an enabled slot has the task's IP address but no task. After a restart of the sidecar, this is the
  /// only sign that a slot still points to the task's previous port.
  [[nodiscard]] bool has_unclaimed_slot_on_host(const TaskRecord& task) const;

  /// Returns true if the server's worker speaks TLS, and its backend has a slot without `ssl`. Only haproxy.cfg can
  /// give a slot that option.
  [[nodiscard]] bool lack_tls_for(const Server& server) const;

  enum class Assignment : std::uint8_t { kAssigned, kLater, kNoSlot };
  /// Finds a slot for the server in `row`. Call this before its address is sent to HAProxy.
  [[nodiscard]] Assignment assign(Instant now, std::uint32_t row);
  /// Returns a message that says why assign() found no slot, and how to fix that.
  [[nodiscard]] FixedString<255> why_no_slot(const Server& server) const;
  void release(Instant now, Server& server);
  /// Returns true if the server must release its slot before haproxy.grace is over, because another task waits for one.
  [[nodiscard]] bool must_give_way(const Server& server) const;
  /// Returns true if the backend has a slot that is free, or whose server would give way to a waiting task.
  [[nodiscard]] bool has_spare_slot(std::uint32_t backend_number) const;

  // The next four methods handle HAProxy's replies. `batch` is the number of the batch of commands being answered. A
  // result of true means that the error is handled, and the change will be retried at once in a different way.
  /// Records that the backend accepts `add server`. This overrides an earlier refusal, because a backend can be deleted
  /// and recreated with other settings at run time.
  void on_added(const Server& server, Reporter& report);
  void on_address_accepted(Instant now, const Server& server);
  [[nodiscard]] bool on_static_balance(Server& server, std::uint64_t batch, const haproxy::Traits& traits,
                                       std::string_view reply, Reporter& report);
  [[nodiscard]] bool on_fixed_weights(Server& server, std::uint64_t batch);
  /// Returns the weight to send in place of `weight`. A static `balance` algorithm allows only 0 and the configured
  /// weight.
  [[nodiscard]] std::uint16_t allowed_weight(const Server& server, std::uint16_t weight) const;

 private:
  [[nodiscard]] std::uint32_t find_row_by_address(Instant now, const Slot& slot);
  [[nodiscard]] bool lacks_saved_address(const Slot& slot) const;
  [[nodiscard]] bool duplicates_own_line(const Slot& slot, std::uint32_t record) const;
  void bind(std::uint32_t slot, std::uint32_t row);

  const Options& options_;
  const Registry& registry_;
  ServerTable& table_;
  DrainPoller& drains_;
  PlanSchedule& schedule_;
  SlotTable slots_{ServerTable::kBackendsMax};
  bool has_read_ = false;
  // True if the sidecar also managed the previous HAProxy process, and so knows every slot that should be in use.
  bool knows_all_used_ = false;
};

}  // namespace shoal::sidecar
