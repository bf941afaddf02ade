#include "sidecar/tasks/registry.h"

#include <algorithm>
#include <charconv>
#include <utility>

#include "base/hash.h"

namespace shoal::sidecar {
namespace {

/// A key or a member that stays for so long after its endpoint lapsed was alive: leases and gossip are quicker.
constexpr Duration kOutlivesLapseAfter = 60s;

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

LastServer to_last_server(const TaskRecord& record) {
  LastServer out{record.node, record.membership.address(), *record.announcement};
  out.word.generation.seq = 0;
  out.word.nonce = 0;
  if (record.peer.is_shoal && record.peer.is_task) out.gossip_port = record.peer.endpoint.port;
  return out;
}

Registry::Registry(const RegistryOptions& options)
    : options_(options),
      records_(options.members_max),
      place_keys_(options.members_max),
      gossip_keys_(options.members_max),
      at_place_(options.members_max),
      doubted_(options.members_max),
      changed_(options.members_max),
      by_node_(options.members_max),
      by_server_(options.members_max),
      tombstones_(options.tombstones_max) {
  SHOAL_ASSERT(options.members_max > 0 && options.tombstones_max > 0);
  SHOAL_ASSERT(haproxy::is_name(options.server_prefix, decltype(options.server_prefix)::capacity()));
}

std::uint32_t Registry::find(std::string_view node) const {
  return by_node_.find(node, [this](std::uint32_t i) { return records_[i].node.view(); });
}

Registry::ServerKey Registry::server_key(std::string_view pool, std::string_view server) {
  ServerKey key(pool);
  SHOAL_ASSERT(key.append("/") && key.append(server));
  return key;
}

Registry::ServerKey Registry::server_key(std::uint32_t index) const {
  return server_key(records_[index].announcement->pool, records_[index].server.view());
}

std::uint32_t Registry::find_server(std::string_view pool, std::string_view server) const {
  return by_server_.find(server_key(pool, server), [this](std::uint32_t i) { return server_key(i); });
}

bool Registry::is_announced_twice(const TaskRecord& record) const {
  const std::uint32_t holder = record.name_taken ? find_server(record.announcement->pool, record.server.view()) : kNone;
  return holder != kNone && records_[holder].node == record.node;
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
  records_[index].by_key = node.substr(0, kKeyNodePrefix.size()) == kKeyNodePrefix;
  by_node_.insert(node, index);
  return index;
}

std::uint32_t Registry::add_fact(std::string_view node) {
  if (node.empty() || node.size() > announce::NodeName::capacity() || records_.full()) {
    ++refused_full_;
    refused_.assign_cut(node);
    return kNone;
  }
  const std::uint32_t index = records_.add();
  if (index == place_keys_.size()) place_keys_.push_back(0);
  records_[index].used = true;
  records_[index].node.assign_cut(node);
  return index;
}

std::uint32_t Registry::find_or_add_further(std::uint32_t first, const announce::PoolName& pool) {
  const std::string_view name = pool.empty() ? options_.default_pool.view() : pool.view();
  std::uint32_t last = first;
  std::size_t count = 0;
  for (std::uint32_t i = records_[first].next; i != kNone; i = records_[i].next) {
    if (records_[i].announcement->pool == name) return i;
    last = i;
    ++count;
  }
  const std::uint32_t index = count == kFurtherMax ? kNone : add_fact(records_[first].node);
  if (index == kNone) return kNone;
  const TaskRecord& node = records_[first];
  TaskRecord& record = records_[index];
  record.first = first;
  record.announcement = LastAnnouncement(name);
  record.membership = node.membership;
  record.tags = node.tags;
  record.wish = node.wish;
  records_[last].next = index;
  return index;
}

std::uint32_t Registry::on_member(Instant now, std::string_view node, const IpAddress& addr, MemberStatus status) {
  if (status == MemberStatus::kReaped && find(node) == kNone) return kNone;
  const std::uint32_t first = find_or_add(node);
  if (first != kNone) each_of_node(first, [&](std::uint32_t index) { set_member(now, index, addr, status); });
  return first;
}

void Registry::set_member(Instant now, std::uint32_t index, const IpAddress& addr, MemberStatus status) {
  TaskRecord& record = records_[index];
  const Endpoint old_place = record.endpoint();
  const bool was_there = record.is_present();
  const bool was_gone = record.membership.gone_since() != kNever;
  const bool was_remembered = record.is_remembered();
  if (record.lapsed_at != kNever && !record.needs_confirmation() && now - record.lapsed_at >= kOutlivesLapseAfter)
    end_doubt(now, index);
  record.membership.update(now, addr, status, announced_);
  if (!(old_place == record.endpoint())) {
    record.reachability.reset();
    record.confirmation.revoke();
    record.confirmation.set_answered_start(0);
  }
  mark_changed(index);
  if (record.is_present()) {
    if (was_gone && record.announcement->generation.start_id == 0)
      record.announcement.set_departed(false);  // A Go peer's new life.
  } else {
    // memberlist takes a replayed `alive` again after 30 s: only a word that comes after this one counts.
    record.announcement.set_outdated(true);
    record.confirmation = Confirmation{};
    record.cut_since = kNever;
    record.reachability.reset();
  }
  if (!record.announcement.exists() && !record.is_present()) record.announcement.set_bound_port(0);
  set_place_key(index);
  const bool is_other = was_there != record.is_present() || was_remembered != record.is_remembered();
  if (old_place.port != 0 && (is_other || !(old_place == record.endpoint()))) {
    settle_places(now, old_place);
    settle_places(now, record.endpoint());
    if (!(old_place == record.endpoint())) contest_endpoint(now, index);
  }
}

void Registry::set_wish(std::string_view node, announce::Wish wish) {
  const std::uint32_t first = find(node);
  if (first == kNone || records_[first].wish == wish) return;
  each_of_node(first, [&](std::uint32_t index) {
    records_[index].wish = wish;
    mark_changed(index);
  });
}

std::uint32_t Registry::remember(Instant now, const LastServer& server) {
  std::uint32_t index = find(server.node.view());
  if (index != kNone && records_[index].membership.status() != MemberStatus::kRemembered)
    return kNone;  // Gossip's word counts already.
  if (index == kNone) index = on_member(now, server.node.view(), server.addr, MemberStatus::kRemembered);
  if (index != kNone && server.word.further) index = find_or_add_further(index, server.word.pool);
  if (index == kNone || records_[index].announcement.exists()) return kNone;
  take_word(now, index, server.word);
  if (server.gossip_port != 0 && !records_[index].is_further()) {
    GossipPeer& peer = records_[index].peer;
    peer.is_shoal = peer.is_task = true;
    set_gossip_address(now, index, {server.addr, server.gossip_port});
    doubted_.insert(index);
  }
  records_[index].is_unproven = records_[first_of(index)].peer.is_task;
  return index;
}

/// Of this start, and for a further backend of that one alone.
std::uint64_t Registry::start_key(const TaskRecord& record, std::uint64_t start_id) {
  const std::uint64_t key = hash64(as_bytes(record.node), start_id);
  return record.is_further() ? hash64(as_bytes(record.announcement->pool), key) : key;
}

/// Of a start that is not the last word's.
Freshness Registry::freshness_of_start(Instant now, const TaskRecord& record,
                                       const announce::Generation& generation) const {
  bool is_known = false;
  const std::uint64_t key = start_key(record, generation.start_id);
  for (std::size_t i = generation.start_id == 0 ? 0 : tombstones_.size(); i > 0; --i) {
    const Tombstone& tombstone = const_cast<Ring<Tombstone>&>(tombstones_)[i - 1];  // Ring has no const access.
    if (tombstone.start != key || tombstone.until <= now) continue;
    if (tombstone.departed) return Freshness::kDeparted;
    if (generation.seq < tombstone.seq) return Freshness::kStale;
    is_known = is_known || generation.seq == tombstone.seq;
  }
  // A clock that went back gives a smaller start: the newer one, once the old has left or failed.
  if (record.announcement.exists() && generation.start_id < record.announcement->generation.start_id &&
      record.is_present() && !record.announcement.is_outdated()) {
    return Freshness::kEarlierStart;
  }
  return is_known ? Freshness::kAgain : Freshness::kNews;
}

Freshness Registry::freshness(Instant now, const TaskRecord& record, const announce::Announcement& word) const {
  const announce::Generation& said = word.generation;
  const bool is_claims = record.confirmation.has_claim_of(said.start_id);
  if (!is_claims && !record.announcement.is_of_start(said.start_id)) {
    return freshness_of_start(now, record, said);
  }
  const announce::Announcement& known = is_claims ? record.confirmation.claim() : *record.announcement;
  const bool is_gone = !is_claims && record.announcement.is_outdated();
  const bool has_departed = !is_claims && record.announcement.has_departed();
  if (said.start_id == 0) {  // A Go peer counts nothing: its last word is its word, after a depart too.
    return !has_departed && !is_gone && same_content(filled_in(word), known) ? Freshness::kRepeat : Freshness::kNews;
  }
  if (has_departed) return Freshness::kDeparted;
  if (said.seq != known.generation.seq) return said.seq > known.generation.seq ? Freshness::kNews : Freshness::kStale;
  if (is_gone) return Freshness::kAgain;
  // Departed for a while: only what is said after that brings it back.
  return known.state == announce::TaskState::kDeparting ? Freshness::kStale : Freshness::kRepeat;
}

Freshness Registry::freshness(Instant now, const TaskRecord& record, const announce::Departure& word) const {
  const announce::Generation& said = word.generation;
  if (record.confirmation.has_claim_of(said.start_id)) {
    const bool is_older = said.start_id != 0 && said.seq < record.confirmation.claim().generation.seq;
    return is_older ? Freshness::kStale : Freshness::kNews;
  }
  if (!record.announcement.is_of_start(said.start_id)) {
    const Freshness judged = freshness_of_start(now, record, said);
    return judged == Freshness::kAgain ? Freshness::kNews : judged;
  }
  const announce::Generation& known = record.announcement->generation;
  const bool is_of_this_pool = word.pool.empty() || word.pool == record.announcement->pool;
  if (!is_of_this_pool || (said.start_id != 0 && said.seq < known.seq)) return Freshness::kStale;
  const bool is_away =
      record.announcement->state == announce::TaskState::kDeparting && word.returns && said.seq == known.seq;
  return record.announcement.has_departed() || is_away ? Freshness::kRepeat : Freshness::kNews;
}

WordVerdict Registry::on_announcement(Instant now, std::string_view node, const announce::Announcement& word) {
  const std::uint32_t index = find_or_add(node);
  if (index == kNone) return WordVerdict::kFull;
  const Freshness judged = freshness(now, records_[index], word);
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
  const Freshness judged = freshness(now, records_[index], word);
  if (judged != Freshness::kNews && judged != Freshness::kRepeat) {
    ++stale_words_;
    return WordVerdict::kStale;
  }
  take(now, index, word);
  return WordVerdict::kTaken;
}

bool Registry::take(Instant now, std::uint32_t index, const announce::Announcement& word) {
  TaskRecord& record = records_[index];
  if (is_confirmed(index, word.generation.start_id)) {
    accept(now, index, word);
    record.confirmation.confirm();
    return true;
  }
  record.confirmation.set_claim(now, filled_in(word));
  return false;
}

void Registry::take(Instant now, std::uint32_t index, const announce::Departure& word) {
  TaskRecord& record = records_[index];
  if (record.confirmation.has_claim_of(word.generation.start_id)) record.confirmation.drop_claim();
  if (!record.announcement.is_of_start(word.generation.start_id)) {
    announce::Announcement first;
    first.port = word.port;
    first.pool = word.pool;
    first.generation = word.generation;
    first.state = announce::TaskState::kDeparting;
    take_word(now, index, first);
  } else {
    record.announcement.set_departing(word.generation.seq);
  }
  mark_changed(index);
  if (record.announcement.has_departed()) return;
  if (word.returns) {
    record.announcement.set_outdated(false);
  } else {
    record.announcement.set_departed(true);
    bury(now, record);
  }
  settle_places(now, record.endpoint());
}

/// Some word of this start, of whichever backend of the node, has been confirmed and counts; or the start has answered
/// before it had anything to announce.
bool Registry::is_confirmed(std::uint32_t index, std::uint64_t start_id) const {
  if (start_id != 0 && records_[first_of(index)].confirmation.answered_start() == start_id) return true;
  const auto is_it = [start_id](const TaskRecord& record) {
    return record.announcement.is_of_start(start_id) && record.confirmation.is_confirmed() &&
           !record.announcement.is_outdated();
  };
  if (start_id == 0) return is_it(records_[index]);
  bool found = false;
  each_of_node(first_of(index), [&](std::uint32_t i) { found = found || is_it(records_[i]); });
  return found;
}

bool Registry::has_claim(std::uint32_t first) const {
  bool found = false;
  each_of_node(first, [&](std::uint32_t i) { found = found || records_[i].confirmation.has_claim(); });
  return found;
}

void Registry::drop_other_claims(std::uint32_t first, std::uint64_t start_id) {
  each_of_node(first, [&](std::uint32_t i) {
    if (!records_[i].confirmation.has_claim_of(start_id)) records_[i].confirmation.drop_claim();
  });
}

void Registry::revoke_confirmations(std::uint32_t first) {
  each_of_node(first, [&](std::uint32_t i) { records_[i].confirmation.revoke(); });
}

bool Registry::confirm(Instant now, std::uint32_t first, std::uint64_t start_id, std::uint64_t nonce) {
  bool is_news = false;
  each_of_node(first, [&](std::uint32_t i) { is_news = confirm_one(now, i, start_id, nonce) || is_news; });
  if (nonce != 0) {
    records_[first].confirmation.set_answered_start(start_id);
    mend(first);  // Said just now.
  }
  return is_news;
}

bool Registry::cut(Instant now, std::uint32_t first) {
  bool is_doubted = false;
  each_of_node(first, [&](std::uint32_t i) {
    TaskRecord& record = records_[i];
    if (!record.announcement.exists() || !record.is_present() || record.departs()) return;
    record.cut_since = now;
    is_doubted = true;
    mark_changed(i);
  });
  return is_doubted;
}

void Registry::mend(std::uint32_t first) {
  each_of_node(first, [&](std::uint32_t i) {
    if (records_[i].silence.end()) on_silence_changed(i);
    if (std::exchange(records_[i].cut_since, kNever) == kNever) return;
    // Its server may be in maintenance by now, and HAProxy takes one that leaves it as up, whatever its check had said.
    records_[i].reachability.reset();
    mark_changed(i);
  });
}

bool Registry::confirm_one(Instant now, std::uint32_t index, std::uint64_t start_id, std::uint64_t nonce) {
  TaskRecord& record = records_[index];
  if (record.confirmation.has_claim_of(start_id)) {
    announce::Announcement claim = record.confirmation.claim();
    claim.nonce = nonce;
    record.confirmation.drop_claim();
    accept(now, index, claim);
  }
  const bool is_of_word = record.announcement.is_of_start(start_id);
  if (!is_of_word || record.announcement.has_departed() || record.announcement.is_outdated()) return false;
  return record.confirmation.confirm();
}

void Registry::accept(Instant now, std::uint32_t index, const announce::Announcement& word) {
  end_doubt(now, index);
  take_word(now, index, word);
  if (word.state != announce::TaskState::kDeparting) return;
  TaskRecord& record = records_[index];
  record.announcement.set_departed(true);
  bury(now, record);
  settle_places(now, record.endpoint());
}

announce::Announcement Registry::filled_in(announce::Announcement word) const {
  if (word.pool.empty()) word.pool = options_.default_pool;
  if (word.weight == 0) word.weight = 100;
  word.weight = std::min<std::uint16_t>(word.weight, 256);
  return word;
}

void Registry::take_word(Instant now, std::uint32_t index, const announce::Announcement& word) {
  TaskRecord& record = records_[index];
  const Endpoint old_place = record.endpoint();
  const bool is_go = word.generation.start_id == 0;
  const bool same_start = record.announcement.is_of_start(word.generation.start_id) &&
                          (!is_go || (record.announcement->port == word.port && !record.announcement.has_departed())) &&
                          !(record.by_key && record.announcement.is_outdated());  // Put anew: it may be another's.
  if (!same_start) {
    bury(now, record);
    record.cut_since = kNever;  // That was the other one's.
    record.silence.end();
    record.order = order_of(index, word.generation.start_id);
    record.reachability = Reachability{};
    record.is_displaced = false;
    record.conflict = {};
  }
  const bool had_word = record.announcement.exists();
  if (had_word && !(record.announcement->pool == word.pool)) record.server_changed = true;
  if (!record.announcement.is_of_start(word.generation.start_id)) record.confirmation.revoke();
  const haproxy::ServerName server = server_name(record.node, word.generation.start_id, word.port);
  const announce::Announcement said = filled_in(word);
  const bool keeps_name =
      record.server == server && !record.name_taken && had_word && record.announcement->pool == said.pool;
  if (!keeps_name) free_server_name(index);
  record.announcement.replace(now, said, same_start);
  if (!keeps_name) take_server_name(index, server);
  set_place_key(index);
  mark_changed(index);
  if (!(old_place == record.endpoint())) record.reachability.reset();
  if (!(old_place == record.endpoint())) settle_places(now, old_place);
  settle_places(now, record.endpoint());
  if (!same_start) contest_endpoint(now, index);
  if (!same_start && !record.is_further()) end_other_starts(now, index);
}

/// The backends of one start have one order, so that none of them takes a place from another.
std::uint64_t Registry::order_of(std::uint32_t index, std::uint64_t start_id) {
  std::uint64_t order = 0;
  each_of_node(first_of(index), [&](std::uint32_t i) {
    const TaskRecord& other = records_[i];
    const bool is_same = i != index && start_id != 0 && other.announcement.is_of_start(start_id);
    if (is_same) order = other.order;
  });
  return order != 0 ? order : ++announced_;
}

/// A node has one start at a time: what an earlier one announced beside its first backend is over.
void Registry::end_other_starts(Instant now, std::uint32_t first) {
  const std::uint64_t start_id = records_[first].announcement->generation.start_id;
  for (std::uint32_t i = records_[first].next; i != kNone; i = records_[i].next) {
    TaskRecord& record = records_[i];
    if (!record.announcement.exists() || record.announcement.has_departed() ||
        record.announcement->generation.start_id == start_id)
      continue;
    record.announcement.set_departed(true);
    bury(now, record);
    mark_changed(i);
    settle_places(now, record.endpoint());
  }
}

void Registry::free_server_name(std::uint32_t index) {
  TaskRecord& record = records_[index];
  if (record.server.empty()) return;
  if (!record.name_taken) by_server_.erase(server_key(index), [this](std::uint32_t i) { return server_key(i); });
  record.server = haproxy::ServerName{};
}

void Registry::take_server_name(std::uint32_t index, const haproxy::ServerName& server) {
  TaskRecord& record = records_[index];
  record.server_changed = true;
  record.name_taken = find_server(record.announcement->pool, server.view()) != kNone;
  if (!record.name_taken) by_server_.insert(server_key(record.announcement->pool, server.view()), index);
  record.server = server;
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

void Registry::bury(Instant now, const TaskRecord& record) {
  if (!record.announcement.exists() || record.announcement->generation.start_id == 0) return;
  if (tombstones_.full()) tombstones_.pop();
  tombstones_.push(Tombstone{start_key(record, record.announcement->generation.start_id),
                             record.announcement->generation.seq, record.announcement.has_departed(),
                             now + options_.tombstone_life});
}

void Registry::forget(Instant now, std::uint32_t index) {
  TaskRecord& record = records_[index];
  SHOAL_ASSERT(record.used && (record.is_further() || record.next == kNone));
  bury(now, record);
  const Endpoint place = record.endpoint();
  free_server_name(index);
  if (record.is_further()) {
    std::uint32_t before = record.first;
    while (records_[before].next != index) before = records_[before].next;
    records_[before].next = record.next;
  } else {
    by_node_.erase(record.node, [this](std::uint32_t i) { return records_[i].node.view(); });
  }
  changed_.erase(index);
  doubted_.erase(index);
  gossip_keys_[index] = 0;
  record = TaskRecord{};
  place_keys_[index] = 0;
  records_.take_away(index);
  settle_places(now, place);
}

}  // namespace shoal::sidecar
