// KeyFacts translates changes to etcd keys into membership events (KeyFact) for the sidecar's Core. Each combination of
// key and address becomes a node, similar to a gossip member. The node is alive while the key holds that address, and
// is reported as failed afterwards. Core decides what happens to the node's server (see decide.h).
//
//   put web-1 = 10.0.3.7:8080    The node "etcd:web-1" is alive.
//   put web-1 = 10.0.3.9:8080    The node "etcd:web-1:2" is alive, and "etcd:web-1" has failed. Once the new node's
//                                server is in rotation, "etcd:web-1" is reported as having left.
//
// So when a key changes its address, the new server exists before the old server has to leave. After a restart, the
// sidecar's state file restores the nodes under the same names.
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

/// Holds the parsed value of an etcd key, with which a task (`shoal task`) registers its worker (the user's server).
struct KeyValue {
  Endpoint place;
  announce::PoolName pool;  // Names the backend. An empty name means the sidecar's default backend.
  std::uint16_t weight = 100;
  bool draining = false;
  std::uint64_t owner = 0;  // Identifies the key's task (see owner_of_key), or is 0 if the key has no lease.
  announce::BackendRole role{};
  friend bool operator==(const KeyValue&, const KeyValue&) = default;
};

/// Returns true if the same task has only moved to another port, as it does when it replaces its worker.
[[nodiscard]] bool is_port_change(const KeyValue& before, const KeyValue& after);

/// Holds a key's tags as pairs of name and value.
using KeyTags = std::vector<std::pair<std::string, std::string>>;

/// Returns a nonzero id for the task that owns `key`. The keys NODE and NODE.BACKEND belong to the same task, so they
/// get the same id.
[[nodiscard]] std::uint64_t owner_of_key(std::string_view key, std::string_view backend);

/// Describes one membership event for Core::on_key.
struct KeyFact {
  announce::NodeName node;
  // The status is kAlive, kFailed, kLeft or kReaped. Unless it is kAlive, `place` is the only meaningful field of
  // `value`.
  MemberStatus status = MemberStatus::kAlive;
  KeyValue value;
  // Until this time, a kFailed status is unreliable, because etcd has just had an outage and live tasks may still be
  // restoring their keys.
  Instant doubted_until{};
  bool is_withdrawn = false;  // True if the status is kFailed because the task deleted its key in order to leave.
  // True if the status is kFailed because the task deleted its key when its worker became unready.
  bool is_unready = false;
  // If a kAlive event is a change of port, this names the task's node at the previous port.
  announce::NodeName moved_from{};
};

/// Describes an event for Core::on_lease. If another program may have taken a task's address, Core keeps the task's
/// server out of rotation until the task proves that it is still there by renewing its key's lease (see endpoints.h).
struct LeaseFact {
  enum class Kind : std::uint8_t {
    kCanAsk,     // etcd responds to queries about leases.
    kCannotAsk,  // No lease can be queried, because etcd is unreachable or refuses the queries.
    kWatchLost,  // No lease can be queried, and deletions of keys go unnoticed until the next kCanAsk.
    kRenewed,    // The lease was renewed, or the key rewritten, since the sidecar began to wait for a proof.
    // The lease's next renewal may be far off. If the backend has too few usable servers, Core lets this server into
    // rotation without the proof.
    kLongWait,
    kReturning,  // The task has withdrawn its key only for a planned replacement of its worker.
    kNotReturning,
  };
  Kind kind = Kind::kCannotAsk;
  std::uint32_t record = 0;
};

class KeyFacts {
 public:
  struct Options {
    // This is the length of haproxy.server_prefix. Node names are shortened so that prefix and name fit in a server
    // name.
    std::size_t prefix_size = 6;
    // At this many nodes, failed nodes are forgotten before `forget_after` has passed. The sidecar sets this to 3/4 of
    // gossip.members_max, and `forget_after` to gossip.reap_after.
    std::size_t nodes_max = 7500;
    Duration forget_after = 10min;
  };
  explicit KeyFacts(const Options& options) : options_(options) {}

