// What the sidecar knows about one task in one backend. The registry (registry.h) holds these records.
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

/// Whether the task's node is in the cluster, according to gossip, etcd or the state file. Written by the registry.
class Membership {
 public:
  enum class State : std::uint8_t { kUnknown, kPresent, kFailed, kLeft };

  /// An empty `address` keeps the known one. `last_order` is the highest TaskRecord::order so far.
  void update(Instant now, const IpAddress& address, MemberStatus status, std::uint64_t last_order);

  [[nodiscard]] bool is_known() const { return state_ != State::kUnknown; }
  [[nodiscard]] bool is_present() const { return state_ == State::kPresent; }
  /// It failed rather than left. Stays true when the member is reaped.
  [[nodiscard]] bool has_failed() const { return state_ == State::kFailed; }
  [[nodiscard]] MemberStatus status() const { return status_; }
  [[nodiscard]] const IpAddress& address() const { return address_; }
  [[nodiscard]] Instant gone_since() const { return gone_since_; }  // kNever while it is present.
  [[nodiscard]] Instant back_since() const { return back_since_; }
  /// `last_order` at the time when it failed or left.
  [[nodiscard]] std::uint64_t order_when_gone() const { return order_when_gone_; }

 private:
  State state_ = State::kUnknown;
  MemberStatus status_ = MemberStatus::kReaped;
  IpAddress address_;
  Instant gone_since_ = kNever;
  Instant back_since_ = kNever;
  std::uint64_t order_when_gone_ = 0;
};

/// The task's last accepted announcement or departure; `->` reads it. Written by the registry.
class LastAnnouncement {
 public:
  LastAnnouncement() = default;
  /// Nothing is announced yet, but the backend is known.
  explicit LastAnnouncement(std::string_view backend) { value_.pool.assign_cut(backend); }

  /// `is_same_start`: it comes from the same start of the task as the one before.
  void replace(Instant now, const announce::Announcement& value, bool is_same_start);
  /// REQUIRES: nothing is announced yet.
  void set_bound_port(std::uint16_t port) { value_.port = port; }
  /// A departure of the same start.
  void set_departing(std::uint64_t seq);
  /// Both do nothing while there is no announcement.
  void set_departed(bool departed) { has_departed_ = exists_ && departed; }
  void set_outdated(bool outdated) { is_outdated_ = exists_ && outdated; }

  [[nodiscard]] bool exists() const { return exists_; }
  /// The member has failed or left since; only a new announcement counts.
  [[nodiscard]] bool is_outdated() const { return is_outdated_; }
  /// Final for this start. A task that will return only has TaskState::kDeparting.
  [[nodiscard]] bool has_departed() const { return has_departed_; }
  [[nodiscard]] bool is_of_start(std::uint64_t start_id) const {
    return exists() && value_.generation.start_id == start_id;
  }
  /// Since when the task has been ready without a break; kNever if it is not.
  [[nodiscard]] Instant ready_since() const { return ready_since_; }
  const announce::Announcement& operator*() const { return value_; }
  const announce::Announcement* operator->() const { return &value_; }

  /// True once each time that the task has become ready: for the log.
  [[nodiscard]] bool take_became_ready() { return ready_since_ != kNever && std::exchange(became_ready_, false); }

 private:
  announce::Announcement value_;
  Instant ready_since_ = kNever;
  bool exists_ = false;
  bool is_outdated_ = false;
  bool has_departed_ = false;
  bool became_ready_ = false;
};

/// Whether the member has said itself, from its own address, that an announcement in its name is its own. Until then
/// the announcement is a claim, and nothing is done for it. Written by the registry.
class Confirmation {
 public:
  /// Of the last announcement's start.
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
  /// The start that has answered a solicit from this address, ready or not; 0 = none.
  [[nodiscard]] std::uint64_t answered_start() const { return answered_start_; }

 private:
  bool is_confirmed_ = false;
  std::uint64_t answered_start_ = 0;
  Instant claimed_at_{};
  std::optional<announce::Announcement> claim_;
};

/// Whether the sidecar can connect to the task's endpoint. The core probes; the registry resets the result when
/// somebody else may be listening there.
class Reachability {
 public:
  enum class State : std::uint8_t { kUnknown, kProbing, kReached, kFailed };

  void reset() { state_ = State::kUnknown; }
  /// Resets it if ClaimState::epoch has changed.
  void follow(std::uint32_t epoch) {
    if (std::exchange(epoch_, epoch) != epoch) reset();
  }
  void begin_probe(std::uint64_t connect_id);
  void end_wait(Instant now) { retry_at_ = earlier(retry_at_, now); }
  /// After a failure the next probe waits, longer each time.
  void on_result(Instant now, ConnectResult result, Rng& rng);

