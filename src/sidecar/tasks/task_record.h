// TaskRecord holds what the sidecar beside HAProxy knows about one task in one backend. A task is the parent process of
// the user's server, the worker. Its "node" is its identity in the cluster: a gossip member or an etcd key. The
// Registry (registry.h) owns the records.
//
// A "start" is one run of a task. A "solicit" is a query in which the sidecar asks a task to announce itself again. The
// "state file" lists the servers that the sidecar knew before it restarted.
#pragma once

#include <cstdint>
#include <optional>
#include <utility>

#include "announce/messages.h"
#include "base/containers.h"
#include "base/endpoint.h"
#include "base/member_status.h"
#include "base/rng.h"
#include "base/time.h"
#include "haproxy/runtime/runtime_codec.h"
#include "share/weights.h"
#include "sidecar/tasks/admission.h"
#include "sidecar/tasks/connects.h"
#include "sidecar/tasks/silence.h"

namespace shoal::sidecar {

/// Tracks whether the task's node is in the cluster, according to gossip, etcd or the state file. Only the registry
/// modifies it.
class Membership {
 public:
  enum class State : std::uint8_t { kUnknown, kPresent, kFailed, kLeft };

  /// If `address` is empty, the stored address is kept. `last_order` is the highest TaskRecord::order so far.
  void update(Instant now, const IpAddress& address, MemberStatus status, std::uint64_t last_order);

  [[nodiscard]] bool is_known() const { return state_ != State::kUnknown; }
  [[nodiscard]] bool is_present() const { return state_ == State::kPresent; }
  /// Returns true if the member failed instead of leaving gracefully, even after gossip has reaped the member.
  [[nodiscard]] bool has_failed() const { return state_ == State::kFailed; }
  [[nodiscard]] MemberStatus status() const { return status_; }
  [[nodiscard]] const IpAddress& address() const { return address_; }
  [[nodiscard]] Instant gone_since() const { return gone_since_; }  // Returns kNever while the member is present.
  [[nodiscard]] Instant back_since() const { return back_since_; }
  /// Returns the highest TaskRecord::order that existed when the member failed or left.
  [[nodiscard]] std::uint64_t order_when_gone() const { return order_when_gone_; }

 private:
  State state_ = State::kUnknown;
  MemberStatus status_ = MemberStatus::kReaped;
  IpAddress address_;
  Instant gone_since_ = kNever;
  Instant back_since_ = kNever;
  std::uint64_t order_when_gone_ = 0;
};

/// Holds the task's last accepted announcement or departure, which `operator->` exposes. Only the registry modifies it.
class LastAnnouncement {
 public:
  LastAnnouncement() = default;
  /// Creates the state for a task whose backend is known, but which has not announced itself yet.
  explicit LastAnnouncement(std::string_view backend) { value_.pool.assign_cut(backend); }

  /// `is_same_start` is true if `value` comes from the same start of the task as the stored announcement.
  void replace(Instant now, const announce::Announcement& value, bool is_same_start);
  /// REQUIRES: nothing is announced yet.
  void set_bound_port(std::uint16_t port) { value_.port = port; }
  /// Records a departure message from the same start as the stored announcement.
  void set_departing(std::uint64_t seq);
  /// Replaces the stored start id by one that is older than every real start, so that no later message matches it.
  void forget_start() { value_.generation.start_id = 1; }
  /// The next two setters do nothing while there is no announcement.
  void set_departed(bool departed) { has_departed_ = exists_ && departed; }
  void set_outdated(bool outdated) { is_outdated_ = exists_ && outdated; }

  [[nodiscard]] bool exists() const { return exists_; }
  /// Returns true if the member has failed or left since this announcement, and so must announce itself again.
  [[nodiscard]] bool is_outdated() const { return is_outdated_; }
  /// Returns true if this start has departed permanently. A temporary departure only sets TaskState::kDeparting.
  [[nodiscard]] bool has_departed() const { return has_departed_; }
  [[nodiscard]] bool is_of_start(std::uint64_t start_id) const {
    return exists() && value_.generation.start_id == start_id;
  }
  /// Returns the time since which the task has been continuously ready, or kNever if the task is not ready.
  [[nodiscard]] Instant ready_since() const { return ready_since_; }
  const announce::Announcement& operator*() const { return value_; }
  const announce::Announcement* operator->() const { return &value_; }

  /// Returns true once after each transition to ready, so that the transition is logged once.
  [[nodiscard]] bool take_became_ready() { return ready_since_ != kNever && std::exchange(became_ready_, false); }

 private:
  announce::Announcement value_;
  Instant ready_since_ = kNever;
  bool exists_ = false;
  bool is_outdated_ = false;
  bool has_departed_ = false;
  bool became_ready_ = false;
};

/// Tracks whether an announcement really came from the member that it names. The member confirms this by responding
/// from its own address. Until then, the announcement is called a claim, and the sidecar does not act on it. Only the
/// registry modifies this state.
class Confirmation {
 public:
  /// Marks the start that sent the last announcement as confirmed.
  void confirm() { is_confirmed_ = true; }
  void revoke() { is_confirmed_ = false; }
  void set_claim(Instant now, const announce::Announcement& claim);
  void drop_claim() { claim_.reset(); }
  void set_answered_start(std::uint64_t start_id) { answered_start_ = start_id; }

