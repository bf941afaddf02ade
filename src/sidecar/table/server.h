// One row of the server table. Each group of fields has one writer: the class itself, or the one that it befriends.
#pragma once

#include <array>
#include <cstdint>
#include <string_view>
#include <utility>

#include "base/containers.h"
#include "base/time.h"
#include "haproxy/backup_name.h"
#include "haproxy/runtime/runtime_session.h"
#include "sidecar/policy/decide.h"
#include "sidecar/policy/outliers.h"
#include "sidecar/policy/reconciler.h"
#include "sidecar/policy/warm_up_level.h"
#include "sidecar/table/server_retry.h"

namespace shoal::sidecar {

/// Which task claims the server. The record may have moved on since: ask `task_of` (server_task.h).
class TaskLink {
 public:
  void claim(std::uint32_t record);
  /// No task claims it.
  void release(Instant now);
  /// Its record does not claim it any more. `is_superseded`: that task has another server now.
  void abandon(Instant now, bool is_superseded);
  /// This record has moved from the server to another port (former_servers.h).
  void leave_behind(Instant now, std::uint32_t record) {
    record_ = record;
    abandon(now, true);
  }
  /// True the first time for each moment at which its task became ready: for the time-to-rotation metric.
  bool count_once(Instant ready_since) {
    return std::exchange(counted_ready_since_, ready_since) != ready_since && ready_since != kNever;
  }

  [[nodiscard]] std::uint32_t record() const { return record_; }
  [[nodiscard]] bool has_record() const { return record_ != NameIndex::kNone; }
  [[nodiscard]] bool is_superseded() const { return is_superseded_; }
  [[nodiscard]] Instant unclaimed_since() const { return unclaimed_since_; }

 private:
  std::uint32_t record_ = NameIndex::kNone;
  bool is_superseded_ = false;
  Instant unclaimed_since_ = kNever;
  Instant counted_ready_since_ = kNever;
};

/// The `server-template` slot that stands for the server, if any.
class SlotBinding {
 public:
  [[nodiscard]] bool exists() const { return index_ != NameIndex::kNone; }
  [[nodiscard]] std::uint32_t index() const { return index_; }    // In the SlotTable.
  [[nodiscard]] std::uint32_t number() const { return number_; }  // In its name.

 private:
  friend class SlotAllocator;
  std::uint32_t index_ = NameIndex::kNone;
  std::uint32_t number_ = 0;
  bool may_inherit_mark_ = false;  // The slot has not been seen without an operator's mark since the server got it.
};

class DrainState {
 public:
  /// Queued requests and sessions at the last poll.
  [[nodiscard]] std::uint64_t in_flight() const { return in_flight_; }

 private:
  friend class DrainPoller;
  std::uint64_t in_flight_ = 0;
  Instant out_since_ = kNever;  // Out of rotation, and not yet seen without requests.
};

/// The last decision about the server, and what has to be remembered for the next.
class RotationState {
 public:
  [[nodiscard]] const Decision& decision() const { return decision_; }
  /// The floor holds it, and this has been logged.
  [[nodiscard]] bool is_held() const { return is_held_; }
  /// As decided, but it lasts until HAProxy shows the server with a weight again.
  [[nodiscard]] Standby standby() const { return standby_; }
  /// Where it last was, for when neither HAProxy nor a task has it.
  [[nodiscard]] const Endpoint& address() const { return address_; }
  /// Its maintenance by hand is really a drain by hand: see Mark::kClosedDrain.
  [[nodiscard]] bool has_closed_drain() const { return has_closed_drain_; }
  [[nodiscard]] bool was_open() const { return was_open_; }
  /// It is lost, and a new server has joined its backend since.
  [[nodiscard]] bool is_replaced() const { return is_replaced_; }

 private:
  friend class Rotation;
  friend class Server;
  Decision decision_;
  Endpoint address_;
  Instant expected_since_ = kNever;  // Backups have waited for it since then.
  Standby standby_ = Standby::kNo;
  bool is_held_ = false;
  bool has_closed_drain_ = false;
  bool is_replaced_ = false;
  bool was_open_ = false;
};

/// Requests that HAProxy processes from before a reload may still have for the server.
class OldRequests {
 public:
  [[nodiscard]] bool may_exist() const;
  /// In a process that cannot be asked any more.
  [[nodiscard]] bool is_abandoned() const { return in_abandoned_process_; }
  /// In all old processes that have been polled.
  [[nodiscard]] std::uint32_t in_flight() const;
  /// The server's address in the previous process.
  [[nodiscard]] const Endpoint& address() const { return address_; }

