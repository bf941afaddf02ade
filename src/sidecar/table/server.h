// Server holds what the sidecar knows about one server in one HAProxy. Its fields are grouped into small classes, each
// of which is modified only by its own methods or by its friend class. A sidecar runs beside HAProxy, and a task runs
// one of the user's servers.
//
// An "old process" is a HAProxy process that is still finishing its requests after a reload. "HAProxy's table" is the
// output of `show servers state`. A server's "goal" is the state that the sidecar wants the server to have.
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
#include "sidecar/policy/track_record.h"
#include "sidecar/policy/warm_up_level.h"
#include "sidecar/table/server_retry.h"

namespace shoal::sidecar {

/// Links a server to the record of the task that owns it. The link can be stale, so use `task_of` (server_task.h) to
/// get the current owner.
class TaskLink {
 public:
  void claim(std::uint32_t record);
  /// Removes the link, which leaves the server without an owner.
  void release(Instant now);
  /// Records that the linked task has stopped owning this server. `is_superseded` is true if the task has a different
  /// server instead.
  void abandon(Instant now, bool is_superseded);
  /// Records that the task of `record` has left this server for one on another port (see former_servers.h).
  void leave_behind(Instant now, std::uint32_t record) {
    record_ = record;
    abandon(now, true);
  }
  /// Returns true only on the first call with a given `ready_since` other than kNever, so that the time-to-rotation
  /// metric gets one sample each time the task becomes ready.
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

/// Identifies the server's slot, if it has one. A slot is a placeholder server that `server-template` has created.
class SlotBinding {
 public:
  [[nodiscard]] bool exists() const { return index_ != NameIndex::kNone; }
  [[nodiscard]] std::uint32_t index() const { return index_; }    // Returns the index in the SlotTable.
  [[nodiscard]] std::uint32_t number() const { return number_; }  // Returns the number in the slot's name.

 private:
  friend class SlotAllocator;
  std::uint32_t index_ = NameIndex::kNone;
  std::uint32_t number_ = 0;
  // True if the slot's drain or maintenance state may have been set by an operator for the slot's previous server. The
  // flag is cleared once the slot is seen without such a state.
  bool may_inherit_mark_ = false;
};

class DrainState {
 public:
  /// Returns the number of queued requests plus sessions at the last poll.
  [[nodiscard]] std::uint64_t in_flight() const { return in_flight_; }

 private:
  friend class DrainPoller;
  std::uint64_t in_flight_ = 0;
  // The server left rotation at this time. The value is reset to kNever once the server has drained.
  Instant out_since_ = kNever;
};

/// Holds the last decision on whether the server should be in rotation, and the history that the next decision needs.
class RotationState {
 public:
  [[nodiscard]] const Decision& decision() const { return decision_; }
  /// Returns true if this failing server is kept in rotation because its backend would otherwise have too few servers,
  /// and the sidecar has logged that.
  [[nodiscard]] bool is_held() const { return is_held_; }
  /// Returns whether and how the server is on standby (kept in reserve, without requests). When the sidecar decides to
  /// end the standby, `decision()` changes at once, but this value changes only when HAProxy reports a nonzero weight.
  [[nodiscard]] Standby standby() const { return standby_; }
  /// Returns the server's last known address, for use when neither HAProxy nor a task can supply an address.
  [[nodiscard]] const Endpoint& address() const { return address_; }
  /// Returns true if an operator set the server to drain, and shoal has temporarily put it into maintenance instead,
  /// which also keeps away clients with sticky sessions.
  [[nodiscard]] bool has_closed_drain() const { return has_closed_drain_; }
  [[nodiscard]] bool was_open() const { return was_open_; }
  /// Returns true if the sidecar has lost contact with the server's task, and counts a server that has since joined the
  /// backend as its replacement. Each new server replaces at most one lost server.
  [[nodiscard]] bool is_replaced() const { return is_replaced_; }

