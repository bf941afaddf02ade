// What the sidecar knows of each node: the member's address and status as gossip says, the task's last word, and what
// it claims beside that. Facts only; what to do about them is desired_state.h's, what to answer the task answers.h's.
//
//   start       one life of a task, told apart by start_id (0 = a Go peer)
//   word        one announce, solicit answer or depart; within a start the highest seq is the last word
//   claim       a word that waits until the member has confirmed that it is its own
//   place       address:port; the address is always the member's own
//   tombstone   what is remembered of a start that departed or was forgotten, so that a late word cannot revive it
//
// A task may join several backends. For its first one there is the fact that `find` gives; each further one is a fact
// of its own, in a chain behind that. The member is the same for all of them, each has its own last word and server.
#pragma once

#include <cstdint>
#include <optional>
#include <string_view>
#include <utility>

#include "announce/messages.h"
#include "base/containers.h"
#include "base/endpoint.h"
#include "base/index_set.h"
#include "base/member_status.h"
#include "base/time.h"
#include "haproxy/runtime_codec.h"
#include "sidecar/admission.h"
#include "sidecar/connects.h"
#include "sidecar/last_pool.h"

namespace shoal::sidecar {

/// Of the names that shoal gives its servers.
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

/// How far the service's place has been shown to answer.
enum class Reach : std::uint8_t { kUnknown, kAsked, kReached, kFailed };

struct Fact {
  announce::NodeName node;
  bool used = false;
  std::uint32_t first =
      NameIndex::kNone;                   // Of a further backend: the node's first fact. Its `word.pool` never changes.
  std::uint32_t next = NameIndex::kNone;  // The next further one of the same node.

  bool is_member = false;
  MemberStatus status = MemberStatus::kReaped;
  IpAddress addr;
  Instant gone_since = kNever;       // When it failed or left; kNever while it is there.
  Instant back_since = kNever;       // When it was there again after that.
  bool failed_last = false;          // It failed rather than left; also once it has been reaped.
  bool by_key = false;               // A key tells of it, not gossip (kKeyNodePrefix).
  std::optional<TagMarks> tags;      // As gossip tells them; none before it has.
  bool vouched = false;              // A key that was there before it failed, and still is, has its place.
  Instant doubted_until{};           // Before that its key's absence is no proof: it leaves only if its place refuses.
  std::uint64_t last_when_gone = 0;  // The highest `order` of all when it failed or left.

  bool has_word = false;
  announce::Announcement word;  // `pool` is filled in; a depart fills port, pool and generation.
  bool departed = false;        // Final for its start; for a while: word.state is kDeparting without this.
  bool needs_word = false;      // Failed or left since the last word: that word does not count any more.
  bool shadowed = false;        // Another has its place: among tasks the last one accepted, among keys the first.
  announce::Wish wish = announce::Wish::kNone;  // An operator's, by way of the task's tag.
  bool name_taken = false;                      // Another node holds the server's name.
  bool servable = true;                         // Could be served at all; a word that cannot takes nobody's place.
  bool is_refused = false;                      // By haproxy.backend.NAME.members, and counted.
  Instant ready_since = kNever;                 // As which it has announced itself without a break.
  bool ready_told = false;                      // That it has, as an event.
  std::uint64_t order = 0;                      // Of the first announcements: who came later has the higher.
  haproxy::ServerName server;                   // Empty without a word.

  Reach reach = Reach::kUnknown;
  std::uint64_t connect = 0;  // With kAsked: the one that will tell.
  ConnectResult reach_result = ConnectResult::kConnected;
  std::uint32_t reach_failures = 0;
  Instant reach_retry_at = kNever;

  bool server_changed = false;  // By the last word: what stands under the old name is nobody's. The core clears it.

  // The conversation with the member: queries.h and solicits.h. What is not about a word stands in the first fact
  // alone.
  bool may_speak = false;             // Gossip tells of it: it is no key, and not only remembered.
  bool is_shoal = false;              // Understands shoal's own fields.
  bool is_task = false;               // Tag role=task: gets solicits.
  bool solicit_wanted = false;        // In the queue of those to be solicited ...
  bool solicit_wanted_first = false;  // ... and in that of claims.
  bool confirmed = false;             // It has said itself, at this address, that the word's start is its own.
  bool has_claim = false;             // `claimed` waits for that.
  std::uint64_t answered_start = 0;   // Which start has answered a solicit at this address, ready or not; 0 = none.
  Endpoint gossip;                    // Its queries come from there, and solicits go there.
  Instant alive_since{};              // There, and without a suspicion.
  Instant claimed_at{};
  announce::Announcement claimed;
  std::uint64_t lifeline = 0;  // The connection that the task holds to us; 0 = none.
  Instant cut_since = kNever;  // That one has ended, and the task has not shown yet that it is still there.

