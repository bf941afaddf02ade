// Endpoints decides which task owns an endpoint (an IP address and port). A task (`shoal task`) is the parent process
// of the user's server, the worker. A sidecar runs beside each HAProxy. For example:
//
//   1. Task A announces 10.0.3.7:8080 for the backend `web`. A has a "claim" to that endpoint, and the verdict on
//      the claim is kOwned, so A's server may enter rotation.
//   2. At 12:00:00 the sidecar sees that HAProxy's health check cannot connect to 10.0.3.7:8080. This is a "doubt":
//      A may have died, and another program may get the port. The sidecar sends A a query. The verdict is kPending.
//   3. If A responds, the response is a "proof", and the verdict is kOwned again. Suppose that A does not respond.
//      At 12:00:01 the verdict becomes kDoubted. A's server is kept out of rotation in that HAProxy even if the port
//      accepts connections again, because a successful connection does not show who is listening.
//   4. At 12:00:03 task B announces that it is ready at 10.0.3.7:8080 for the backend `api`. B's claim is later, so
//      it outranks A's. B's verdict is kOwned and A's is kTaken, which keeps requests for `web` away from B.
//   5. B leaves the cluster. That does not show that A is back, so A's verdict is kDoubted until A responds.
//
// In general, a task owns an endpoint while no other claim outranks its claim and its last proof is newer than its last
// doubt. A claim comes either from a gossip member or from a "key", which is a task's registration in etcd. A proof is
// a response to the sidecar's query, a new announcement, or a renewal of the key's lease. A doubt is an outage during
// which the listener may have changed, or the arrival of a rival claim. The code for gossip, etcd, probes and files
// only supplies this evidence, and all verdicts are made here.
//
// With tokens, services distrust each other, and step 4 would let any task on A's host take A out of rotation. So a
// service with a token keeps its endpoint against another service's later claim, also while its task restarts
// (endpoints_tenures.cc).
//
// Some claims cannot be asked for a proof: those of stock serf agents, of keys without a lease, and of all keys while
// etcd is unreachable. Such a claim is "excused", which means that it needs no proof as long as it is live (see
// Claim::Stage).
#pragma once

#include <cstdint>
#include <functional>

#include "announce/messages.h"
#include "base/containers.h"
#include "base/endpoint.h"
#include "base/hash_chains.h"
#include "base/index_set.h"
#include "base/time.h"
#include "sidecar/tasks/tenures.h"

namespace shoal::sidecar {

/// After a doubt, a task has this long to give a proof before its server leaves rotation. The time allows two queries
/// over UDP (200 ms each) and one over TCP (600 ms). A longer time would let more requests reach the wrong program.
inline constexpr Duration kConfirmWithin = 1s;

/// The values are ordered from best to worst.
enum class Ownership : std::uint8_t {
  kOwned,    // The claim is proven or excused.
  kPending,  // The sidecar is waiting for a proof. Meanwhile it moves the server neither into nor out of rotation.
  kDoubted,  // The proof is overdue.
  kTaken,    // Another claim has won the endpoint.
};

/// A Reservation says why another service's tenure keeps a claim from its endpoint. The strongest reason comes last.
enum class Reservation : std::uint8_t {
  kNone,
  kBriefly,       // The other service may be restarting, and the claim is that of an attached server.
  kInUse,         // The other service has a server there.
  kUntilRestart,  // The claim is that of a waiter (see Tenure).
};

/// Describes a task's claim to an endpoint. A task has one claim for each of its backends.
struct Claim {
  enum class Stage : std::uint8_t {
    kLeft,
    kFailed,
    kRejoined,    // The member is back after a failure, but has not announced itself again.
    kRemembered,  // The task is known only from the state file that an earlier sidecar saved.
    // The task is starting or unready, or no HAProxy accepts its server. This stage and all later stages count as
    // "live".
    kBound,
    kDeparting,
    kServing,
  };
  Stage stage = Stage::kLeft;
  bool is_key = false;
  bool has_server = false;  // True if the task has announced itself and has not departed permanently.
  // True if the task has departed but its key still exists, so the task may still be listening.
  bool is_drained_key = false;
  bool is_refused = false;  // True if no HAProxy will accept the task's server.
  bool answers_solicits = false;
  announce::WorkerKind worker = announce::WorkerKind::kUnknown;
  std::uint32_t node = 0;
  // `service` and `gossip` are the endpoint_hash of the worker's endpoint and of the task's gossip endpoint.
  std::uint64_t service = 0;
  std::uint64_t gossip = 0;
  std::uint64_t backend = 0;      // This is a hash of the backend's name.
  std::uint64_t lease_owner = 0;  // Identifies the task that wrote a leased key, and is 0 otherwise.
  std::uint64_t token = 0;        // This is the id of the member's token, or 0 if it has none.
  std::uint64_t run = 0;          // Identifies the start of a task with a token, and is 0 otherwise.
  // Later claims have higher numbers. If a task announces one port for several backends, those claims share a number.
  std::uint64_t order = 0;
  std::uint64_t order_when_gone = 0;