 private:
  friend class Rotation;
  friend class Server;
  Decision decision_;
  Endpoint address_;
  // This server has been about to enter rotation since this time, or the value is kNever. For a limited time, the
  // sidecar waits for such a server instead of sending requests to the backend's backup servers.
  Instant expected_since_ = kNever;
  Standby standby_ = Standby::kNo;
  bool is_held_ = false;
  bool has_closed_drain_ = false;
  bool is_replaced_ = false;
  bool was_open_ = false;
};

/// Tracks the requests that old HAProxy processes may still have in flight for the server.
class OldRequests {
 public:
  [[nodiscard]] bool may_exist() const;
  /// Returns true if requests may remain in an old process that the sidecar cannot poll any more.
  [[nodiscard]] bool is_abandoned() const { return in_abandoned_process_; }
  /// Returns the total number of requests in the old processes that are being polled.
  [[nodiscard]] std::uint32_t in_flight() const;
  /// Returns the server's address in the previous HAProxy process.
  [[nodiscard]] const Endpoint& address() const { return address_; }

 private:
  friend class OldProcesses;
  enum class State : std::uint8_t {
    kNone,      // The old process never had the server, or has exited.
    kUnpolled,  // Polling has not begun, because the server is in rotation or other servers are being polled first.
    kPolled,
    // The last poll found no requests, so polling has paused. It resumes when the server's goal changes, because a
    // client's keep-alive connection to the old process may have brought another request in the meantime.
    kIdle,
  };
  static constexpr std::uint32_t kNoSlot = 0xffffffff;
  struct InProcess {
    std::uint32_t id = 0;
    std::uint32_t backend_id = 0;
    std::uint32_t slot_number = kNoSlot;
    std::uint16_t in_flight = 0;  // The count saturates instead of overflowing.
    State state = State::kNone;
    bool was_idle = false;  // True if the last poll found no requests, and the server's goal has not changed since.

    [[nodiscard]] bool may_have_requests() const { return state == State::kUnpolled || state == State::kPolled; }
  };
  std::array<InProcess, haproxy::kOldMax> processes_;
  bool in_abandoned_process_ = false;
  Goal goal_ = Goal::kNone;  // This was the server's goal at the last poll.
  Endpoint address_;
};

/// Tracks HAProxy's own health check of the server.
class CheckState {
 public:
  /// Returns the reason why the check fails, as long as the failure keeps the server out of rotation.
  [[nodiscard]] std::string_view result() const { return result_; }
  /// Returns true if the server was added with `init-state down`. Whenever such a server leaves maintenance, a single
  /// successful check brings it up, regardless of `rise`.
  [[nodiscard]] bool has_init_state() const { return has_init_state_; }
  /// Returns true if shoal itself has marked the server down, and is waiting for the check to pass.
  [[nodiscard]] bool is_awaited() const { return is_awaited_; }
  [[nodiscard]] bool is_withheld() const { return is_withheld_; }

 private:
  friend class HealthChecks;
  // True if the server has a check that shoal has not enabled, to avoid a crash of HAProxy (see crashes.h).
  bool is_withheld_ = false;
  bool has_init_state_ = false;
  bool is_awaited_ = false;
  FixedString<79> result_;
};

/// Keeps the server's state from the previous HAProxy process until that state is restored in the current process.
class SavedState {
 public:
  [[nodiscard]] bool exists() const { return observed_.present; }
  [[nodiscard]] const Observed& observed() const { return observed_; }

 private:
  friend class SavedStates;
  static constexpr std::uint8_t kNoProcess = 0xff;
  Observed observed_;
  Instant valid_at_{};           // The previous process was last known to serve at this time.
  bool is_from_reload_ = false;  // True if the previous process served until the current one took over.
  bool is_inherited_ = false;    // True if the state was copied from the server at the task's previous port.
  bool is_added_ = false;        // True if shoal had to add the server to the current process.
  // Identifies the old process from which the sidecar must still read the server's final state.
  std::uint8_t old_process_ = kNoProcess;
  // Holds the admin state bits (drain or maintenance) that an operator had set, as last seen before the reload.
  std::uint32_t mark_ = 0;
};

/// Tracks the server's progress through the `slowstart` weight ramp.
class RampState {
  friend class SlowStart;
  Instant up_since_ = kNever;  // The server came up at this time. The value is kNever while it is not up.
  bool is_warm_ = false;       // True if the server was up and past its ramp when first seen.
  bool is_shoals_ = false;     // True if the server was added without `slowstart`, so shoal ramps its weight.
  // The next two fields detect a server that an earlier sidecar added without `slowstart`. For example, if a server was
  // down 2 s ago and is fully up already, HAProxy cannot have applied a 30 s ramp.
  Instant down_at_ = kNever;                 // The server was last known to be down at this time.
  Duration longest_ramp_ = Duration::max();  // This is an observed upper bound on the length of HAProxy's own ramp.
};

/// Tracks the outages of the server that this HAProxy has seen. During such a gap, another program may have taken over
/// the server's address and port.
class GapState {
 public:
  [[nodiscard]] const LocalEvidence& evidence() const { return evidence_; }
  /// Returns true if shoal has disabled the server's health check, or has sent the command to do so.
  [[nodiscard]] bool is_check_stopped() const { return is_check_stopped_; }

