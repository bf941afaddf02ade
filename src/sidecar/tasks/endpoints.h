// Who owns an address and port. That something accepts a connection there does not show who it is, so:
//
//   An endpoint is a task's while no other claim outranks its own, and its last proof is newer than its last doubt.
//
// A proof is an answered nonce, a new announcement, or a renewed lease. A doubt is a gap in which the listener may have
// changed, or a rival's arrival. Gossip, etcd, probes and files only supply this evidence. Claims that cannot be asked
// (stock agents, keys without a lease, keys while etcd is away) are excused for as long as they are live.
#pragma once

#include <cstdint>

#include "announce/messages.h"
#include "base/containers.h"
#include "base/endpoint.h"
#include "base/hash_chains.h"
#include "base/index_set.h"
#include "base/time.h"

namespace shoal::sidecar {

/// How long a task has to answer a doubt before its server is closed.
inline constexpr Duration kConfirmWithin = 1s;

/// From best to worst.
enum class Ownership : std::uint8_t {
  kOwned,    // Proven, or assumed because nobody can be asked.
  kPending,  // A proof is awaited: an open server stays open, and a closed one closed.
  kDoubted,  // The proof is overdue.
  kTaken,    // Somebody else is there.
};

/// What a task's record says about an endpoint. A task has one claim for each of its backends.
struct Claim {
  enum class Stage : std::uint8_t {
    kLeft,
    kFailed,
    kRejoined,    // After a failure; it has not announced itself again.
    kRemembered,  // Only the state file says that it is there.
    kBound,       // Starting, unready or refused. This stage and the following are live.
    kDeparting,
    kServing,
  };
  Stage stage = Stage::kLeft;
  bool is_key = false;
  bool has_server = false;      // It has announced itself, and not departed for good.
  bool is_drained_key = false;  // It has departed, but its key stands, so its task may still listen there.
  bool is_refused = false;      // No HAProxy will take its server.
  bool answers_solicits = false;
  announce::WorkerKind worker = announce::WorkerKind::kUnknown;
  std::uint32_t node = 0;
  std::uint64_t service = 0;  // These two are values of endpoint_hash.
  std::uint64_t gossip = 0;
  std::uint64_t backend = 0;      // A hash of its name.
  std::uint64_t lease_owner = 0;  // See KeyValue::owner.
  std::uint64_t order = 0;        // Higher for later arrivals; the same for all backends of one service.
  std::uint64_t order_when_gone = 0;

  friend bool operator==(const Claim&, const Claim&) = default;
};

/// 0 if it lacks an address or a port.
[[nodiscard]] std::uint64_t endpoint_hash(const Endpoint& endpoint);

/// What only one HAProxy's server shows. It does not close the task's servers in other HAProxies.
struct LocalEvidence {
  Instant doubted_at = kNever;
  Instant taken_at = kNever;  // Only of a server that no task claims.
  bool is_overdue = false;    // The doubt leaves no time to answer.

  /// kNever without a doubt. The time to answer does not run before `asked_at`.
  [[nodiscard]] Instant closes_at(Instant asked_at = {}) const;
};

struct OwnershipVerdict {
  Ownership ownership = Ownership::kOwned;
  Instant changes_at = kNever;  // By time alone.
};

/// A claim with the evidence for and against it.
class ClaimState {
 public:
  [[nodiscard]] OwnershipVerdict verdict(Instant now, const LocalEvidence& local = {}) const;
  /// Of a server that no task claims.
  [[nodiscard]] static OwnershipVerdict verdict_without_claim(Instant now, const LocalEvidence& local);
  /// When a doubt closes that server; kNever = none does.
  [[nodiscard]] Instant closes_at(Instant now, const LocalEvidence& local) const;