  friend bool operator==(const Claim&, const Claim&) = default;
};

/// Returns 0 if `endpoint` lacks an address or a port.
[[nodiscard]] std::uint64_t endpoint_hash(const Endpoint& endpoint);

/// Holds evidence that was seen in a single HAProxy. It does not affect the task's servers in other HAProxies.
struct LocalEvidence {
  Instant doubted_at = kNever;
  // This field is used only for a server that belongs to no known task. If some task announces that server's endpoint,
  // the server's verdict is kTaken from this time on.
  Instant taken_at = kNever;
  bool is_overdue = false;  // If true, the doubt takes effect at once instead of after kConfirmWithin.

  /// Returns when the doubt takes the server out of rotation, or kNever if there is no doubt. The kConfirmWithin period
  /// starts no earlier than `asked_at`, when the task was asked for a proof.
  [[nodiscard]] Instant closes_at(Instant asked_at = {}) const;
};

struct OwnershipVerdict {
  Ownership ownership = Ownership::kOwned;
  Instant changes_at = kNever;  // The verdict may change at this time even without new evidence.
};

/// Holds a claim together with the evidence for and against it.
class ClaimState {
 public:
  [[nodiscard]] OwnershipVerdict verdict(Instant now, const LocalEvidence& local = {}) const;
  /// Returns the verdict for a server that no task claims.
  [[nodiscard]] static OwnershipVerdict verdict_without_claim(Instant now, const LocalEvidence& local);
  /// Returns when a doubt takes the server out of rotation in the HAProxy that `local` comes from, or kNever.
  [[nodiscard]] Instant closes_at(Instant now, const LocalEvidence& local) const;