 private:
  friend class CheckGaps;
  LocalEvidence evidence_;
  // True if the server was already in HAProxy when this sidecar started, so an earlier sidecar has presumably watched
  // its address. The flag stays false if HAProxy booted together with this sidecar and loaded the server from a file
  // that shoal wrote, because that file may be old.
  bool was_inherited_ = false;
  bool is_check_stopped_ = false;
  // The following fields reflect the last read of HAProxy's table.
  Instant up_seen_at_ = kNever;  // The value is kNever if the server was not up.
  std::uint32_t up_for_sec_ = 0;
  bool is_unreachable_ = false;
  bool was_seen_ = false;
  bool is_history_known_ = false;
  // True if HAProxy's check marked the server down and up again before this sidecar started. CheckGaps clears the flag
  // once it has evaluated that outage.
  bool was_revived_ = false;
};

/// Describes how far shoal has got in replacing a server that it did not add (the setting haproxy.adopt).
enum class Foreign : std::uint8_t {
  kNo,
  kStands,  // The server is left alone, because shoal has not added a replacement yet.
  kGoes,    // The server is taken out of rotation and then deleted.
  kOut,     // The server is kept in maintenance, because HAProxy cannot delete it.
};

class AdoptionState {
 public:
  /// Returns true if the server's name lacks the prefix that marks shoal's own servers.
  [[nodiscard]] bool is_foreign() const { return stage_ != Foreign::kNo; }
  [[nodiscard]] Foreign stage() const { return stage_; }

 private:
  friend class Adoption;
  Foreign stage_ = Foreign::kNo;
};

/// Tracks whether the last change of the traffic-splitting rules has taken effect for the server.
class ShareState {
  friend class ShareProgress;
  bool is_settled_ = true;  // True once HAProxy shows the server as the new rules require.
  // True if HAProxy's counters, when next read, will include requests from before the rules changed.
  bool has_older_requests_ = false;
  bool was_ejected_ = false;
};

/// Holds what a newly started sidecar needs to infer why its predecessor gave the server requests.
class SuccessionState {
  friend class Succession;
  bool was_found_serving_ = false;  // True if the server already got requests when this sidecar started.
};

/// Holds a server's request statistics. They make up half of the memory per server, so they are stored separately, and
/// only for servers whose requests are counted. See ServerTable::stats_of.
struct RequestStats {
  ServerTraffic traffic;
  OutlierDetector outlier;

  /// Forgets past errors and unanswered requests, so that they do not count against the server.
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
  // This is the name derived from the task, even if HAProxy knows the server by a slot's name.
  haproxy::ServerName name;
  // This is the sidecar's own number for the backend (see ServerTable::backend_number).
  std::uint32_t backend_number = 0;

  TaskLink task;
  SlotBinding slot;
  AdoptionState adoption;
  ServerRetry retry;
  RotationState rotation;
  ProbeHistory probe;  // SuspectProbes records its test connections here while the task is suspected of having failed.
  MaintenanceProbe maintenance_probe;
  GapState gaps;
  DrainState drain;
  OldRequests old;
  CheckState check;
  SavedState saved;
  RampState ramp;
  WarmUpState warm_up;
  // ServerTable owns the statistics. The pointer may be null until the server's counters are first read.
  RequestStats* stats = nullptr;
  EjectionState ejection;
  TrackRecord track_record;
  ShareState share;
  SuccessionState succession;
  std::uint64_t dry_run_hash = 0;  // This is a hash of the commands that a dry run logged last, or 0.
  bool speaks_http2 = false;       // True if the task has announced that its worker speaks HTTP/2.
  bool speaks_tls = false;         // True if the task has announced that its worker speaks TLS.
  bool is_protected = false;       // True if the task's routes have the option `auth` or `allow`.
  // This is the token of the last task that has claimed the server, which may have given the server up since.
  std::uint64_t token = 0;

