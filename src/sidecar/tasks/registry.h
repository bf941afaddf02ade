// What the sidecar knows of each node: the member's address and status as gossip says, the task's last word, and what
// it claims beside that. Records only: who owns an address is endpoints.h's to say, and what becomes of a server
// decide.h's.
//
//   start       one life of a task, told apart by start_id (0 = a Go peer)
//   word        one announce, solicit answer or depart; within a start the highest seq is the last word
//   claim       a word that waits until the member has confirmed that it is its own
//   place       address:port; the address is always the member's own
//
// A task may join several backends. For its first one there is the record that `find` gives; each further one is a
// record of its own, in a chain behind that. The member is the same for all of them, each has its own last word and
// server.
#pragma once

#include <cstdint>
#include <string_view>
#include <utility>

#include "announce/messages.h"
#include "base/containers.h"
#include "base/endpoint.h"
#include "base/index_set.h"
#include "base/member_status.h"
#include "base/quota.h"
#include "base/time.h"
#include "haproxy/runtime/runtime_codec.h"
#include "sidecar/tasks/endpoints.h"
#include "sidecar/tasks/freshness.h"
#include "sidecar/tasks/last_pool.h"
#include "sidecar/tasks/task_record.h"

namespace shoal::sidecar {

/// Of the names that shoal gives its servers, not counting a backup's suffix.
inline constexpr std::size_t kServerNameMax = 64;

/// What a key of etcd says is kept as if a node of this name and the key's had announced it. Where gossip knows a task
/// at the same place, the task's word counts.
inline constexpr std::string_view kKeyNodePrefix = "etcd:";

struct RegistryOptions {
  std::uint32_t members_max = 10000;
  std::uint32_t tombstones_max = 10000;  // Full: the oldest goes.
  Duration tombstone_life = 24h;
  announce::PoolName default_pool{"shoal"};
  FixedString<32> server_prefix{"shoal-"};
};

/// For HashChains: never 0.
[[nodiscard]] std::uint64_t server_hash(std::string_view backend, std::string_view name);

/// Returns the part of a server's name that stays the same when its task changes its port: "shoal-web-k3x" of
/// "shoal-web-k3x_8081".
[[nodiscard]] std::string_view server_stem(std::string_view name);

/// As it goes into the last pool's file.
[[nodiscard]] LastServer to_last_server(const TaskRecord& record);

/// What became of a word.
enum class WordVerdict : std::uint8_t {
  kTaken,
  kStale,  // An older start, an older seq, or a start that has departed. Nothing changed.
  kFull,   // No room for another node. Nothing changed.
};

class Registry {
 public:
  static constexpr std::uint32_t kNone = NameIndex::kNone;
  static constexpr std::size_t kFurtherMax = 32;  // Of one member, over all its starts until it is forgotten.

  explicit Registry(const RegistryOptions& options);

  /// The node's first record, or kNone when there is no room for it.
  std::uint32_t on_member(Instant now, std::string_view node, const IpAddress& addr, MemberStatus status);
  /// The node's record for a backend beside its first one. kNone: there is no room for it. REQUIRES: `first` is its
  /// first.
  std::uint32_t find_or_add_further(std::uint32_t first, const announce::PoolName& pool);
  /// Calls `visit(index)` for the node's first record and for each further one. REQUIRES: `first` is its first.
  template <typename Visit>
  void each_of_node(std::uint32_t first, Visit&& visit) const {
    for (std::uint32_t i = first; i != kNone; i = records_[i].next) visit(i);
  }
  template <typename Condition>
  [[nodiscard]] bool any_of_node(std::uint32_t first, Condition&& holds) const {
    while (first != kNone && !holds(first)) first = records_[first].next;
    return first != kNone;
  }
  /// An operator's wish for the node's servers. An unknown node has none.
  void set_wish(std::string_view node, announce::Wish wish);
  /// The key of the node `from` has moved to another port, where the record `to` stands for it.
  void on_key_moved(Instant now, std::string_view from, std::uint32_t to);
  /// A server of the last pool: as if its node were there and had announced it, until gossip says otherwise.
  std::uint32_t remember(Instant now, const LastServer& server);
  /// A word whose origin is beyond doubt. A nonce shows that it was said just now.
  [[nodiscard]] WordVerdict on_announcement(Instant now, std::string_view node, const announce::Announcement& word);
  [[nodiscard]] WordVerdict on_departure(Instant now, std::string_view node, const announce::Departure& word);