  [[nodiscard]] bool is_live() const { return stage() >= Claim::Stage::kBound; }
  [[nodiscard]] bool is_serving() const { return stage() == Claim::Stage::kServing && !is_taken_; }
  [[nodiscard]] bool is_taken() const { return is_taken_; }
  /// Another member, or another start of this one, has its gossip address.
  [[nodiscard]] bool is_displaced() const { return is_displaced_; }
  /// Of a member: etcd has a key for the same worker.
  [[nodiscard]] bool has_key() const { return has_key_; }
  [[nodiscard]] bool has_doubt() const { return doubted_since_ != kNever; }
  /// It has a doubt, and is not excused.
  [[nodiscard]] bool needs_proof(Instant now) const;
  /// Of a key: it has a doubt, and is excused only because etcd is away. It serves if its backend needs it.
  [[nodiscard]] bool is_unproven() const { return is_unproven_; }
  /// It is from the state file, and its first proof is still waited for.
  [[nodiscard]] bool is_withheld(Instant now) const { return now < withheld_until_; }
  [[nodiscard]] bool was_proven_since(Instant since) const { return proved_at_ != kNever && proved_at_ >= since; }
  /// Of a leased key: its only proof is that a new sidecar has found it, as it would find a dead task's.
  [[nodiscard]] bool is_only_found() const { return is_only_found_ && claim_.lease_owner != 0; }
  [[nodiscard]] bool is_endpoint_proven() const { return was_proven_since(arrived_at_); }
  [[nodiscard]] bool is_asked() const { return asked_since_ != kNever; }
  [[nodiscard]] Instant asked_since() const { return asked_since_; }
  [[nodiscard]] bool awaits_renewal() const { return claim_.is_key && is_asked() && is_live(); }
  /// Of a key: an endpoint that accepts again now ends the same outage, and needs no second renewal.
  [[nodiscard]] bool has_just_waited(Instant now, Duration within = 2s) const {
    return wait_ended_at_ != kNever && now - wait_ended_at_ < within;
  }
  /// Until then a new shoal beside the same attached server is about to announce it.
  [[nodiscard]] Instant successor_due() const { return successor_due_; }
  /// Grows whenever earlier probes of the endpoint stop being valid.
  [[nodiscard]] std::uint32_t epoch() const { return epoch_; }

 private:
  friend class Endpoints;
  [[nodiscard]] Claim::Stage stage() const { return is_displaced_ ? Claim::Stage::kLeft : claim_.stage; }

  [[nodiscard]] bool is_proven_after_doubt_of(const ClaimState& other) const {
    return was_proven_since(other.doubted_at_ + 1ns);
  }

  Claim claim_;
  Instant arrived_at_{};
  Instant proved_at_ = kNever;
  Instant doubted_at_{};            // The last doubt,
  Instant doubted_since_ = kNever;  // and the first that is not answered.
  Instant closes_at_ = kNever;      // In every HAProxy.
  Instant asked_since_ = kNever;
  Instant wait_ended_at_ = kNever;
  Instant withheld_until_{};
  Instant successor_due_{};
  Instant queued_at_{};  // Of a key: its arrival, or when another of its backend answered a doubt first.
  // Of a key whose endpoint another task's key names for another backend.
  Instant unexcused_until_{};
  Instant barred_until_{};  // The other one was put later, so even a renewal does not help.
  std::uint32_t epoch_ = 0;
  bool is_displaced_ = false;
  bool is_unproven_ = false;
  bool is_only_found_ = false;
  // These follow from the other claims at the endpoint.
  bool is_taken_ = false;
  bool is_duplicate_ = false;  // A key for which a member's claim speaks.
  bool is_queued_ = false;     // A key that only waits behind another of its backend.
  bool has_key_ = false;
  bool is_excused_by_key_ = false;
};

/// Claims have the indices of their records in the registry.
class Endpoints {
 public:
  static constexpr std::uint32_t kNone = NameIndex::kNone;
  enum class Doubt : std::uint8_t {
    kLocal,       // Only servers with LocalEvidence are closed.
    kEverywhere,  // All its servers are closed after kConfirmWithin.
    kCertain,     // All are closed at once.
  };

  explicit Endpoints(std::size_t capacity);

  /// After each change of the record.
  void update(Instant now, std::uint32_t index, const Claim& claim);
  void release(Instant now, std::uint32_t index);