  [[nodiscard]] bool is_live() const { return stage() >= Claim::Stage::kBound; }
  [[nodiscard]] bool is_serving() const { return stage() == Claim::Stage::kServing && !is_taken_; }
  [[nodiscard]] bool is_taken() const { return is_taken_; }
  [[nodiscard]] Reservation reservation() const { return reservation_; }
  [[nodiscard]] bool is_reserved() const { return reservation_ != Reservation::kNone; }
  /// Returns true if this member's gossip address is in use by another member, or by another run of the same member.
  [[nodiscard]] bool is_displaced() const { return is_displaced_; }
  /// Returns true if this is a member's claim, and etcd also has a key for the same worker.
  [[nodiscard]] bool has_key() const { return has_key_; }
  [[nodiscard]] bool has_doubt() const { return doubted_since_ != kNever; }
  /// Returns true if the claim has an unresolved doubt and is not excused.
  [[nodiscard]] bool needs_proof(Instant now) const;
  /// Returns true if this is a key's claim that has a doubt, and is excused only because etcd is unreachable. The key's
  /// server gets requests only if the backend has too few other servers.
  [[nodiscard]] bool is_unproven() const { return is_unproven_; }
  /// Returns true if the claim was loaded from the state file and the sidecar is still waiting for its first proof.
  [[nodiscard]] bool is_withheld(Instant now) const { return now < withheld_until_; }
  [[nodiscard]] bool was_proven_since(Instant since) const { return proved_at_ != kNever && proved_at_ >= since; }
  /// Returns true if the only proof for this leased key is that the key existed when the sidecar started. That is weak
  /// evidence, because a dead task's key also exists until its lease expires.
  [[nodiscard]] bool is_only_found() const { return is_only_found_ && claim_.lease_owner != 0; }
  [[nodiscard]] bool is_endpoint_proven() const { return was_proven_since(arrived_at_); }
  [[nodiscard]] bool is_asked() const { return asked_since_ != kNever; }
  [[nodiscard]] Instant asked_since() const { return asked_since_; }
  [[nodiscard]] bool awaits_renewal() const { return claim_.is_key && is_asked() && is_live(); }
  /// Returns true if the sidecar stopped waiting for this key's lease renewal less than `within` ago. Callers normally
  /// raise one doubt when an endpoint stops accepting connections, and another when it recovers. They skip the second
  /// doubt if this returns true, so that one outage does not cost two waits. With a much larger `within`, a separate
  /// outage could pass without a proof.
  [[nodiscard]] bool has_just_waited(Instant now, Duration within = 2s) const {
    return wait_ended_at_ != kNever && now - wait_ended_at_ < within;
  }
  /// Returns the time by which a restarted task is expected to announce this endpoint again. This applies to `shoal
  /// task --attach`, where the worker runs independently and outlives the task.
  [[nodiscard]] Instant successor_due() const { return successor_due_; }
  /// Returns a counter that increases whenever earlier test connections to the endpoint become invalid.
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
  Instant doubted_at_{};            // This is the time of the latest doubt.
  Instant doubted_since_ = kNever;  // This is the time of the oldest unresolved doubt.
  Instant closes_at_ = kNever;      // Without a proof, the server leaves rotation in every HAProxy at this time.
  Instant asked_since_ = kNever;
  Instant wait_ended_at_ = kNever;
  Instant withheld_until_{};
  Instant successor_due_{};
  // Keys with the same backend and endpoint form a queue, ordered by this time, and the first key gets the server. A
  // key joins the queue on arrival, and moves to the back if another key gives a proof first after a doubt.
  Instant queued_at_{};
  // Until this time, the key cannot be excused, because another task's key names the same endpoint for a different
  // backend.
  Instant unexcused_until_{};
  // Until this time, the verdict is kTaken even if the lease is renewed, because another task has written a newer key
  // for the same endpoint.
  Instant barred_until_{};
  std::uint32_t epoch_ = 0;
  bool is_displaced_ = false;
  bool is_unproven_ = false;
  bool is_only_found_ = false;
  // The following fields are derived from the other claims to the same endpoint, and from its tenures.
  Seniority seniority_{};
  Reservation reservation_ = Reservation::kNone;
  Reservation told_reservation_ = Reservation::kNone;  // This was the reservation when a change was last reported.
  bool is_taken_ = false;
  bool is_duplicate_ = false;  // True if this key is ignored because a gossip member claims the same endpoint.
  bool is_queued_ = false;     // True if this key is only waiting behind another key of its backend.
  bool has_key_ = false;
  bool is_excused_by_key_ = false;
};

/// Stores all claims. A claim's index is the index of its task's record in the Registry.
class Endpoints {
 public:
  static constexpr std::uint32_t kNone = NameIndex::kNone;
  enum class Doubt : std::uint8_t {
    kLocal,       // Only servers whose LocalEvidence records a doubt leave rotation.
    kEverywhere,  // The claim's server leaves rotation in every HAProxy after kConfirmWithin.
    kCertain,     // The claim's server leaves rotation in every HAProxy at once.
  };

  explicit Endpoints(std::size_t capacity);

  /// Records when the sidecar has started.
  void on_start(Instant now);
  /// Must be called after each change to the task's record.
  void update(Instant now, std::uint32_t index, const Claim& claim);
  void release(Instant now, std::uint32_t index);

  void doubt(Instant now, std::uint32_t index, Doubt doubt);
  /// Records that the task has responded to a query sent at `asked_at`. A doubt raised after `asked_at` remains. Does
  /// nothing before the claim's `unexcused_until_`, when only `on_renewal` counts as a proof.
  void prove(Instant now, std::uint32_t index, Instant asked_at);
  /// Raises a doubt again that was cleared only because the sidecar found this key at startup. Finding the key is too
  /// weak a proof, because a dead task's key also exists until its lease expires.
  void restore_doubt(Instant now, std::uint32_t index);
  void on_renewal(Instant now, std::uint32_t index);
  /// Records that the member has responded from its gossip address, and marks other members with that address as
  /// displaced. Returns false and changes nothing if one of those members has responded to a more recent query.
  [[nodiscard]] bool on_gossip_answer(Instant now, std::uint32_t index, Instant asked_at);
  void set_displaced(Instant now, std::uint32_t index, bool is_displaced);
  void expect_successor(Instant now, std::uint32_t index);
  /// Keeps the server of a claim from the state file from entering rotation until the first proof or `until`, whichever
  /// comes first.
  void withhold(std::uint32_t index, Instant until);