  [[nodiscard]] const StartHistory& starts() const { return starts_; }
  /// News that came in the node's name. False: it is a claim until `confirm`, and what was known still counts.
  bool take(Instant now, std::uint32_t index, const announce::Announcement& word);
  void take(Instant now, std::uint32_t index, const announce::Departure& word);
  /// The member has said at its own address that this start is its own, in answer to `nonce` if it is not 0: for all
  /// its backends. REQUIRES: `first` is the node's first record.
  void confirm(Instant now, std::uint32_t first, std::uint64_t start_id, std::uint64_t nonce);
  /// The connection that the task held to us has ended: until it shows that it is there, its servers leave rotation if
  /// their places refuse. False when that says nothing: it has no server, or is leaving, or gone. REQUIRES: `first` is
  /// the node's first record.
  bool cut(Instant now, std::uint32_t first);
  /// It is there after all.
  void mend(std::uint32_t first);
  /// If its endpoint could not be reached, the next probe does not wait.
  void probe_again(Instant now, std::uint32_t index) {
    if (!records_[index].reachability.has_failed()) return;
    records_[index].reachability.end_wait(now);
    changed_.insert(index);
  }
  /// Its host has fallen silent, or answers again.
  void on_silence_changed(std::uint32_t index) {
    records_[index].reachability.reset();
    mark_changed(index);
  }

  /// Records the id of the token that the node has proved, or 0. REQUIRES: `first` is the node's first record.
  void set_token(std::uint32_t first, std::uint64_t token);
  /// Counts the records of each token. A token that has used up its half gets no further record.
  [[nodiscard]] const Quota& quota() const { return quota_; }
  /// After each change of the node's GossipPeer. REQUIRES, as do the next two: `first` is its first record.
  void set_gossip_address(Instant now, std::uint32_t first, const Endpoint& address);
  /// The task has answered, with our nonce, a solicit that was sent to its gossip address at `asked_at`.
  void on_answer(Instant now, std::uint32_t first, const announce::Announcement& answer, Instant asked_at);
  /// Another task has answered there.
  void on_answer_of_another(Instant now, std::uint32_t first, const announce::Announcement& answer);
  /// The record's task has no backend that it has not announced yet.
  [[nodiscard]] bool knows_all_backends(std::uint32_t index) const;
  /// Returns true if the task has joined the cluster, but has not announced a server since it last started.
  [[nodiscard]] bool is_new_start(const TaskRecord& node) const;

  /// Some word of the node waits for `confirm`.
  [[nodiscard]] bool has_claim(std::uint32_t first) const;
  /// The member has named this start as the one that lives: what others have claimed is void.
  void drop_other_claims(std::uint32_t first, std::uint64_t start_id);
  /// What the node has confirmed has to be confirmed again. REQUIRES: `first` is its first record.
  void revoke_confirmations(std::uint32_t first);
  /// The same for its first backend alone.
  void revoke_first_confirmation(std::uint32_t first) { records_[first].confirmation.revoke(); }
  /// That a start has answered a solicit no longer confirms what it announces.
  void forget_answer(std::uint32_t first) { records_[first].confirmation.set_answered_start(0); }
  /// Whether the record's word could be served: allowed, and its pool exists. The core knows; true until it says
  /// otherwise.
  void set_servable(Instant now, std::uint32_t index, bool servable);
  /// REQUIRES: it is reaped, nothing of it is left in HAProxy, and no further record is behind it.
  void forget(Instant now, std::uint32_t index);