 private:
  friend class OldProcesses;
  enum class State : std::uint8_t {
    kNone,      // That process never had the server, or has ended.
    kUnpolled,  // It is in rotation, or waits for its turn.
    kPolled,
    kIdle,  // No request was left. A client's kept connection may bring another, so this holds only for `goal_`.
  };
  static constexpr std::uint32_t kNoSlot = 0xffffffff;
  struct InProcess {
    std::uint32_t id = 0;
    std::uint32_t backend_id = 0;
    std::uint32_t slot_number = kNoSlot;
    std::uint16_t in_flight = 0;  // Saturates.
    State state = State::kNone;
    bool was_idle = false;  // The last count was 0, and the server's goal has not changed since.

    [[nodiscard]] bool may_have_requests() const { return state == State::kUnpolled || state == State::kPolled; }
  };
  std::array<InProcess, haproxy::kOldMax> processes_;
  bool in_abandoned_process_ = false;  // One that is not polled any more.
  Goal goal_ = Goal::kNone;            // The server's at the last poll.
  Endpoint address_;
};

/// HAProxy's own health check of the server.
class CheckState {
 public:
  /// Why it fails, while it keeps the server out.
  [[nodiscard]] std::string_view result() const { return result_; }
  /// Added with `init-state down`: after each maintenance one good check brings it up, not `rise` of them.
  [[nodiscard]] bool has_init_state() const { return has_init_state_; }
  /// It is down because shoal has said so, until its check passes.
  [[nodiscard]] bool is_awaited() const { return is_awaited_; }
  [[nodiscard]] bool is_withheld() const { return is_withheld_; }

 private:
  friend class HealthChecks;
  bool is_withheld_ = false;  // It has a check that HAProxy was not told to start (crashes.h).
  bool has_init_state_ = false;
  bool is_awaited_ = false;
  FixedString<79> result_;
};

/// The server as the previous HAProxy process had it, until the present one has it so too.
class SavedState {
 public:
  [[nodiscard]] bool exists() const { return observed_.present; }
  [[nodiscard]] const Observed& observed() const { return observed_; }

 private:
  friend class SavedStates;
  static constexpr std::uint8_t kNoProcess = 0xff;
  Observed observed_;
  Instant valid_at_{};                     // That process was last known to serve then.
  bool is_from_reload_ = false;            // It has served until the present one took over.
  bool is_inherited_ = false;              // The state is that of the server at its task's previous port.
  bool is_added_ = false;                  // To the present one, which did not have it.
  std::uint8_t old_process_ = kNoProcess;  // The old process whose last table is still to come.
  std::uint32_t mark_ = 0;                 // An operator's admin bits, as known without that table.
};

/// Where the server is in its `slowstart`.
class RampState {
  friend class SlowStart;
  Instant up_since_ = kNever;  // kNever = it is not up.
  bool is_warm_ = false;       // It was up, and not ramping, when it was first seen.
  bool is_shoals_ = false;     // It was added without `slowstart`, so shoal raises its weight.
  // Of one that an earlier sidecar may have added without `slowstart`.
  Instant down_at_ = kNever;                 // It was last known not to be up then.
  Duration longest_ramp_ = Duration::max();  // HAProxy's own ramp takes no longer than this.
};

/// What this HAProxy has shown of who listens at the server's endpoint.
class GapState {
 public:
  [[nodiscard]] const LocalEvidence& evidence() const { return evidence_; }
  /// shoal has stopped its check, or has sent the command.
  [[nodiscard]] bool is_check_stopped() const { return is_check_stopped_; }

 private:
  friend class CheckGaps;
  LocalEvidence evidence_;
  bool was_inherited_ = false;  // HAProxy had it before this sidecar started, and not just from a file.
  bool is_check_stopped_ = false;
  // As of the last table.
  Instant up_seen_at_ = kNever;  // kNever = it was not up.
  std::uint32_t up_for_sec_ = 0;
  bool is_unreachable_ = false;
  bool was_seen_ = false;
  bool is_history_known_ = false;
  bool was_revived_ = false;  // By HAProxy's check, before this sidecar ran. Until that is judged.
};

enum class Foreign : std::uint8_t {
  kNo,
  kStands,  // Nothing replaces it yet: as it is.
  kGoes,    // Out, then deleted.
  kOut,     // HAProxy cannot delete it: kept in maintenance.
};

class AdoptionState {
 public:
  /// It does not have shoal's prefix.
  [[nodiscard]] bool is_foreign() const { return stage_ != Foreign::kNo; }
  [[nodiscard]] Foreign stage() const { return stage_; }

 private:
  friend class Adoption;
  Foreign stage_ = Foreign::kNo;
};

/// How far the server has followed the last change of rules.
class ShareState {
  friend class ShareProgress;
  bool is_settled_ = true;           // HAProxy has shown what the last change of rules asks for.
  bool has_older_requests_ = false;  // Its next counters include requests from before that change.
  bool was_ejected_ = false;
};

/// Half of what is known of a server, and needed for only as many as are counted. See ServerTable::stats_of.
struct RequestStats {
  ServerTraffic traffic;
  OutlierDetector outlier;