  [[nodiscard]] State state() const { return state_; }
  [[nodiscard]] bool is_reached() const { return state_ == State::kReached; }
  [[nodiscard]] bool has_failed() const { return state_ == State::kFailed; }
  /// Also while the next probe is under way.
  [[nodiscard]] bool was_unreachable() const { return has_failed() || (state_ == State::kProbing && is_retry_); }
  [[nodiscard]] bool is_probe_due(Instant now) const {
    return state_ == State::kUnknown || (has_failed() && now >= retry_at_);
  }
  [[nodiscard]] bool waits_for(std::uint64_t connect_id) const {
    return state_ == State::kProbing && connect_id_ == connect_id;
  }
  [[nodiscard]] ConnectResult result() const { return result_; }
  [[nodiscard]] std::uint32_t failures() const { return failures_; }  // In a row.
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

/// How to talk to the member. Written by Queries, in the node's first record only.
struct GossipPeer {
  bool may_speak = false;      // Gossip knows it: it is not an etcd key, and not only from the state file.
  bool is_shoal = false;       // Understands shoal's own fields.
  bool is_task = false;        // Has the tag role=task, and gets solicits.
  Endpoint endpoint;           // Its queries come from there, and solicits go there.
  Instant alive_since{};       // Without a suspicion.
  std::uint16_t backends = 0;  // How many the task joins; 0 = not known.
  announce::WorkerKind worker = announce::WorkerKind::kUnknown;
  Instant wrongly_failed_at = kNever;     // When it last answered although gossip called it failed (failure_reports.h).
  std::uint32_t unanswered_solicits = 0;  // Tries since its last answer.
  Instant unreachable_at = kNever;        // When it last announced itself although it answers none of those.
};

/// What ShareRules has counted of a task.
struct CrashCount {
  std::optional<std::uint32_t> of_worker;  // By share::kCrashesTag.
  bool has_died = false;                   // The task has ended without a drain.
  bool is_death_counted = false;
};

struct TaskRecord {
  bool used = false;
  bool by_key = false;  // It stands for a key of etcd, not for a member (kKeyNodePrefix).
  announce::NodeName node;
  std::uint32_t index = 0;                 // Its own, in the registry.
  std::uint32_t first = NameIndex::kNone;  // Of a further backend: the node's first record.
  std::uint32_t next = NameIndex::kNone;   // The node's next further record.

  Membership membership;
  LastAnnouncement announcement;
  Confirmation confirmation;
  Reachability reachability;
  GossipPeer peer;
  Silence silence;

  std::optional<TagMarks> tags;  // From gossip; empty before they are known.
  share::Group group;            // By its tags, while there are rules or zones.
  std::uint32_t version = 0;     // Its share::VersionId, while its backend has a rule.
  CrashCount crashes;
  announce::Wish wish = announce::Wish::kNone;  // An operator's, by way of the task's tag.
  bool is_withdrawn = false;    // Its key is gone because its task wants to leave: the floor does not hold it.
  bool is_key_unready = false;  // Its task has deleted its key because the worker is unready.
  Instant doubted_until{};  // Until then a missing key proves nothing: the server leaves only if its endpoint refuses.
  std::uint64_t lifeline = 0;  // The connection that the task holds to us; 0 = none.
  Instant cut_since = kNever;  // That connection has ended, and the task has not shown since that it is alive.

  // Its server's name.
  haproxy::ServerName server;   // Empty without an announcement.
  bool name_taken = false;      // Another node holds it.
  bool server_changed = false;  // The server under the previous name is nobody's now. The core clears this.

  // For its Claim (endpoints.h).
  std::uint64_t owner = 0;  // Of a key with a lease: see KeyValue.
  std::uint64_t order = 0;  // Of the first announcements of endpoints: later ones have higher numbers.
  bool servable = true;     // One that cannot be served takes nobody's endpoint.

  bool is_refused = false;   // By haproxy.backend.NAME.members, and counted.
  bool is_unrouted = false;  // Its routes are refused (RouteJudge).

  bool has_failing_flag = false;  // The task of this key says that its worker is unhealthy or restarting.
  bool is_returning = false;      // Its task has withdrawn it for a planned renewal, and asks that requests wait.
  Instant stopped_at = kNever;    // Its task departed for good then, with a drain.

  bool has_changed_port = false;  // This start has had another port, and may be back at its first one.
  // A key that changes its port gets a new record. These two link the records, and count only while they agree.
  std::uint32_t moved_to = NameIndex::kNone;
  std::uint32_t moved_from = NameIndex::kNone;

  [[nodiscard]] bool is_further() const { return first != NameIndex::kNone; }
  [[nodiscard]] bool is_present() const { return membership.is_present(); }
  /// Only the state file says that it is there.
  [[nodiscard]] bool is_remembered() const { return membership.status() == MemberStatus::kRemembered; }
  /// It has announced itself, and holds the name `server`.
  [[nodiscard]] bool has_server() const { return used && announcement.exists() && !name_taken; }
  [[nodiscard]] Endpoint endpoint() const { return Endpoint{membership.address(), announcement->port}; }
  [[nodiscard]] bool is_unready() const {
    return is_key_unready || announcement->state == announce::TaskState::kUnready;
  }
  /// For good or for a while.
  [[nodiscard]] bool departs() const {
    return announcement.has_departed() || announcement->state == announce::TaskState::kDeparting;
  }
};

}  // namespace shoal::sidecar