  [[nodiscard]] bool is_further() const { return first != NameIndex::kNone; }
  [[nodiscard]] Endpoint place() const { return Endpoint{addr, word.port}; }
  /// For good or for a while.
  [[nodiscard]] bool departs() const { return departed || word.state == announce::TaskState::kDeparting; }
  [[nodiscard]] bool is_there() const {
    return is_member &&
           (status == MemberStatus::kAlive || status == MemberStatus::kSuspect || status == MemberStatus::kRemembered);
  }
};

/// As it goes into the last pool's file.
[[nodiscard]] LastServer to_last_server(const Fact& fact);

/// What a word is beside those that are known of its node. There is no other rule of what is fresh.
enum class Freshness : std::uint8_t {
  kNews,
  kRepeat,        // The last word again.
  kAgain,         // The last word of one that was gone since: news if it is said now, and no late copy.
  kEarlierStart,  // Of another start, with a smaller number than the present one's: news if that is the one that lives.
  kStale,
  kDeparted,  // Its start has departed for good.
};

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

  /// The node's first fact, or kNone when there is no room for it.
  std::uint32_t on_member(Instant now, std::string_view node, const IpAddress& addr, MemberStatus status);
  /// The node's fact for a backend beside its first one. kNone: there is no room for it. REQUIRES: `first` is its
  /// first.
  std::uint32_t find_or_add_further(std::uint32_t first, const announce::PoolName& pool);
  /// Calls `visit(index)` for the node's first fact and for each further one. REQUIRES: `first` is its first.
  template <typename Visit>
  void each_of_node(std::uint32_t first, Visit&& visit) const {
    for (std::uint32_t i = first; i != kNone; i = facts_[i].next) visit(i);
  }
  /// An operator's wish for the node's servers. An unknown node has none.
  void set_wish(std::string_view node, announce::Wish wish);
  /// A server of the last pool: as if its node were there and had announced it, until gossip says otherwise.
  std::uint32_t remember(Instant now, const LastServer& server);
  /// A word whose origin is beyond doubt. A nonce shows that it was said just now.
  [[nodiscard]] WordVerdict on_announcement(Instant now, std::string_view node, const announce::Announcement& word);
  [[nodiscard]] WordVerdict on_departure(Instant now, std::string_view node, const announce::Departure& word);

  [[nodiscard]] Freshness freshness(Instant now, const Fact& fact, const announce::Announcement& word) const;
  [[nodiscard]] Freshness freshness(Instant now, const Fact& fact, const announce::Departure& word) const;
  /// News that came in the node's name. False: it is a claim until `confirm`, and what was known still counts.
  bool take(Instant now, std::uint32_t index, const announce::Announcement& word);
  void take(Instant now, std::uint32_t index, const announce::Departure& word);
  /// The member has said at its own address that this start is its own, in answer to `nonce` if it is not 0: for all
  /// its backends. False when that was known, or there is nothing to confirm. REQUIRES: `first` is the node's first
  /// fact.
  bool confirm(Instant now, std::uint32_t first, std::uint64_t start_id, std::uint64_t nonce);
  /// The connection that the task held to us has ended: until it shows that it is there, its servers leave rotation if
  /// their places refuse. False when that says nothing: it has no server, or is leaving, or gone. REQUIRES: `first` is
  /// the node's first fact.
  bool cut(Instant now, std::uint32_t first);
  /// It is there after all.
  void mend(std::uint32_t first);
  /// Some word of the node waits for that.
  [[nodiscard]] bool has_claim(std::uint32_t first) const;
  /// The member has named this start as the one that lives: what others have claimed is void.
  void drop_other_claims(std::uint32_t first, std::uint64_t start_id);
  /// Whether the fact's word could be served: allowed, and its pool exists. The core knows; true until it says
  /// otherwise.
  void set_servable(std::uint32_t index, bool servable);
  /// REQUIRES: it is reaped, nothing of it is left in HAProxy, and no further fact is behind it.
  void forget(Instant now, std::uint32_t index);
  /// Whether this is the place of a task that is there, whatever it wants: who answers there is that one.
  [[nodiscard]] bool is_taken(const Endpoint& place) const;

  /// The fact that has, or had, this place in this pool: rather one that wants requests there, then one that has not
  /// departed.
  [[nodiscard]] std::uint32_t find_place(std::string_view pool, const Endpoint& place) const;