  // The following methods record what HAProxy reports about the server.
  void observe(Instant now, const haproxy::ServerRow& row);
  /// Records the state of the slot that has just been assigned to this server.
  void observe_slot(Instant now, const haproxy::ServerRow& row);
  void observe_absence() { observed_ = Observed{}; }
  void observe_drained() { observed_.drained = true; }
  void count_delete_refusal() { ++observed_.delete_refusals; }
  /// Copies the observed state from `other`, which refers to the same slot in HAProxy.
  void inherit_observation(const Server& other);
  void observe_line(std::uint32_t line) { observed_.line = line; }
  void set_id(std::uint32_t id) { id_ = id; }
  /// Records whether the server has appeared in the current read of HAProxy's table.
  void set_listed(bool is_listed) { is_listed_ = is_listed; }

  [[nodiscard]] const Decision& decision() const { return rotation.decision(); }
  [[nodiscard]] const ServerTraffic& traffic() const { return (stats != nullptr ? *stats : kNoRequestStats).traffic; }
  [[nodiscard]] const OutlierDetector& outlier() const { return (stats != nullptr ? *stats : kNoRequestStats).outlier; }
  [[nodiscard]] const Observed& observed() const { return observed_; }
  /// Returns the state saved from the previous HAProxy process while it is being restored, and `observed()` otherwise.
  [[nodiscard]] const Observed& last_known() const { return saved.exists() ? saved.observed() : observed_; }
  /// Returns true if HAProxy lists the server, or a slot is reserved for the server.
  [[nodiscard]] bool is_in_haproxy() const { return observed_.present || slot.exists(); }
  [[nodiscard]] bool is_backup() const { return haproxy::is_backup_name(name.view()); }
  /// Returns true if the server is in rotation and is not a backup that sits idle behind other servers.
  [[nodiscard]] bool gets_requests() const { return observed_.in_rotation() && !decision().is_idle_backup; }
  /// Returns true if the server is kept in reserve, either because its share of the traffic is 0% or because it is a
  /// backup that is not needed yet (see backups.h).
  [[nodiscard]] bool is_on_standby() const;
  /// Returns true if a failing HAProxy check keeps the server from being in rotation or on standby.
  [[nodiscard]] bool fails_check() const {
    return observed_.fails_check() || (rotation.standby() == Standby::kWithoutWeight && observed_.is_down());
  }
  /// Returns true if the server was down and no check has passed since. HAProxy's UP state does not show this, because
  /// a new process treats servers as up until it has checked them.
  [[nodiscard]] bool has_failed_check() const { return has_failed_check_; }
  [[nodiscard]] bool is_listed() const { return is_listed_; }
  /// Returns the server's numeric id in HAProxy, or 0 if the id is unknown.
  [[nodiscard]] std::uint32_t id() const { return id_; }
  /// Returns the weight that haproxy.cfg gives the server, or 0 if that weight is unknown.
  [[nodiscard]] std::uint16_t configured_weight() const { return configured_weight_; }
  /// Returns the id that shoal requests in `add server` (see haproxy::ServerId), or 0 until shoal adds the server.
  [[nodiscard]] std::uint32_t preferred_id() const { return retry.id().value(); }
  // These two methods return the state in which the server was last seen, even if that was in an earlier process.
  [[nodiscard]] bool was_in_rotation() const { return was_in_rotation_; }
  [[nodiscard]] bool was_enabled() const { return was_enabled_; }

 private:
  void copy_row(const haproxy::ServerRow& row);

  Observed observed_;
  std::uint32_t id_ = 0;
  std::uint16_t configured_weight_ = 0;
  bool is_listed_ = false;
  bool was_in_rotation_ = false;
  bool was_enabled_ = false;
  bool has_failed_check_ = false;
};

/// Returns the name of the server's slot if it has a slot, and the server's own name otherwise.
[[nodiscard]] haproxy::ServerName name_in_haproxy(const Server& server, std::string_view prefix);

}  // namespace shoal::sidecar
