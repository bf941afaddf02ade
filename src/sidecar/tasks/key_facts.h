// From the keys of a store (etcd) to facts for the core: each place that a key tells is a node of its own, there while
// a key says so, called failed once none does. What becomes of its server then is the core's affair (decide.h).
//
//   web-1 = 10.0.3.7:8080      node "etcd:web-1"
//   web-1 = 10.0.3.9:8080      node "etcd:web-1:2" comes, and "etcd:web-1" is called failed; once the new one serves it
//                              has left
//
// So a key that moves has its new server before the old one has to leave. The last pool's file brings the nodes
// back as they were called.
#pragma once

#include <cstddef>
#include <deque>
#include <map>
#include <optional>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "announce/messages.h"
#include "base/endpoint.h"
#include "base/time.h"
#include "sidecar/tasks/registry.h"

namespace shoal::sidecar {

/// What stands under a key.
struct KeyValue {
  Endpoint place;
  announce::PoolName pool;  // Empty: the sidecar's default pool.
  std::uint16_t weight = 100;
  bool draining = false;
  std::uint64_t owner = 0;  // The same for all keys of one task (owner_of_key); 0 = the key has no lease.
  announce::BackendRole role{};
  friend bool operator==(const KeyValue&, const KeyValue&) = default;
};

/// Returns true if the same task has only taken another port, as it does when it renews its worker.
[[nodiscard]] bool is_port_change(const KeyValue& before, const KeyValue& after);

/// Names and values of a key's tags.
using KeyTags = std::vector<std::pair<std::string, std::string>>;

/// A task's keys are NODE and NODE.BACKEND. Never 0.
[[nodiscard]] std::uint64_t owner_of_key(std::string_view key, std::string_view backend);

/// One word for Core::on_key.
struct KeyFact {
  announce::NodeName node;
  MemberStatus status = MemberStatus::kAlive;  // Or kFailed, kLeft, kReaped; then only the value's place counts.
  KeyValue value;
  Instant doubted_until{};    // With kFailed: the store has just been away, and whoever lives may be on his way back.
  bool is_withdrawn = false;  // With kFailed: its task has said that it deleted the key in order to leave.
  bool is_unready = false;    // With kFailed: its task has said that it deleted the key because its worker is unready.
  announce::NodeName moved_from{};  // With kAlive: this node stood for the same task at its previous port.
};

/// For Core::on_lease. A key with a lease confirms its endpoint by a renewal (endpoints.h).
struct LeaseFact {
  enum class Kind : std::uint8_t {
    kCanAsk,     // Of all leases.
    kCannotAsk,  // Likewise: etcd is away, or refuses.
    kWatchLost,  // Likewise, and no key is seen to go until the next kCanAsk.
    kRenewed,    // Since the record's lapse; or its key was put again.
    kLongWait,   // Its next renewal may be far off.
    kReturning,  // The task of the withdrawn key says that it is in a planned renewal.
    kNotReturning,
  };
  Kind kind = Kind::kCannotAsk;
  std::uint32_t record = 0;
};

class KeyFacts {
 public:
  struct Options {
    std::size_t prefix_size = 6;   // Of haproxy.server_prefix: the names are made to fit behind it.
    std::size_t nodes_max = 7500;  // Above it those that are gone are forgotten early.
    Duration forget_after = 10min;
  };
  explicit KeyFacts(const Options& options) : options_(options) {}

  /// The store was away until now: a key that is missing before `until` is not to be believed too soon.
  void doubt(Instant until) { doubted_until_ = until; }
  /// A node of the last pool, before the first reading.
  void remember(std::string_view node, const Endpoint& place);
  /// False: the key has this value and these tags already.
  bool put(Instant now, std::string_view key, const KeyValue& value, const KeyTags& tags = {});
  /// False: there was no such key, or never a good value under it.
  bool remove(Instant now, std::string_view key);
  /// The task of a node whose key is gone has said that it deleted the key itself: to leave, or for being unready.
  void on_deleted_on_purpose(std::string_view node, bool is_leaving);
  /// The first whole reading has been put: what was remembered and is not there is gone.
  void settle(Instant now);
  void on_deadline(Instant now);
  [[nodiscard]] Instant next_deadline() const;

  /// Of each key that has moved, and whose new server is in rotation as `serves(node)` says, the old one has left.
  template <typename Serves>
  void end_moves(Serves&& serves) {
    std::erase_if(moves_, [&](const Move& move) {
      if (!is_live(move.to) || is_live(move.from)) return true;
      if (!serves(std::string_view(move.to))) return false;
      tell(move.from, MemberStatus::kLeft, KeyValue{});
      return true;
    });
  }
  /// What the core is to be told, in this order; false when there is nothing more.
  [[nodiscard]] bool next(KeyFact& out);
  /// The core had no room for them: calls `is_known(node)` for each key's node and tells those anew that it does not
  /// know.
  template <typename IsKnown>
  void tell_again(IsKnown&& is_known) {
    for (const auto& [key, entry] : keys_) {
      if (!is_known(std::string_view(entry.node))) tell(entry.node, MemberStatus::kAlive, entry.value);
    }
  }

  /// Null: no such key, or never a good value under it.
  [[nodiscard]] const KeyValue* find(std::string_view key) const;
  /// Empty: no such key, or never a good value under it.
  [[nodiscard]] std::string_view node_of(std::string_view key) const;
  /// The key that speaks for this node; empty: none.
  [[nodiscard]] std::string_view key_of(std::string_view node) const;
  /// The last that its key had, until the node is forgotten.
  [[nodiscard]] const KeyTags& tags_of(std::string_view node) const;
  /// Empty: it has no such tag. None: the node is forgotten.
  [[nodiscard]] std::optional<std::string_view> tag_of(std::string_view node, std::string_view name) const;
  [[nodiscard]] std::size_t size() const { return keys_.size(); }

 private:
  struct Entry {
    std::string node;
    KeyValue value;
  };
  struct Node {
    std::string key;  // Empty: gone, or remembered.
    Endpoint place;
    bool is_live = false;
    std::uint32_t lives = 0;  // Tells a word about an earlier absence from one about this.
    KeyTags tags;
  };
  struct Gone {
    Instant since;
    std::string node;
    std::uint32_t lives = 0;
  };

  struct Move {
    std::string from, to;
  };

  [[nodiscard]] bool is_live(std::string_view node) const;
  [[nodiscard]] std::string name_of(std::string_view key, std::size_t number) const;
  [[nodiscard]] std::string take_node(std::string_view key, const Endpoint& place);
  void tell(const std::string& node, MemberStatus status, const KeyValue& value);
  void give_up(Instant now, const std::string& node);
  void forget_front();

  Options options_;
  std::map<std::string, Entry, std::less<>> keys_;
  std::map<std::string, Node, std::less<>> nodes_;
  std::deque<Gone> gone_;  // The oldest first.
  Instant doubted_until_{};
  std::vector<Move> moves_;
  std::deque<KeyFact> words_;
};

}  // namespace shoal::sidecar
