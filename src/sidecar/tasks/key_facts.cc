// Translates etcd keys into membership events. Each combination of a key and an address is represented as a node.
#include "sidecar/tasks/key_facts.h"

#include <algorithm>
#include <cstdio>

#include "base/hash.h"
#include "haproxy/runtime/runtime_codec.h"

namespace shoal::sidecar {
namespace {

constexpr std::size_t kPortSize = 6;  // A server's name has a suffix of up to "-65535" after the node name.
constexpr std::size_t kHashSize = 9;  // A key that had to be shortened or sanitized gets a suffix like ":1a2b3c4d".
constexpr std::size_t kKeySizeLeast = 4;
// A key's nodes are named etcd:KEY, etcd:KEY:2 and so on. When a key returns to an earlier address, only this many
// names are searched for the node that it had there. If the search fails, the key simply gets a new node.
constexpr std::size_t kNamesTried = 4;

/// Replaces each character that HAProxy does not allow in a name with '_'.
std::string cleaned(std::string_view key) {
  std::string out(key);
  for (char& c : out) {
    if (!haproxy::is_name(std::string_view(&c, 1), 1)) c = '_';
  }
  return out;
}

}  // namespace

/// Returns the name of the key's `number`th node, counting from 1. The name is deterministic, so that it is the same in
/// every sidecar.
std::string KeyFacts::name_of(std::string_view key, std::size_t number) const {
  const std::string suffix = number == 1 ? "" : ":" + std::to_string(number);
  const std::size_t taken = options_.prefix_size + kKeyNodePrefix.size() + suffix.size() + kPortSize;
  const std::size_t room = std::max(kServerNameMax - std::min(taken, kServerNameMax), kKeySizeLeast + kHashSize);
  std::string name(kKeyNodePrefix);
  if (haproxy::is_name(key, room)) return name.append(key).append(suffix);
  char hash[kHashSize + 1];
  std::snprintf(hash, sizeof hash, ":%08x", static_cast<unsigned>(hash64(as_bytes(key)) >> 32));
  return name.append(cleaned(key.substr(0, room - kHashSize))).append(hash).append(suffix);
}

/// Assigns a node to the key and returns the node's name. Reuses the node that the key had earlier at this address, or
/// else takes the first free name.
std::string KeyFacts::take_node(std::string_view key, const KeyValue& value) {
  const std::size_t limit = std::max(nodes_.size(), options_.nodes_max);
  while (nodes_.size() == limit && !gone_.empty()) forget_front();  // Evict one node to make room.
  std::string name;
  for (std::size_t number = 1; number <= kNamesTried; ++number) {
    std::string tried = name_of(key, number);
    const auto known = nodes_.find(tried);
    const bool is_free = known == nodes_.end();
    const bool was_here = !is_free && !known->second.is_live && known->second.place == value.place &&
                          known->second.speaks_tls == value.role.speaks_tls;
    if (was_here || (is_free && name.empty())) name = std::move(tried);
    if (was_here) break;
  }
  for (std::size_t number = kNamesTried + 1; name.empty(); ++number) {
    std::string tried = name_of(key, number);
    if (!nodes_.contains(tried)) name = std::move(tried);
  }
  Node& node = nodes_[name];
  node.key = key;
  node.place = value.place;
  node.speaks_tls = value.role.speaks_tls;
  node.is_live = true;
  ++node.lives;
  return name;
}

void KeyFacts::remember(std::string_view node, const Endpoint& place, bool speaks_tls) {
  nodes_.try_emplace(std::string(node), Node{{}, place, false, 0, {}, speaks_tls});
}

bool KeyFacts::put(Instant now, std::string_view key, const KeyValue& value, const KeyTags& tags) {
  const auto [known, is_new] = keys_.try_emplace(std::string(key));
  Entry& entry = known->second;
  if (!is_new && entry.value == value && tags_of(entry.node) == tags) return false;
  const bool moves =
      !is_new && (!(entry.value.place == value.place) || entry.value.role.speaks_tls != value.role.speaks_tls);
  const bool changes_port = moves && is_port_change(entry.value, value);
  const std::string old_node = entry.node;
  if (is_new || moves) entry.node = take_node(key, value);
  entry.value = value;
  nodes_[entry.node].tags = tags;
  tell(entry.node, MemberStatus::kAlive, value);
  if (changes_port) words_.back().moved_from.assign_cut(old_node);
  if (moves) {
    give_up(now, old_node);
    moves_.push_back({old_node, entry.node});
  }
  return true;
}

bool KeyFacts::remove(Instant now, std::string_view key) {
  const auto known = keys_.find(key);
  if (known == keys_.end()) return false;
  const std::string node = known->second.node;
  keys_.erase(known);
  give_up(now, node);
  return true;
}

void KeyFacts::on_deleted_on_purpose(std::string_view node, bool is_leaving) {
  const auto known = nodes_.find(node);
  if (known == nodes_.end() || known->second.is_live) return;
  tell(known->first, MemberStatus::kFailed, KeyValue{known->second.place, {}, 0, false});
  words_.back().doubted_until = {};
  words_.back().is_withdrawn = is_leaving;
  words_.back().is_unready = !is_leaving;
}

bool KeyFacts::is_live(std::string_view node) const {
  const auto known = nodes_.find(node);
  return known != nodes_.end() && known->second.is_live;
}

void KeyFacts::settle(Instant now) {
  for (const auto& [name, node] : nodes_) {
    if (!node.is_live && node.lives == 0) give_up(now, name);
  }
}

void KeyFacts::give_up(Instant now, const std::string& name) {
  Node& node = nodes_[name];
  node.is_live = false;
  node.key.clear();
  ++node.lives;
  gone_.push_back({now, name, node.lives});
  tell(name, MemberStatus::kFailed, KeyValue{node.place, {}, 0, false});
}

/// Pops the oldest entry of `gone_` and forgets its node, unless the node has since come back or is already forgotten.
void KeyFacts::forget_front() {
  const Gone oldest = std::move(gone_.front());
  gone_.pop_front();
  const auto found = nodes_.find(oldest.node);
  if (found == nodes_.end() || found->second.lives != oldest.lives) return;
  tell(oldest.node, MemberStatus::kReaped, KeyValue{found->second.place, {}, 0, false});
  nodes_.erase(found);
}

void KeyFacts::on_deadline(Instant now) {
  while (now >= next_deadline()) forget_front();
}

Instant KeyFacts::next_deadline() const { return gone_.empty() ? kNever : gone_.front().since + options_.forget_after; }

void KeyFacts::tell(const std::string& node, MemberStatus status, const KeyValue& value) {
  KeyFact& word = words_.emplace_back();
  word.node.assign_cut(node);
  word.status = status;
  word.value = value;
  word.doubted_until = doubted_until_;
}

bool KeyFacts::next(KeyFact& out) {
  if (words_.empty()) return false;
  out = words_.front();
  words_.pop_front();
  return true;
}

const KeyValue* KeyFacts::find(std::string_view key) const {
  const auto known = keys_.find(key);
  return known == keys_.end() ? nullptr : &known->second.value;
}

std::string_view KeyFacts::node_of(std::string_view key) const {
  const auto known = keys_.find(key);
  return known == keys_.end() ? std::string_view() : std::string_view(known->second.node);
}

std::string_view KeyFacts::key_of(std::string_view node) const {
  const auto known = nodes_.find(node);
  return known == nodes_.end() ? std::string_view() : std::string_view(known->second.key);
}

const KeyTags& KeyFacts::tags_of(std::string_view node) const {
  static const KeyTags none;
  const auto known = nodes_.find(node);
  return known == nodes_.end() ? none : known->second.tags;
}

std::optional<std::string_view> KeyFacts::tag_of(std::string_view node, std::string_view name) const {
  const auto known = nodes_.find(node);
  if (known == nodes_.end()) return std::nullopt;
  // A node restored from the sidecar's state file has unknown tags until its key is seen. `lives` identifies that case:
  // it increases when the key appears and again when the node fails, so a failed node that ever had a key has at least
  // 2.
  if (!known->second.is_live && known->second.lives < 2) return std::nullopt;
  for (const auto& [tag, value] : known->second.tags) {
    if (tag == name) return value;
  }
  return std::string_view();
}

bool is_port_change(const KeyValue& before, const KeyValue& after) {
  return before.owner != 0 && before.owner == after.owner && before.pool == after.pool &&
         same_host(before.place.addr, after.place.addr) && before.place.port != after.place.port;
}

std::uint64_t owner_of_key(std::string_view key, std::string_view backend) {
  const std::size_t size = key.size() - backend.size();
  if (key.size() > backend.size() && key.ends_with(backend) && key[size - 1] == '.') key = key.substr(0, size - 1);
  return hash64(as_bytes(key)) | 1;
}

}  // namespace shoal::sidecar