  /// Facts that the last words changed, others' included (a place that went from one task to another): call until
  /// false.
  [[nodiscard]] bool take_changed(std::uint32_t& index);
  /// The last node for which there was no room; once. Empty: none since the last time.
  [[nodiscard]] announce::NodeName take_refused() { return std::exchange(refused_, announce::NodeName{}); }
  /// One of the two has something.
  [[nodiscard]] bool has_changed() const { return !changed_.empty() || !refused_.empty(); }

  [[nodiscard]] std::uint32_t find(std::string_view node) const;
  /// The fact whose server has this name in this pool.
  [[nodiscard]] std::uint32_t find_server(std::string_view pool, std::string_view server) const;
  /// The fact's server cannot have its name because the same task has announced this backend already.
  [[nodiscard]] bool is_announced_twice(const Fact& fact) const;
  [[nodiscard]] std::size_t size() const { return facts_.size(); }  // Unused records included: look at `used`.
  [[nodiscard]] std::size_t capacity() const { return facts_.capacity(); }
  [[nodiscard]] Fact& operator[](std::uint32_t index) { return facts_[index]; }
  [[nodiscard]] const Fact& operator[](std::uint32_t index) const { return facts_[index]; }
  /// Grows with whatever may change what is wanted.
  [[nodiscard]] std::uint64_t changes() const { return changes_; }
  [[nodiscard]] std::uint64_t refused_full() const { return refused_full_; }
  [[nodiscard]] std::uint64_t stale_words() const { return stale_words_; }

  /// The name that this start of the node has in each of its backends; `port` names the start of a Go peer.
  [[nodiscard]] haproxy::ServerName server_name(std::string_view node, std::uint64_t start_id,
                                                std::uint16_t port) const;

 private:
  struct Tombstone {
    std::uint64_t start = 0;  // See start_key.
    std::uint64_t seq = 0;
    bool departed = false;
    Instant until;
  };

  using ServerKey = FixedString<200>;

  /// Of the same node.
  [[nodiscard]] std::uint32_t first_of(std::uint32_t index) const {
    return facts_[index].is_further() ? facts_[index].first : index;
  }
  std::uint32_t find_or_add(std::string_view node);
  std::uint32_t add_fact(std::string_view node);
  void set_member(Instant now, std::uint32_t index, const IpAddress& addr, MemberStatus status);
  bool confirm_one(Instant now, std::uint32_t index, std::uint64_t start_id, std::uint64_t nonce);
  void end_other_starts(Instant now, std::uint32_t first);
  [[nodiscard]] bool is_confirmed(std::uint32_t index, std::uint64_t start_id) const;
  [[nodiscard]] std::uint64_t order_of(std::uint32_t index, std::uint64_t start_id);
  [[nodiscard]] Freshness freshness_of_start(Instant now, const Fact& fact,
                                             const announce::Generation& generation) const;
  [[nodiscard]] announce::Announcement filled_in(announce::Announcement word) const;
  void accept(Instant now, std::uint32_t index, const announce::Announcement& word);
  void take_word(Instant now, std::uint32_t index, const announce::Announcement& word);
  void free_server_name(std::uint32_t index);
  void take_server_name(std::uint32_t index, const haproxy::ServerName& server);
  [[nodiscard]] static ServerKey server_key(std::string_view pool, std::string_view server);
  [[nodiscard]] ServerKey server_key(std::uint32_t index) const;
  void mark_changed(std::uint32_t index);
  void set_place_key(std::uint32_t index);
  [[nodiscard]] static std::uint64_t place_key(const Endpoint& place);
  void settle_places(const Endpoint& place);
  [[nodiscard]] static std::uint64_t keys_overruled(const Fact& fact);
  [[nodiscard]] static bool speaks(const Fact& fact);
  [[nodiscard]] static bool wants_its_place(const Fact& fact);
  void bury(Instant now, const Fact& fact);
  [[nodiscard]] static std::uint64_t start_key(const Fact& fact, std::uint64_t start_id);

  RegistryOptions options_;
  Pool<Fact> facts_;
  FixedVector<std::uint64_t> place_keys_;  // Of each fact, side by side: searched on every new word.
  IndexSet changed_;
  announce::NodeName refused_;  // Not told yet; empty = none.
  NameIndex by_node_;           // First facts.
  NameIndex by_server_;         // By pool and name.
  Ring<Tombstone> tombstones_;
  std::uint64_t announced_ = 0;
  std::uint64_t changes_ = 0;
  std::uint64_t refused_full_ = 0;
  std::uint64_t stale_words_ = 0;
};

}  // namespace shoal::sidecar
