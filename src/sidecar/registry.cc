#include "sidecar/registry.h"

#include <algorithm>
#include <charconv>
#include <utility>

#include "base/hash.h"

namespace shoal::sidecar {
namespace {

FixedString<20> in_base(std::uint64_t value, int base) {
  char digits[20];
  const auto [end, error] = std::to_chars(digits, digits + sizeof digits, value, base);
  SHOAL_ASSERT(error == std::errc{});
  return FixedString<20>(std::string_view(digits, static_cast<std::size_t>(end - digits)));
}

FixedString<20> sixteen_hex(std::uint64_t value) {
  const FixedString<20> hex = in_base(value, 16);
  FixedString<20> out;
  for (std::size_t i = hex.size(); i < 16; ++i) SHOAL_ASSERT(out.append("0"));
  SHOAL_ASSERT(out.append(hex));
  return out;
}

/// The same statement, its place in time aside.
bool same_content(const announce::Announcement& a, const announce::Announcement& b) {
  return a.port == b.port && a.pool == b.pool && a.state == b.state && a.weight == b.weight;
}

}  // namespace

LastServer to_last_server(const Fact& fact) {
  LastServer out{fact.node, fact.addr, fact.word};
  out.word.generation.seq = 0;
  out.word.nonce = 0;
  return out;
}

Registry::Registry(const RegistryOptions& options)
    : options_(options),
      facts_(options.members_max),
      place_keys_(options.members_max),
      changed_(options.members_max),
      by_node_(options.members_max),
      by_server_(options.members_max),
      tombstones_(options.tombstones_max) {
  SHOAL_ASSERT(options.members_max > 0 && options.tombstones_max > 0);
  SHOAL_ASSERT(haproxy::is_name(options.server_prefix, decltype(options.server_prefix)::capacity()));
}

std::uint32_t Registry::find(std::string_view node) const {
  return by_node_.find(node, [this](std::uint32_t i) { return facts_[i].node.view(); });
}

Registry::ServerKey Registry::server_key(std::string_view pool, std::string_view server) {
  ServerKey key(pool);
  SHOAL_ASSERT(key.append("/") && key.append(server));
  return key;
}

Registry::ServerKey Registry::server_key(std::uint32_t index) const {
  return server_key(facts_[index].word.pool, facts_[index].server.view());
}

std::uint32_t Registry::find_server(std::string_view pool, std::string_view server) const {
  return by_server_.find(server_key(pool, server), [this](std::uint32_t i) { return server_key(i); });
}

bool Registry::is_announced_twice(const Fact& fact) const {
  const std::uint32_t holder = fact.name_taken ? find_server(fact.word.pool, fact.server.view()) : kNone;
  return holder != kNone && facts_[holder].node == fact.node;
}

haproxy::ServerName Registry::server_name(std::string_view node, std::uint64_t start_id, std::uint16_t port) const {
  const FixedString<20> start = start_id == 0 ? in_base(port, 10) : in_base(start_id, 36);
  FixedString<128> text;
  SHOAL_ASSERT(text.append(options_.server_prefix));
  const std::size_t room = kServerNameMax - text.size() - 1 - start.size();
  SHOAL_ASSERT(text.append(haproxy::is_name(node, room) ? node : sixteen_hex(hash64(as_bytes(node))).view()));
  SHOAL_ASSERT(text.append("-") && text.append(start));
  return *haproxy::ServerName::parse(text);
}

std::uint32_t Registry::find_or_add(std::string_view node) {
  const std::uint32_t known = find(node);
  if (known != kNone) return known;
  const std::uint32_t index = add_fact(node);
  if (index == kNone) return kNone;
  facts_[index].by_key = node.substr(0, kKeyNodePrefix.size()) == kKeyNodePrefix;
  by_node_.insert(node, index);
  return index;
}

std::uint32_t Registry::add_fact(std::string_view node) {
  if (node.empty() || node.size() > announce::NodeName::capacity() || facts_.full()) {
    ++refused_full_;
    refused_.assign_cut(node);
    return kNone;
  }
  const std::uint32_t index = facts_.add();
  if (index == place_keys_.size()) place_keys_.push_back(0);
  facts_[index].used = true;
  facts_[index].node.assign_cut(node);
  return index;
}

std::uint32_t Registry::find_or_add_further(std::uint32_t first, const announce::PoolName& pool) {
  const std::string_view name = pool.empty() ? options_.default_pool.view() : pool.view();
  std::uint32_t last = first;
  std::size_t count = 0;
  for (std::uint32_t i = facts_[first].next; i != kNone; i = facts_[i].next) {
    if (facts_[i].word.pool == name) return i;
    last = i;
    ++count;
  }
  const std::uint32_t index = count == kFurtherMax ? kNone : add_fact(facts_[first].node);
  if (index == kNone) return kNone;
  const Fact& node = facts_[first];
  Fact& fact = facts_[index];
  fact.first = first;
  fact.word.pool.assign_cut(name);
  fact.is_member = node.is_member;
  fact.status = node.status;
  fact.addr = node.addr;
  fact.gone_since = node.gone_since;
  fact.back_since = node.back_since;
  fact.failed_last = node.failed_last;
  fact.last_when_gone = node.last_when_gone;
  fact.tags = node.tags;
  fact.wish = node.wish;
  facts_[last].next = index;
  return index;
}

std::uint32_t Registry::on_member(Instant now, std::string_view node, const IpAddress& addr, MemberStatus status) {
  if (status == MemberStatus::kReaped && find(node) == kNone) return kNone;
  const std::uint32_t first = find_or_add(node);
  if (first != kNone) each_of_node(first, [&](std::uint32_t index) { set_member(now, index, addr, status); });
  return first;
}

void Registry::set_member(Instant now, std::uint32_t index, const IpAddress& addr, MemberStatus status) {
  Fact& fact = facts_[index];
  const Endpoint old_place = fact.place();
  const bool was_there = fact.is_there();
  fact.is_member = true;
  fact.status = status;
  if (status != MemberStatus::kReaped) fact.failed_last = status == MemberStatus::kFailed;
  if (!addr.empty() && !(fact.addr == addr)) {
    fact.addr = addr;
    fact.reach = Reach::kUnknown;
    fact.confirmed = false;
    fact.answered_start = 0;
  }
  set_place_key(index);
  mark_changed(index);
  if (fact.is_there()) {
    if (fact.gone_since != kNever && fact.word.generation.start_id == 0)
      fact.departed = false;  // A Go peer's new life.
    if (!was_there) fact.back_since = now;
    fact.gone_since = kNever;
  } else {
    if (fact.gone_since == kNever) {
      fact.gone_since = now;
      fact.last_when_gone = announced_;
    }
    // memberlist takes a replayed `alive` again after 30 s: only a word that comes after this one counts.
    fact.needs_word = fact.has_word;
    fact.confirmed = fact.has_claim = false;
    fact.answered_start = 0;
    fact.cut_since = kNever;
    fact.reach = Reach::kUnknown;
  }
  if (fact.has_word && (was_there != fact.is_there() || !(old_place == fact.place()))) {
    settle_places(old_place);
    settle_places(fact.place());
  }
}

void Registry::set_wish(std::string_view node, announce::Wish wish) {
  const std::uint32_t first = find(node);
  if (first == kNone || facts_[first].wish == wish) return;
  each_of_node(first, [&](std::uint32_t index) {
    facts_[index].wish = wish;
    mark_changed(index);
  });
}

std::uint32_t Registry::remember(Instant now, const LastServer& server) {
  std::uint32_t index = find(server.node.view());
  if (index != kNone && facts_[index].status != MemberStatus::kRemembered)
    return kNone;  // Gossip's word counts already.
  if (index == kNone) index = on_member(now, server.node.view(), server.addr, MemberStatus::kRemembered);
  if (index != kNone && server.word.further) index = find_or_add_further(index, server.word.pool);
  if (index == kNone || facts_[index].has_word) return kNone;
  take_word(now, index, server.word);
  return index;
}

/// Of this start, and for a further backend of that one alone.
std::uint64_t Registry::start_key(const Fact& fact, std::uint64_t start_id) {
  const std::uint64_t key = hash64(as_bytes(fact.node), start_id);
  return fact.is_further() ? hash64(as_bytes(fact.word.pool), key) : key;
}

/// Of a start that is not the last word's.
Freshness Registry::freshness_of_start(Instant now, const Fact& fact, const announce::Generation& generation) const {
  bool is_known = false;
  const std::uint64_t key = start_key(fact, generation.start_id);
  for (std::size_t i = generation.start_id == 0 ? 0 : tombstones_.size(); i > 0; --i) {
    const Tombstone& tombstone = const_cast<Ring<Tombstone>&>(tombstones_)[i - 1];  // Ring has no const access.
    if (tombstone.start != key || tombstone.until <= now) continue;
    if (tombstone.departed) return Freshness::kDeparted;
    if (generation.seq < tombstone.seq) return Freshness::kStale;
    is_known = is_known || generation.seq == tombstone.seq;
  }
  // A clock that went back gives a smaller start: the newer one, once the old has left or failed.
  if (fact.has_word && generation.start_id < fact.word.generation.start_id && fact.is_there() && !fact.needs_word) {
    return Freshness::kEarlierStart;
  }
  return is_known ? Freshness::kAgain : Freshness::kNews;
}

Freshness Registry::freshness(Instant now, const Fact& fact, const announce::Announcement& word) const {
  const announce::Generation& said = word.generation;
  const bool is_claims = fact.has_claim && said.start_id == fact.claimed.generation.start_id;
  if (!is_claims && !(fact.has_word && said.start_id == fact.word.generation.start_id)) {
    return freshness_of_start(now, fact, said);
  }
  const announce::Announcement& known = is_claims ? fact.claimed : fact.word;
  const bool is_gone = !is_claims && fact.needs_word;
  const bool has_departed = !is_claims && fact.departed;
  if (said.start_id == 0) {  // A Go peer counts nothing: its last word is its word, after a depart too.
    return !has_departed && !is_gone && same_content(filled_in(word), known) ? Freshness::kRepeat : Freshness::kNews;
  }
  if (has_departed) return Freshness::kDeparted;
  if (said.seq != known.generation.seq) return said.seq > known.generation.seq ? Freshness::kNews : Freshness::kStale;
  if (is_gone) return Freshness::kAgain;
  // Departed for a while: only what is said after that brings it back.
  return known.state == announce::TaskState::kDeparting ? Freshness::kStale : Freshness::kRepeat;
}

Freshness Registry::freshness(Instant now, const Fact& fact, const announce::Departure& word) const {
  const announce::Generation& said = word.generation;
  if (fact.has_claim && said.start_id == fact.claimed.generation.start_id) {
    const bool is_older = said.start_id != 0 && said.seq < fact.claimed.generation.seq;
    return is_older ? Freshness::kStale : Freshness::kNews;
  }
  if (!fact.has_word || said.start_id != fact.word.generation.start_id) {
    const Freshness judged = freshness_of_start(now, fact, said);
    return judged == Freshness::kAgain ? Freshness::kNews : judged;
  }
  const announce::Generation& known = fact.word.generation;
  const bool is_of_this_pool = word.pool.empty() || word.pool == fact.word.pool;
  if (!is_of_this_pool || (said.start_id != 0 && said.seq < known.seq)) return Freshness::kStale;
  const bool is_away = fact.word.state == announce::TaskState::kDeparting && word.returns && said.seq == known.seq;
  return fact.departed || is_away ? Freshness::kRepeat : Freshness::kNews;
}

WordVerdict Registry::on_announcement(Instant now, std::string_view node, const announce::Announcement& word) {
  const std::uint32_t index = find_or_add(node);
  if (index == kNone) return WordVerdict::kFull;
  const Freshness judged = freshness(now, facts_[index], word);
  const bool is_late = word.nonce == 0 && (judged == Freshness::kAgain || judged == Freshness::kEarlierStart);
  if (is_late || judged == Freshness::kStale || judged == Freshness::kDeparted) {
    ++stale_words_;
    return WordVerdict::kStale;
  }
  accept(now, index, word);
  return WordVerdict::kTaken;
}

WordVerdict Registry::on_departure(Instant now, std::string_view node, const announce::Departure& word) {
  const std::uint32_t index = find_or_add(node);
  if (index == kNone) return WordVerdict::kFull;
  const Freshness judged = freshness(now, facts_[index], word);
  if (judged != Freshness::kNews && judged != Freshness::kRepeat) {
    ++stale_words_;
    return WordVerdict::kStale;
  }
  take(now, index, word);
  return WordVerdict::kTaken;
}

bool Registry::take(Instant now, std::uint32_t index, const announce::Announcement& word) {
  Fact& fact = facts_[index];
  if (is_confirmed(index, word.generation.start_id)) {
    accept(now, index, word);
    fact.confirmed = true;
    return true;
  }
  if (!std::exchange(fact.has_claim, true)) fact.claimed_at = now;
  fact.claimed = filled_in(word);
  return false;
}

void Registry::take(Instant now, std::uint32_t index, const announce::Departure& word) {
  Fact& fact = facts_[index];
  if (word.generation.start_id == fact.claimed.generation.start_id) fact.has_claim = false;
  if (!fact.has_word || word.generation.start_id != fact.word.generation.start_id) {
    announce::Announcement first;
    first.port = word.port;
    first.pool = word.pool;
    first.generation = word.generation;
    first.state = announce::TaskState::kDeparting;
    take_word(now, index, first);
  } else {
    fact.word.generation.seq = word.generation.seq;
    fact.word.state = announce::TaskState::kDeparting;
  }
  mark_changed(index);
  if (fact.departed) return;
  if (word.returns) {
    fact.needs_word = false;
  } else {
    fact.departed = true;
    bury(now, fact);
  }
  settle_places(fact.place());
}

/// Some word of this start, of whichever backend of the node, has been confirmed and counts; or the start has answered
/// before it had anything to announce.
bool Registry::is_confirmed(std::uint32_t index, std::uint64_t start_id) const {
  if (start_id != 0 && facts_[first_of(index)].answered_start == start_id) return true;
  const auto is_it = [start_id](const Fact& fact) {
    return fact.has_word && fact.confirmed && !fact.needs_word && fact.word.generation.start_id == start_id;
  };
  if (start_id == 0) return is_it(facts_[index]);
  bool found = false;
  each_of_node(first_of(index), [&](std::uint32_t i) { found = found || is_it(facts_[i]); });
  return found;
}

bool Registry::has_claim(std::uint32_t first) const {
  bool found = false;
  each_of_node(first, [&](std::uint32_t i) { found = found || facts_[i].has_claim; });
  return found;
}

void Registry::drop_other_claims(std::uint32_t first, std::uint64_t start_id) {
  each_of_node(first, [&](std::uint32_t i) {
    if (facts_[i].claimed.generation.start_id != start_id) facts_[i].has_claim = false;
  });
}

bool Registry::confirm(Instant now, std::uint32_t first, std::uint64_t start_id, std::uint64_t nonce) {
  bool is_news = false;
  each_of_node(first, [&](std::uint32_t i) { is_news = confirm_one(now, i, start_id, nonce) || is_news; });
  if (nonce != 0) {
    facts_[first].answered_start = start_id;
    mend(first);  // Said just now.
  }
  return is_news;
}

bool Registry::cut(Instant now, std::uint32_t first) {
  bool is_doubted = false;
  each_of_node(first, [&](std::uint32_t i) {
    Fact& fact = facts_[i];
    if (!fact.has_word || !fact.is_there() || fact.departs()) return;
    fact.cut_since = now;
    is_doubted = true;
    mark_changed(i);
  });
  return is_doubted;
}

void Registry::mend(std::uint32_t first) {
  each_of_node(first, [&](std::uint32_t i) {
    if (std::exchange(facts_[i].cut_since, kNever) != kNever) mark_changed(i);
  });
}

bool Registry::confirm_one(Instant now, std::uint32_t index, std::uint64_t start_id, std::uint64_t nonce) {
  Fact& fact = facts_[index];
  if (fact.has_claim && start_id == fact.claimed.generation.start_id) {
    fact.has_claim = false;
    fact.claimed.nonce = nonce;
    accept(now, index, fact.claimed);
  }
  const bool is_of_word = fact.has_word && start_id == fact.word.generation.start_id;
  if (!is_of_word || fact.departed || fact.needs_word) return false;
  return !std::exchange(fact.confirmed, true);
}

void Registry::accept(Instant now, std::uint32_t index, const announce::Announcement& word) {
  take_word(now, index, word);
  if (word.state != announce::TaskState::kDeparting) return;
  Fact& fact = facts_[index];
  fact.departed = true;
  bury(now, fact);
  settle_places(fact.place());
}

announce::Announcement Registry::filled_in(announce::Announcement word) const {
  if (word.pool.empty()) word.pool = options_.default_pool;
  if (word.weight == 0) word.weight = 100;
  word.weight = std::min<std::uint16_t>(word.weight, 256);
  return word;
}

void Registry::take_word(Instant now, std::uint32_t index, const announce::Announcement& word) {
  Fact& fact = facts_[index];
  const Endpoint old_place = fact.place();
  const bool is_go = word.generation.start_id == 0;
  const bool same_start = fact.has_word && fact.word.generation.start_id == word.generation.start_id &&
                          (!is_go || (fact.word.port == word.port && !fact.departed)) &&
                          !(fact.by_key && fact.needs_word);  // Put anew: it may be another's.
  if (!same_start) {
    if (fact.has_word) bury(now, fact);
    fact.departed = false;
    fact.cut_since = kNever;  // That was the other one's.
    fact.order = order_of(index, word.generation.start_id);
    fact.reach = Reach::kUnknown;
    fact.reach_failures = 0;
  }
  const bool had_word = fact.has_word;
  if (had_word && !(fact.word.pool == word.pool)) fact.server_changed = true;
  if (!had_word || fact.word.generation.start_id != word.generation.start_id) fact.confirmed = false;
  const haproxy::ServerName server = server_name(fact.node, word.generation.start_id, word.port);
  const announce::Announcement said = filled_in(word);
  const bool keeps_name = fact.server == server && !fact.name_taken && had_word && fact.word.pool == said.pool;
  if (!keeps_name) free_server_name(index);
  const bool was_ready = same_start && fact.word.state == announce::TaskState::kReady && !fact.needs_word;
  if (said.state != announce::TaskState::kReady) {
    fact.ready_since = kNever;
  } else if (!was_ready || fact.ready_since == kNever) {
    fact.ready_since = now;
    fact.ready_told = false;
  }
  fact.word = said;
  if (!keeps_name) take_server_name(index, server);
  fact.has_word = true;
  fact.needs_word = false;
  set_place_key(index);
  mark_changed(index);
  if (!(old_place == fact.place())) fact.reach = Reach::kUnknown;
  if (had_word && !(old_place == fact.place())) settle_places(old_place);
  settle_places(fact.place());
  if (!same_start && !fact.is_further()) end_other_starts(now, index);
}

/// The backends of one start have one order, so that none of them takes a place from another.
std::uint64_t Registry::order_of(std::uint32_t index, std::uint64_t start_id) {
  std::uint64_t order = 0;
  each_of_node(first_of(index), [&](std::uint32_t i) {
    const Fact& other = facts_[i];
    const bool is_same = i != index && start_id != 0 && other.has_word && other.word.generation.start_id == start_id;
    if (is_same) order = other.order;
  });
  return order != 0 ? order : ++announced_;
}

/// A node has one start at a time: what an earlier one announced beside its first backend is over.
void Registry::end_other_starts(Instant now, std::uint32_t first) {
  const std::uint64_t start_id = facts_[first].word.generation.start_id;
  for (std::uint32_t i = facts_[first].next; i != kNone; i = facts_[i].next) {
    Fact& fact = facts_[i];
    if (!fact.has_word || fact.departed || fact.word.generation.start_id == start_id) continue;
    fact.departed = true;
    bury(now, fact);
    mark_changed(i);
    settle_places(fact.place());
  }
}

void Registry::free_server_name(std::uint32_t index) {
  Fact& fact = facts_[index];
  if (fact.server.empty()) return;
  if (!fact.name_taken) by_server_.erase(server_key(index), [this](std::uint32_t i) { return server_key(i); });
  fact.server = haproxy::ServerName{};
}

void Registry::take_server_name(std::uint32_t index, const haproxy::ServerName& server) {
  Fact& fact = facts_[index];
  fact.server_changed = true;
  fact.name_taken = find_server(fact.word.pool, server.view()) != kNone;
  if (!fact.name_taken) by_server_.insert(server_key(fact.word.pool, server.view()), index);
  fact.server = server;
}

void Registry::mark_changed(std::uint32_t index) {
  ++changes_;
  changed_.insert(index);
}

bool Registry::take_changed(std::uint32_t& index) {
  if (changed_.empty()) return false;
  index = changed_.pop();
  return true;
}

void Registry::bury(Instant now, const Fact& fact) {
  if (!fact.has_word || fact.word.generation.start_id == 0) return;
  if (tombstones_.full()) tombstones_.pop();
  tombstones_.push(Tombstone{start_key(fact, fact.word.generation.start_id), fact.word.generation.seq, fact.departed,
                             now + options_.tombstone_life});
}

void Registry::forget(Instant now, std::uint32_t index) {
  Fact& fact = facts_[index];
  SHOAL_ASSERT(fact.used && (fact.is_further() || fact.next == kNone));
  bury(now, fact);
  const Endpoint place = fact.place();
  free_server_name(index);
  if (fact.is_further()) {
    std::uint32_t before = fact.first;
    while (facts_[before].next != index) before = facts_[before].next;
    facts_[before].next = fact.next;
  } else {
    by_node_.erase(fact.node, [this](std::uint32_t i) { return facts_[i].node.view(); });
  }
  changed_.erase(index);
  fact = Fact{};
  place_keys_[index] = 0;
  facts_.take_away(index);
  settle_places(place);
}

}  // namespace shoal::sidecar