  [[nodiscard]] Endpoints& endpoints() { return endpoints_; }
  [[nodiscard]] const Endpoints& endpoints() const { return endpoints_; }
  [[nodiscard]] const ClaimState& claim_of(const TaskRecord& record) const { return endpoints_[record.index]; }
  /// The first record of the same node.
  [[nodiscard]] const TaskRecord& node_of(const TaskRecord& record) const { return records_[first_of(record.index)]; }
  /// The record that has, or had, this place in this pool: rather one that wants requests there, then one that has not
  /// departed.
  [[nodiscard]] std::uint32_t find_place(std::string_view pool, const Endpoint& place) const;

  /// Records that the last words changed, others' included (a place that went from one task to another): call until
  /// false.
  [[nodiscard]] bool take_changed(std::uint32_t& index);
  /// The last node for which there was no room; once. Empty: none since the last time.
  [[nodiscard]] announce::NodeName take_refused() { return std::exchange(refused_, announce::NodeName{}); }
  /// One of the two has something.
  [[nodiscard]] bool has_changed() const { return !changed_.empty() || endpoints_.has_changed() || !refused_.empty(); }

  [[nodiscard]] std::uint32_t find(std::string_view node) const;
  /// The record whose server has this name in this pool.
  [[nodiscard]] std::uint32_t find_server(std::string_view pool, std::string_view server) const;
  /// Returns the record whose present start had a server of this name at another port, or kNone.
  [[nodiscard]] std::uint32_t find_moved(std::string_view pool, std::string_view server) const;
  /// The record's server cannot have its name because the same task has announced this backend already.
  [[nodiscard]] bool is_announced_twice(const TaskRecord& record) const;
  [[nodiscard]] std::size_t size() const { return records_.size(); }  // Unused records included: look at `used`.
  [[nodiscard]] std::size_t capacity() const { return records_.capacity(); }
  [[nodiscard]] TaskRecord& operator[](std::uint32_t index) { return records_[index]; }
  [[nodiscard]] const TaskRecord& operator[](std::uint32_t index) const { return records_[index]; }
  /// Grows with whatever may change what is wanted.
  [[nodiscard]] std::uint64_t changes() const { return changes_; }
  [[nodiscard]] std::uint64_t refused_full() const { return refused_full_; }

  [[nodiscard]] std::string_view server_prefix() const { return options_.server_prefix; }
  /// The name that this start of the node has in each of its backends; `port` names the start of a Go peer.
  /// A task that has moved to another port has "_PORT" in the name.
  [[nodiscard]] haproxy::ServerName server_name(std::string_view node, std::uint64_t start_id, std::uint16_t port,
                                                bool is_backup = false, bool has_moved = false) const;

 private:
  /// Of the same node.
  [[nodiscard]] std::uint32_t first_of(std::uint32_t index) const {
    return records_[index].is_further() ? records_[index].first : index;
  }
  std::uint32_t find_or_add(std::string_view node);
  std::uint32_t add_fact(std::string_view node);
  void set_member(Instant now, std::uint32_t index, const IpAddress& addr, MemberStatus status);
  void end_start(Instant now, std::uint32_t index);
  void end_other_starts(Instant now, std::uint32_t first);
  [[nodiscard]] bool is_confirmed(std::uint32_t index, std::uint64_t start_id) const;
  [[nodiscard]] std::uint64_t order_of(std::uint32_t index, const announce::Announcement& word);
  void accept(Instant now, std::uint32_t index, const announce::Announcement& word);
  void take_word(Instant now, std::uint32_t index, const announce::Announcement& word);
  void take_server_name(std::uint32_t index, const haproxy::ServerName& server);
  void mark_changed(std::uint32_t index);
  /// Tells Endpoints what the record says now.
  void update_claim(Instant now, std::uint32_t index);
  void expect_successor(Instant now, const IpAddress& addr, const announce::Announcement& answer);

  RegistryOptions options_;
  Pool<TaskRecord> records_;
  Endpoints endpoints_;
  IndexSet changed_;
  announce::NodeName refused_;  // Not told yet; empty = none.
  NameIndex by_node_;           // First records.
  HashChains by_server_;        // By pool and the stem of the name.
  StartHistory starts_;
  Quota quota_;
  std::uint64_t announced_ = 0;
  std::uint64_t changes_ = 0;
  std::uint64_t refused_full_ = 0;
};

}  // namespace shoal::sidecar