  /// Records that an etcd outage has just ended. Before `until`, a missing key does not show that its task is dead.
  void doubt(Instant until) { doubted_until_ = until; }
  /// Restores a node from the state file. Call this before the first read of etcd.
  void remember(std::string_view node, const Endpoint& place, bool speaks_tls = false);
  /// Stores the key's value and tags. Returns false if neither has changed.
  bool put(Instant now, std::string_view key, const KeyValue& value, const KeyTags& tags = {});
  /// Returns false if the key is unknown or never had a valid value.
  bool remove(Instant now, std::string_view key);
  /// Records that the node's task has reported deleting its own key. The task is leaving if `is_leaving` is true, and
  /// is unready otherwise.
  void on_deleted_on_purpose(std::string_view node, bool is_leaving);
  /// Reports the nodes from the state file that have no key as failed. Call this after all keys of the first full read
  /// have been passed to `put`.
  void settle(Instant now);
  void on_deadline(Instant now);
  [[nodiscard]] Instant next_deadline() const;

  /// Completes address changes. Once `serves(node)` returns true for a key's new node, meaning that its server is in
  /// rotation, the key's old node is reported as having left.
  template <typename Serves>
  void end_moves(Serves&& serves) {
    std::erase_if(moves_, [&](const Move& move) {
      if (!is_live(move.to) || is_live(move.from)) return true;
      if (!serves(std::string_view(move.to))) return false;
      tell(move.from, MemberStatus::kLeft, KeyValue{});
      return true;
    });
  }
  /// Pops the oldest event for Core. Returns false when none is left.
  [[nodiscard]] bool next(KeyFact& out);
  /// Repeats the kAlive event of each key for whose node `is_known(node)` returns false. This recovers the nodes that
  /// Core dropped for lack of room.
  template <typename IsKnown>
  void tell_again(IsKnown&& is_known) {
    for (const auto& [key, entry] : keys_) {
      if (!is_known(std::string_view(entry.node))) tell(entry.node, MemberStatus::kAlive, entry.value);
    }
  }

  /// Returns null if the key is unknown or never had a valid value.
  [[nodiscard]] const KeyValue* find(std::string_view key) const;
  /// Returns an empty name if the key is unknown or never had a valid value.
  [[nodiscard]] std::string_view node_of(std::string_view key) const;
  /// Returns the node's current key, or an empty string if it has none.
  [[nodiscard]] std::string_view key_of(std::string_view node) const;
  /// Returns the latest tags of the node's key. They outlast the key, until the node is forgotten.
  [[nodiscard]] const KeyTags& tags_of(std::string_view node) const;
  /// Returns the tag's value, an empty string if the node has no such tag, or nullopt if the node's tags are unknown.
  [[nodiscard]] std::optional<std::string_view> tag_of(std::string_view node, std::string_view name) const;
  [[nodiscard]] std::size_t size() const { return keys_.size(); }

 private:
  struct Entry {
    std::string node;
    KeyValue value;
  };
  struct Node {
    std::string key;  // The key is empty if the node has failed or is known only from the state file.
    Endpoint place;
    bool is_live = false;
    // Increases whenever the node becomes alive or fails, so that outdated entries in `gone_` can be recognized.
    std::uint32_t lives = 0;
    KeyTags tags;
    bool speaks_tls = false;  // HAProxy cannot change this for a server, so a node keeps it like its address.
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
  [[nodiscard]] std::string take_node(std::string_view key, const KeyValue& value);
  void tell(const std::string& node, MemberStatus status, const KeyValue& value);
  void give_up(Instant now, const std::string& node);
  void forget_front();

  Options options_;
  std::map<std::string, Entry, std::less<>> keys_;
  std::map<std::string, Node, std::less<>> nodes_;
  std::deque<Gone> gone_;  // Lists the failed nodes, oldest first.
  Instant doubted_until_{};
  std::vector<Move> moves_;
  std::deque<KeyFact> words_;
};

}  // namespace shoal::sidecar