  [[nodiscard]] bool is_confirmed() const { return is_confirmed_; }
  [[nodiscard]] bool has_claim() const { return claim_.has_value(); }
  [[nodiscard]] bool has_claim_of(std::uint64_t start_id) const {
    return claim_ && claim_->generation.start_id == start_id;
  }
  /// REQUIRES: has_claim().
  [[nodiscard]] const announce::Announcement& claim() const { return *claim_; }
  [[nodiscard]] Instant claimed_at() const { return claimed_at_; }
  /// Returns the id of the start that has responded to a solicit from the member's address, whether or not the task was
  /// ready. Returns 0 if no start has responded.
  [[nodiscard]] std::uint64_t answered_start() const { return answered_start_; }

 private:
  bool is_confirmed_ = false;
  std::uint64_t answered_start_ = 0;
  Instant claimed_at_{};
  std::optional<announce::Announcement> claim_;
};

/// Tracks whether the sidecar can connect to the task's endpoint. Core runs the probes. The registry resets the result
/// when a different program may have begun to listen at the endpoint.
class Reachability {
 public:
  enum class State : std::uint8_t { kUnknown, kProbing, kReached, kFailed };

  void reset() { state_ = State::kUnknown; }
  /// Discards the probe result if `epoch` has changed since the last call. Pass ClaimState::epoch(), which increases
  /// whenever a different program may be listening at the endpoint.
  void follow(std::uint32_t epoch) {
    if (std::exchange(epoch_, epoch) != epoch) reset();
  }
  void begin_probe(std::uint64_t connect_id);
  void end_wait(Instant now) { retry_at_ = earlier(retry_at_, now); }
  /// Records a probe's result. Failures delay the next probe with exponential backoff.
  void on_result(Instant now, ConnectResult result, Rng& rng);

  [[nodiscard]] State state() const { return state_; }
  [[nodiscard]] bool is_reached() const { return state_ == State::kReached; }
  [[nodiscard]] bool has_failed() const { return state_ == State::kFailed; }
  /// Returns true if the last probe failed, even if a retry is already in progress.
  [[nodiscard]] bool was_unreachable() const { return has_failed() || (state_ == State::kProbing && is_retry_); }
  [[nodiscard]] bool is_probe_due(Instant now) const {
    return state_ == State::kUnknown || (has_failed() && now >= retry_at_);
  }
  [[nodiscard]] bool waits_for(std::uint64_t connect_id) const {
    return state_ == State::kProbing && connect_id_ == connect_id;
  }
  [[nodiscard]] ConnectResult result() const { return result_; }
  [[nodiscard]] std::uint32_t failures() const { return failures_; }  // Counts consecutive failures.
  [[nodiscard]] Instant retry_at() const { return retry_at_; }

 private:
  State state_ = State::kUnknown;
  ConnectResult result_ = ConnectResult::kConnected;
  bool is_retry_ = false;
  std::uint32_t failures_ = 0;
  std::uint32_t epoch_ = 0;
  std::uint64_t connect_id_ = 0;
  Instant retry_at_ = kNever;
};

/// Holds what the sidecar needs in order to exchange messages with a member. The class Queries fills it in, and only in
/// the first of a node's records.
struct GossipPeer {
  // True if the node is a gossip member, and not an etcd key or just an entry in the state file.
  bool may_speak = false;
  bool is_shoal = false;       // True if the member understands the message fields that shoal adds.
  bool is_task = false;        // True if the member has the tag role=task, and so receives solicits.
  Endpoint endpoint;           // The member sends queries from this address, and receives solicits at it.
  Instant alive_since{};       // The member has been alive and not suspected since this time.
  std::uint16_t backends = 0;  // This is the number of backends that the task joins, or 0 if unknown.
  announce::WorkerKind worker = announce::WorkerKind::kUnknown;
  // This is the last time that the member responded while gossip reported it as failed (see failure_reports.h).
  Instant wrongly_failed_at = kNever;
  std::uint32_t unanswered_solicits = 0;  // Counts the solicits sent since the member's last response.
  // This is the last time that the member announced itself while solicits to it were going unanswered.
  Instant unreachable_at = kNever;
};

/// Records which of a task's crashes are already counted in the statistics of its backend's traffic-splitting rule.
struct CrashCount {
  // This is the worker's crash count, as last read from the task's tag share::kCrashesTag.
  std::optional<std::uint32_t> of_worker;
  bool has_died = false;  // True if the task has ended without a drain.
  bool is_death_counted = false;
};

struct TaskRecord {
  bool used = false;
  bool by_key = false;  // True if the record represents an etcd key instead of a gossip member (see kKeyNodePrefix).
  announce::NodeName node;
  std::uint32_t index = 0;  // This is the record's own index in the registry.
  // A node with several backends has a linked list of records. This is the index of the first record, or kNone in the
  // first record itself.
  std::uint32_t first = NameIndex::kNone;
  std::uint32_t next = NameIndex::kNone;  // This is the index of the node's next record, or kNone.