  // Evidence.
  void doubt(Instant now, std::uint32_t index, Doubt doubt);
  /// The task has answered what was asked at `asked_at`. A later doubt stays.
  void prove(Instant now, std::uint32_t index, Instant asked_at);
  /// Of a key that is only found: there was a doubt before that.
  void restore_doubt(Instant now, std::uint32_t index);
  void on_renewal(Instant now, std::uint32_t index);
  /// It has answered at its gossip address, so other members that name that address are not there. False if one of
  /// them has answered a later question: then this answer is out of date.
  [[nodiscard]] bool on_gossip_answer(Instant now, std::uint32_t index, Instant asked_at);
  void set_displaced(Instant now, std::uint32_t index, bool is_displaced);
  void expect_successor(Instant now, std::uint32_t index);
  /// Of a claim from the state file: no server is opened before its first proof, or before `until`.
  void withhold(std::uint32_t index, Instant until);

  // Asking for proof.
  [[nodiscard]] bool can_ask(std::uint32_t index) const;
  /// Without casting doubt. Does nothing if it cannot be asked.
  void ask(Instant now, std::uint32_t index);
  /// Nodes that are to get a solicit: call until false.
  [[nodiscard]] bool take_asked(std::uint32_t& node) { return asked_nodes_.take(node); }
  /// Grows when a key begins to await a renewal.
  [[nodiscard]] std::uint64_t lease_questions() const { return lease_questions_; }
  /// The key's renewal is not waited for any longer.
  void excuse(Instant now, std::uint32_t index);
  [[nodiscard]] bool can_ask_leases() const { return can_ask_leases_; }
  /// Keys are excused only when that has been false for some seconds: one failed call or an election is no outage.
  void set_can_ask_leases(Instant now, bool can_ask);
  /// Until leases can be asked again, the end of a key would not be seen.
  void on_watch_lost(Instant now);
  void on_deadline(Instant now);
  [[nodiscard]] Instant next_deadline() const { return excuse_keys_at_; }

  [[nodiscard]] const ClaimState& operator[](std::uint32_t index) const { return states_[index]; }
  /// Calls `visit(index)` for each claim to the endpoint.
  template <typename Visit>
  void each_at(const Endpoint& endpoint, Visit&& visit) const {
    by_service_.each(endpoint_hash(endpoint), visit);
  }
  /// A live claim to the endpoint, a member's rather than a key's; kNone if there is none.
  [[nodiscard]] std::uint32_t occupant(const Endpoint& endpoint) const;
  /// When a member last failed, or a key disappeared.
  [[nodiscard]] Instant last_failure_at() const { return last_failure_at_; }

  /// Claims whose verdict may have changed: call until false.
  [[nodiscard]] bool take_changed(std::uint32_t& index) { return changed_.take(index); }
  [[nodiscard]] bool has_changed() const { return !changed_.empty(); }

 private:
  [[nodiscard]] static bool speaks_for(const ClaimState& member, const ClaimState& key);
  [[nodiscard]] static bool outranks(const ClaimState& rival, const ClaimState& other);
  [[nodiscard]] bool is_watch_lost() const { return has_watched_ && watched_since_ == kNever; }
  template <typename Condition>
  [[nodiscard]] std::uint32_t find_at(std::uint64_t service, Condition&& is_it) const;
  void rank_key(Instant now, ClaimState& key);
  void rank_claims(Instant now, std::uint64_t service);
  void consult_key(Instant now, std::uint32_t member);
  void on_arrival(Instant now, std::uint32_t index);
  void on_rival_key(Instant now, std::uint32_t earlier_key, std::uint32_t later_key);
  void compare_gossip_addresses(Instant now, std::uint32_t index);
  void add_doubt(Instant now, std::uint32_t index, Doubt doubt);
  void clear_doubt(Instant now, std::uint32_t index);

  FixedVector<ClaimState> states_;
  HashChains by_service_;
  HashChains by_gossip_;
  IndexSet changed_;
  IndexSet asked_nodes_;
  std::uint64_t lease_questions_ = 0;
  Instant last_failure_at_{};
  Instant excuse_keys_at_ = kNever;
  Instant watched_since_ = kNever;  // etcd's keys, without a break.
  bool has_watched_ = false;
  bool can_ask_leases_ = false;
};

}  // namespace shoal::sidecar