  /// Nothing that it has done so far is held against it.
  void start_afresh() {
    outlier = {};
    traffic.forget_unanswered();
  }
};

inline constexpr RequestStats kNoRequestStats{};

class Server {
 public:
  bool used = false;
  haproxy::BackendName backend;
  haproxy::ServerName name;          // The task's server name, also when a slot stands for it.
  std::uint32_t backend_number = 0;  // See ServerTable::backend_number.

  TaskLink task;
  SlotBinding slot;
  AdoptionState adoption;
  ServerRetry retry;
  RotationState rotation;
  ProbeHistory probe;  // Written by SuspectProbes.
  MaintenanceProbe maintenance_probe;
  GapState gaps;
  DrainState drain;
  OldRequests old;
  CheckState check;
  SavedState saved;
  RampState ramp;
  WarmUpState warm_up;
  RequestStats* stats = nullptr;  // The table's. Set once its counters have been read, if not before.
  EjectionState ejection;
  ShareState share;
  std::uint64_t dry_run_hash = 0;  // Of the commands that a dry run logged last; 0 = none.
  bool speaks_http2 = false;       // As its task has said.

  // What HAProxy shows.
  void observe(Instant now, const haproxy::ServerRow& row);
  /// The row of a slot that it has just been bound to.
  void observe_slot(Instant now, const haproxy::ServerRow& row);
  void observe_absence() { observed_ = Observed{}; }
  void observe_drained() { observed_.drained = true; }
  void count_delete_refusal() { ++observed_.delete_refusals; }
  /// What was seen of `other` holds for this one: they are the same slot.
  void inherit_observation(const Server& other);
  void observe_line(std::uint32_t line) { observed_.line = line; }
  void set_id(std::uint32_t id) { id_ = id; }
  /// Whether the table that is being read has it.
  void set_listed(bool is_listed) { is_listed_ = is_listed; }

  [[nodiscard]] const Decision& decision() const { return rotation.decision(); }
  [[nodiscard]] const ServerTraffic& traffic() const { return (stats != nullptr ? *stats : kNoRequestStats).traffic; }
  [[nodiscard]] const OutlierDetector& outlier() const { return (stats != nullptr ? *stats : kNoRequestStats).outlier; }
  [[nodiscard]] const Observed& observed() const { return observed_; }
  /// The same, but what the previous process showed while that is being restored.
  [[nodiscard]] const Observed& last_known() const { return saved.exists() ? saved.observed() : observed_; }
  /// HAProxy shows it, or a slot is reserved for it.
  [[nodiscard]] bool is_in_haproxy() const { return observed_.present || slot.exists(); }
  [[nodiscard]] bool is_backup() const { return haproxy::is_backup_name(name.view()); }
  /// It is in rotation, and not as a backup that others precede.
  [[nodiscard]] bool gets_requests() const { return observed_.in_rotation() && !decision().is_idle_backup; }
  /// It has no weight only because its share is 0%, or because it is not its turn (backups.h).
  [[nodiscard]] bool is_on_standby() const;
  /// HAProxy's check keeps it from rotation, or from standby.
  [[nodiscard]] bool fails_check() const {
    return observed_.fails_check() || (rotation.standby() == Standby::kWithoutWeight && observed_.is_down());
  }
  /// It was down, and no check has passed since: a new process takes servers as up until it has checked them.
  [[nodiscard]] bool has_failed_check() const { return has_failed_check_; }
  [[nodiscard]] bool is_listed() const { return is_listed_; }
  /// HAProxy's id of it; 0 = not known.
  [[nodiscard]] std::uint32_t id() const { return id_; }
  /// The id that shoal gives it: see haproxy::ServerId. 0 until it is added.
  [[nodiscard]] std::uint32_t preferred_id() const { return retry.id().value(); }
  // When it was last seen, in this or an earlier process.
  [[nodiscard]] bool was_in_rotation() const { return was_in_rotation_; }
  [[nodiscard]] bool was_enabled() const { return was_enabled_; }

 private:
  void copy_row(const haproxy::ServerRow& row);

  Observed observed_;
  std::uint32_t id_ = 0;
  bool is_listed_ = false;
  bool was_in_rotation_ = false;
  bool was_enabled_ = false;
  bool has_failed_check_ = false;
};

/// What HAProxy calls the server: its own name, or its slot's.
[[nodiscard]] haproxy::ServerName name_in_haproxy(const Server& server, std::string_view prefix);

}  // namespace shoal::sidecar
