// HaproxyInstance manages one HAProxy. It owns the connection to the runtime socket and a copy of HAProxy's server
// table, and runs the loop that brings the servers into the desired state:
//
//   replies -> TableReader -> server table -> Rotation (decisions) -> next_step -> Batch -> commands
#pragma once

#include <cstdint>
#include <string_view>

#include "haproxy/runtime/runtime_session.h"
#include "sidecar/rotation/adoption.h"
#include "sidecar/rotation/rotation.h"
#include "sidecar/runtime/backend_meter.h"
#include "sidecar/runtime/batch.h"
#include "sidecar/runtime/drain_poller.h"
#include "sidecar/runtime/health_checks.h"
#include "sidecar/runtime/instance_status.h"
#include "sidecar/runtime/long_holds.h"
#include "sidecar/runtime/old_processes.h"
#include "sidecar/runtime/pause_holds.h"
#include "sidecar/runtime/process_variables.h"
#include "sidecar/runtime/queue_drains.h"
#include "sidecar/runtime/request_counter.h"
#include "sidecar/runtime/ring_positions.h"
#include "sidecar/runtime/saved_states.h"
#include "sidecar/runtime/session_shutdowns.h"
#include "sidecar/runtime/shared.h"
#include "sidecar/runtime/slot_allocator.h"
#include "sidecar/runtime/step_replies.h"
#include "sidecar/runtime/table_reader.h"
#include "sidecar/table/backend_catalog.h"
#include "sidecar/table/crashes.h"
#include "sidecar/table/outbox.h"
#include "sidecar/table/plan_schedule.h"
#include "sidecar/table/server_table.h"

namespace shoal::sidecar {

class HaproxyInstance final {
 public:
  /// `shared` must outlive this object.
  HaproxyInstance(Shared& shared, std::size_t number, Rng rng, Instant now);
  HaproxyInstance(const HaproxyInstance&) = delete;  // The members hold references to each other.
  HaproxyInstance& operator=(const HaproxyInstance&) = delete;

  /// Passes a socket event to the session by calling `input(haproxy::RuntimeSession&, haproxy::SessionOutbox&)`, then
  /// handles the session's resulting events.
  template <typename Input>
  void tell_session(Instant now, Outbox& out, Input&& input) {
    input(session_, out.session(number_));
    handle_session_events(now, out);
  }

  /// Call this when the record of a task (an instance of the user's server) has changed. `left_a_server` is true if the
  /// change leaves the task's previous server without a task.
  void on_task_changed(Instant now, const TaskRecord& task, bool wants_server, bool left_a_server);
  /// Schedules a new decision about every server.
  void plan_all() { schedule_.plan_all(); }
  /// Makes the next batch of commands query the servers' request counts.
  void count_requests() { requests_.set_wanted(session_.is_up()); }
  /// Schedules a read of the server table, and a retry of the commands that HAProxy has refused.
  void recheck(Instant now);
  /// Schedules the next read of the whole server table for at most `gap` after the previous read.
  void read_table_within(Duration gap) {
    if (has_read() && session_.can_begin()) next_read_at_ = earlier(next_read_at_, read_at_ + gap);
  }
  /// Schedules an abort of the requests in flight at the task's server, so that HAProxy retries them elsewhere. This is
  /// for hosts that have stopped responding. Returns false if that is not possible with this HAProxy.
  bool shut_down_sessions(const TaskRecord& task) {
    return !options_.dry_run && session_.level() == haproxy::Level::kAdmin && shutdowns_.request(task, session_);
  }
  /// Ends the websockets and requests of a server whose token is revoked, as soon as it is out of rotation.
  void cut_off(std::uint32_t row) {
    if (!options_.dry_run) shutdowns_.cut_off(row);
  }
  /// Sends the next batch of commands, if one is due. Call this after every input event.
  void advance(Instant now, Outbox& out);
  [[nodiscard]] Instant next_deadline() const;