  Membership membership;
  LastAnnouncement announcement;
  Confirmation confirmation;
  Reachability reachability;
  GossipPeer peer;
  Silence silence;
  std::uint64_t token = 0;  // This is the id of the member's token, or 0 if it has none.

  std::optional<TagMarks> tags;  // The value is nullopt until gossip has delivered the member's tags.
  // Records which share of a traffic-splitting rule the task's tags match, and whether the task is in the sidecar's
  // zone.
  share::Group group;
  // This is a hash of the task's version tag, set while its backend has a traffic-splitting rule.
  std::uint32_t version = 0;
  CrashCount crashes;
  // This is the admin state (drain or maintenance) that an operator has set. The task publishes it in a tag.
  announce::Wish wish = announce::Wish::kNone;
  // True if the task deleted its etcd key in order to leave. Its server leaves rotation even if too few servers remain.
  bool is_withdrawn = false;
  bool is_key_unready = false;  // True if the task deleted its etcd key because the worker is unready.
  // Just after an etcd outage, live tasks may still be restoring their keys. So until this time, a missing key takes
  // the server out of rotation only if the endpoint also refuses connections.
  Instant doubted_until{};
  // Identifies the lifeline, a connection that the task keeps open so that the sidecar notices its death. The value is
  // 0 if there is none.
  std::uint64_t lifeline = 0;
  // The lifeline connection closed at this time. The value returns to kNever when the task proves to be alive.
  Instant cut_since = kNever;

  // Names the task's server in HAProxy. The name is empty until the task has announced itself.
  haproxy::ServerName server;
  bool name_taken = false;  // True if another node already uses this server name.
  // True if `server` has changed, which leaves the previous server without an owner. Core clears the flag.
  bool server_changed = false;

  // The next three fields help to decide which task owns an address that several tasks announce (see endpoints.h).
  std::uint64_t owner = 0;  // Identifies the task that wrote a leased etcd key (see KeyValue).
  std::uint64_t order = 0;  // The later a task first announced its endpoint, the higher this number is.
  // False if no HAProxy will accept the server. Such a task cannot take an endpoint from a serving task.
  bool servable = true;

  // True if haproxy.backend.NAME.members rejects the task, and the metrics have counted the rejection.
  bool is_refused = false;
  bool is_unrouted = false;       // True if RouteJudge has rejected the task's routes.
  bool lacks_protection = false;  // True if the task is protected, and the sidecar has no RouteJudge to enforce that.
  bool is_withheld = false;       // True if the task's protection is not in force, so its server must stay closed.

  bool has_failing_flag = false;  // True if the task reports through etcd that its worker is unhealthy or restarting.
  // True if the task has left rotation for a planned replacement of its worker or for the drain of a stop, and wants
  // HAProxy to make requests wait.
  bool is_returning = false;
  Instant stopped_at = kNever;  // At this time, the task departed permanently with a graceful drain.

  bool has_changed_port = false;  // True if this start has ever changed its port, even if it has changed back since.
  // An etcd key that changes its port gets a new record. These fields link the old and the new record, and are valid
  // only while the two records point to each other.
  std::uint32_t moved_to = NameIndex::kNone;
  std::uint32_t moved_from = NameIndex::kNone;

  [[nodiscard]] bool is_further() const { return first != NameIndex::kNone; }
  [[nodiscard]] bool is_present() const { return membership.is_present(); }
  /// Returns true if the task is known only from the state file.
  [[nodiscard]] bool is_remembered() const { return membership.status() == MemberStatus::kRemembered; }
  /// Returns true if the task has announced itself and owns the name in `server`.
  [[nodiscard]] bool has_server() const { return used && announcement.exists() && !name_taken; }
  [[nodiscard]] Endpoint endpoint() const { return Endpoint{membership.address(), announcement->port}; }
  [[nodiscard]] bool is_unready() const {
    return is_key_unready || announcement->state == announce::TaskState::kUnready;
  }
  /// Returns true if requests should wait for the task, because it has left rotation on purpose and is still alive.
  [[nodiscard]] bool is_expected_back() const {
    if (!is_returning || !servable || wish != announce::Wish::kNone) return false;
    return by_key || (is_present() && !announcement.is_outdated() && !silence.is_silent());
  }
  /// Returns true if the task is departing or has departed, whether permanently or temporarily.
  [[nodiscard]] bool departs() const {
    return announcement.has_departed() || announcement->state == announce::TaskState::kDeparting;
  }
};

}  // namespace shoal::sidecar