  [[nodiscard]] const Tenures& tenures() const { return tenures_; }
  /// Call this for each tenure of the state file, before any claim arrives.
  void restore_tenure(Instant now, const SavedTenure& saved);
  void end_tenures(Instant now, const std::function<bool(std::uint64_t token)>& is_revoked);

  // Returns true if the claim can be asked for a proof.
  [[nodiscard]] bool can_ask(std::uint32_t index) const;
  /// Requests a proof without raising a doubt. Does nothing if `can_ask(index)` is false.
  void ask(Instant now, std::uint32_t index);
  /// Pops the next node that must be sent a query for a proof. Returns false when none is left.
  [[nodiscard]] bool take_asked(std::uint32_t& node) { return asked_nodes_.take(node); }
  /// Returns a counter that increases whenever the sidecar starts to wait for a key's lease renewal.
  [[nodiscard]] std::uint64_t lease_questions() const { return lease_questions_; }
  /// Stops waiting for the renewal of the key's lease.
  void excuse(Instant now, std::uint32_t index);
  [[nodiscard]] bool can_ask_leases() const { return can_ask_leases_; }
  /// Records whether etcd responds to queries about leases. Keys are excused only after `can_ask` has been false for a
  /// few seconds, because one failed call or a leader election is not an outage.
  void set_can_ask_leases(Instant now, bool can_ask);
  /// Records that the etcd watch has broken. Until leases can be queried again, the sidecar assumes that it would miss
  /// the deletion of a key.
  void on_watch_lost(Instant now);
  void on_deadline(Instant now);
  [[nodiscard]] Instant next_deadline() const { return earlier(excuse_keys_at_, tenures_.next_deadline()); }

  [[nodiscard]] const ClaimState& operator[](std::uint32_t index) const { return states_[index]; }
  /// Calls `visit(index)` for each claim to the endpoint.
  template <typename Visit>
  void each_at(const Endpoint& endpoint, Visit&& visit) const {
    by_service_.each(endpoint_hash(endpoint), visit);
  }
  /// Returns a live claim to the endpoint, preferring a member's claim to a key's, or kNone if there is none.
  [[nodiscard]] std::uint32_t occupant(const Endpoint& endpoint) const;
  /// Returns the last time that a member failed or a key disappeared.
  [[nodiscard]] Instant last_failure_at() const { return last_failure_at_; }

  /// Pops the next claim whose verdict may have changed. Returns false when none is left.
  [[nodiscard]] bool take_changed(std::uint32_t& index) { return changed_.take(index); }
  [[nodiscard]] bool has_changed() const { return !changed_.empty(); }

 private:
  [[nodiscard]] static bool speaks_for(const ClaimState& member, const ClaimState& key);
  [[nodiscard]] static bool keeps_against(const ClaimState& holder, const ClaimState& later);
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

  // The next methods are in endpoints_tenures.cc.
  [[nodiscard]] static bool wants_endpoint(const ClaimState& state);
  [[nodiscard]] bool any_at(std::uint64_t service, const std::function<bool(const ClaimState&)>& holds) const;
  [[nodiscard]] bool is_forfeit(Instant now, std::uint64_t service, const Tenure& tenure) const;
  /// Sets the seniority and the reservation of each claim to the endpoint.
  void apply_tenures(Instant now, std::uint64_t service);
  void reserve_for(Instant now, std::uint64_t service, Tenure& tenure);
  /// Gives a tenure to each service that has won the endpoint.
  void grant_tenures(Instant now, std::uint64_t service);

  FixedVector<ClaimState> states_;
  HashChains by_service_;
  HashChains by_gossip_;
  IndexSet changed_;
  IndexSet asked_nodes_;
  Tenures tenures_;
  Instant tasks_met_at_{};
  std::uint64_t lease_questions_ = 0;
  Instant last_failure_at_{};
  Instant excuse_keys_at_ = kNever;
  Instant watched_since_ = kNever;  // The etcd watch has run without interruption since this time.
  bool has_watched_ = false;
  bool can_ask_leases_ = false;
};

}  // namespace shoal::sidecar