  [[nodiscard]] BackendOptions& backend_options() { return backends_.options(); }
  void on_new_cookie_secret() {
    backends_.repeat_cookie_tests();
    next_read_at_ = {};
  }
  [[nodiscard]] BackendMeter& meter() { return meter_; }
  [[nodiscard]] const BackendMeter& meter() const { return meter_; }
  [[nodiscard]] Rotation& rotation() { return rotation_; }
  [[nodiscard]] const ShareProgress& shares() const { return rotation_.shares(); }
  [[nodiscard]] std::span<const Stranger> strangers() const { return adoption_.strangers(); }
  [[nodiscard]] const TableReader& reader() const { return reader_; }
  [[nodiscard]] const InstanceStatus& status() const { return status_; }
  [[nodiscard]] const haproxy::RuntimeSession& session() const { return session_; }
  [[nodiscard]] const ServerTable& table() const { return table_; }
  [[nodiscard]] const HealthChecks& checks() const { return checks_; }
  [[nodiscard]] const RequestCounter& requests() const { return requests_; }
  [[nodiscard]] const OldProcesses& old_processes() const { return old_; }
  [[nodiscard]] const Ejector& ejector() const { return rotation_.ejector(); }
  [[nodiscard]] const BackendCatalog& backends() const { return backends_; }
  [[nodiscard]] const ProxyCounts& counts() const { return counts_; }
  /// Returns true if HAProxy lets requests wait while this backend is empty.
  [[nodiscard]] bool holds_requests(std::string_view backend) const {
    return variables_.exist() && backends_.options().config(backend).hold > Duration{};
  }
  [[nodiscard]] bool has_slots(std::string_view backend) const {
    return slots_.slots().pool(table_.backend_number(backend)).slots > 0;
  }
  [[nodiscard]] bool has_read() const { return status_.has_read(); }
  /// Returns when the whole server table was last read, or kNever.
  [[nodiscard]] Instant compared_at() const { return read_at_; }
  [[nodiscard]] const Server* find(const TaskRecord& task) const { return status_.find(task); }

 private:
  [[nodiscard]] Reporter reporter(Outbox& out) { return {number_, shared_.registry, shared_.changes, out}; }

  // These methods handle events and replies from HAProxy.
  void handle_session_events(Instant now, Outbox& out);
  void on_up(Instant now, const haproxy::SessionEvent& event, Reporter& report);
  void on_replaced(Instant now, Reporter& report);
  void on_reply(Instant now, const haproxy::SessionEvent& event, Reporter& report);
  void on_table(Instant now, std::string_view reply, Reporter& report);
  void on_stat_row(Instant now, const haproxy::SessionEvent& event, Reporter& report);

  // These methods plan and send commands to HAProxy.
  [[nodiscard]] Instant batch_not_before() const;
  void decide_unseen(Instant now, Reporter& report);
  void send_batch(Instant now, Outbox& out, Reporter& report);
  void query_details(Instant now);
  [[nodiscard]] bool plan_steps(Instant now, Reporter& report);
  [[nodiscard]] ProcessVariables::Pass summarize_pass() const;
  [[nodiscard]] bool plan_server(Instant now, std::uint32_t row, Reporter& report);
  [[nodiscard]] PlannedStep choose_step(Instant now, std::uint32_t row, Reporter& report);
  [[nodiscard]] bool must_wait_after_crash(Instant now, Server& server, Reporter& report);
  [[nodiscard]] bool would_crash_on_add(const Server& server) const;
  [[nodiscard]] bool may_add(Instant now, Server& server, Reporter& report);
  [[nodiscard]] bool uses_slots(const Server& server) const;
  [[nodiscard]] bool assign_slot(Instant now, std::uint32_t row, Reporter& report);
  void add_step(Instant now, const PlannedStep& planned);
  [[nodiscard]] StepCommands commands_for(const PlannedStep& planned) const;

  const std::uint8_t number_;
  Shared& shared_;
  const Options& options_;
  const Registry& registry_;
  const RetryPolicy retry_policy_;

  haproxy::RuntimeSession session_;
  ServerTable table_;
  PlanSchedule schedule_;
  Crashes crashes_;
  DrainPoller drains_;
  SlotAllocator slots_;
  BackendCatalog backends_;
  Rotation rotation_;
  OldProcesses old_;
  SavedStates saved_;
  Adoption adoption_;
  HealthChecks checks_;
  SessionShutdowns shutdowns_{table_, slots_.slots(), registry_};
  RequestCounter requests_;
  BackendMeter meter_;
  RingPositions positions_;
  TableReader reader_;
  QueueDrains queues_{shared_.goal_inputs(), table_, backends_, reader_, schedule_};
  InstanceStatus status_{shared_, number_, session_, table_, backends_, slots_, adoption_, old_, queues_};
  ProcessVariables variables_{session_};
  LongHolds long_holds_{shared_, variables_};
  PauseHolds pause_holds_{rotation_.pauses(), table_, backends_, variables_, session_};
  Batch batch_;
  ProxyCounts counts_;
  StepReplies replies_;

  Instant read_at_ = kNever;
  Instant sent_at_{};  // This is when the last batch was sent.
  Instant next_read_at_;
  Instant next_batch_at_;
  Instant next_unseen_pass_at_{};
  // These fields keep the same warning from being logged twice.
  bool has_reported_level_ = false;
  std::string_view reported_fault_;
};

}  // namespace shoal::sidecar
