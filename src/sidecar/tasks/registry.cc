#include "sidecar/tasks/registry.h"

#include <algorithm>
#include <charconv>
#include <tuple>
#include <utility>

#include "base/hash.h"
#include "base/joined.h"
#include "base/rng.h"
#include "haproxy/backup_name.h"

namespace shoal::sidecar {
namespace {

/// With zeros in front, up to `width` digits.
FixedString<20> in_base(std::uint64_t value, int base, std::size_t width = 0) {
  char digits[20];
  const auto [end, error] = std::to_chars(digits, digits + sizeof digits, value, base);
  SHOAL_ASSERT(error == std::errc{});
  const auto size = static_cast<std::size_t>(end - digits);
  const std::string_view zeros = std::string_view("0000000000000000").substr(0, width - std::min(width, size));
  return joined<FixedString<20>>(zeros, std::string_view(digits, size));
}

Claim::Stage stage_of(const TaskRecord& record) {
  using Stage = Claim::Stage;
  const LastAnnouncement& last = record.announcement;
  if (!record.is_present())
    return record.membership.has_failed() && !last.has_departed() ? Stage::kFailed : Stage::kLeft;
  if (last.is_outdated()) return last.has_departed() ? Stage::kLeft : Stage::kRejoined;
  if (record.is_remembered()) return Stage::kRemembered;
  if (!last.exists() || !record.servable) return Stage::kBound;
  if (record.departs()) return Stage::kDeparting;
  return last->state == announce::TaskState::kReady ? Stage::kServing : Stage::kBound;
}

}  // namespace

std::uint64_t server_hash(std::string_view backend, std::string_view name) {
  return std::max<std::uint64_t>(1, hash64(as_bytes(name), hash64(as_bytes(backend))));
}

std::string_view server_stem(std::string_view name) {
  if (haproxy::is_backup_name(name)) name.remove_suffix(haproxy::kBackupSuffix.size());
  return name.substr(0, name.find('_', name.rfind('-')));
}

LastServer to_last_server(const TaskRecord& record) {
  LastServer out{record.node, record.membership.address(), *record.announcement};
  out.word.generation.seq = 0;
  out.word.nonce = 0;
  out.word.worker = record.peer.worker;
  out.token = record.token;
  if (record.peer.is_shoal && record.peer.is_task) out.gossip_port = record.peer.endpoint.port;
  return out;
}

Registry::Registry(const RegistryOptions& options)
    : options_(options),
      records_(options.members_max),
      endpoints_(options.members_max),
      changed_(options.members_max),
      by_node_(options.members_max),
      by_server_(options.members_max),
      starts_(options.tombstones_max, options.tombstone_life, options.default_pool),
      quota_(options.members_max) {
  SHOAL_ASSERT(options.members_max > 0 && options.tombstones_max > 0);
  SHOAL_ASSERT(haproxy::is_name(options.server_prefix, decltype(options.server_prefix)::capacity()));
}

std::uint32_t Registry::find(std::string_view node) const {
  return by_node_.find(node, [this](std::uint32_t i) { return records_[i].node.view(); });
}

std::uint32_t Registry::find_server(std::string_view pool, std::string_view server) const {
  return by_server_.find(server_hash(pool, server_stem(server)), [&](std::uint32_t i) {
    return records_[i].server == server && records_[i].announcement->pool == pool;
  });
}

std::uint32_t Registry::find_moved(std::string_view pool, std::string_view server) const {
  return by_server_.find(server_hash(pool, server_stem(server)), [&](std::uint32_t i) {
    const announce::Announcement& word = *records_[i].announcement;
    // A record from the state file has no seq, and HAProxy's server may be newer than that file.
    return word.generation.seq != 0 && records_[i].server != server && word.pool == pool &&
           word.role.is_backup == haproxy::is_backup_name(server) &&
           server_stem(records_[i].server.view()) == server_stem(server);
  });
}

bool Registry::is_announced_twice(const TaskRecord& record) const {
  const std::uint32_t holder = record.name_taken ? find_server(record.announcement->pool, record.server.view()) : kNone;
  return holder != kNone && records_[holder].node == record.node;
}

haproxy::ServerName Registry::server_name(std::string_view node, std::uint64_t start_id, std::uint16_t port,
                                          bool is_backup, bool has_moved) const {
  const FixedString<20> start = start_id == 0 ? in_base(port, 10) : in_base(start_id, 36);
  const std::size_t room = kServerNameMax - server_prefix().size() - 1 - start.size();
  const auto name = haproxy::is_name(node, room) ? joined(node) : joined(in_base(hash64(as_bytes(node)), 16, 16));
  const std::string_view suffix = is_backup ? haproxy::kBackupSuffix : "";
  const auto moved = has_moved ? joined<FixedString<20>>("_", in_base(port, 10)) : FixedString<20>();
  return *haproxy::ServerName::parse(joined(server_prefix(), name, "-", start, moved, suffix));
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
  endpoints_.update({}, index, {});
  records_[index].index = index;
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
  // A server from the state file is one that the token already holds.
  const bool lacks_quota = quota_.is_used_up(records_[first].token) && !records_[first].is_remembered();
  const std::uint32_t index = count == kFurtherMax || lacks_quota ? kNone : add_fact(records_[first].node);
  if (index == kNone) return kNone;
  const TaskRecord& node = records_[first];
  TaskRecord& record = records_[index];
  record.first = first;
  record.announcement = LastAnnouncement(name);
  record.membership = node.membership;
  record.tags = node.tags;
  record.wish = node.wish;
  record.token = node.token;
  quota_.add(record.token);
  records_[last].next = index;
  return index;
}

std::uint32_t Registry::on_member(Instant now, std::string_view node, const IpAddress& addr, MemberStatus status) {
  if (status == MemberStatus::kReaped && find(node) == kNone) return kNone;
  const std::uint32_t first = find_or_add(node);
  if (first == kNone) return kNone;
  // A task with a token must not carry an early claim to another address, where it could displace another service.
  if (records_[first].token != 0 && !addr.empty() && !(records_[first].membership.address() == addr)) {
    ++announced_;
    each_of_node(first, [&](std::uint32_t index) { records_[index].order = announced_; });
  }
  each_of_node(first, [&](std::uint32_t index) { set_member(now, index, addr, status); });
  return first;
}

void Registry::set_token(std::uint32_t first, std::uint64_t token) {
  each_of_node(first, [&](std::uint32_t index) {
    TaskRecord& record = records_[index];
    quota_.remove(record.token);
    quota_.add(token);
    const bool has_changed_hands = std::exchange(record.token, token) != token && token != 0;
    // The name's former holder may have used the new holder's start id, in order to make that start count as departed.
    if (has_changed_hands && (record.announcement.has_departed() || record.name_taken)) {
      record.announcement.forget_start();
    }
  });
}

void Registry::set_member(Instant now, std::uint32_t index, const IpAddress& addr, MemberStatus status) {
  TaskRecord& record = records_[index];
  const Endpoint old_place = record.endpoint();
  const bool was_gone = record.membership.gone_since() != kNever;
  record.membership.update(now, addr, status, announced_);
  if (!(old_place == record.endpoint())) {
    record.reachability.reset();
    record.confirmation.revoke();
    record.confirmation.set_answered_start(0);
  }
  mark_changed(index);
  if (record.is_present()) {
    record.moved_to = kNone;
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
  update_claim(now, index);
}

void Registry::update_claim(Instant now, std::uint32_t index) {
  const TaskRecord& record = records_[index];
  const GossipPeer& peer = node_of(record).peer;
  const std::uint64_t start_id = record.announcement->generation.start_id;
  endpoints_.update(now, index,
                    {.stage = stage_of(record),
                     .is_key = record.by_key,
                     .has_server = record.announcement.exists() && !record.announcement.has_departed(),
                     .is_drained_key = record.by_key && record.is_present() && record.announcement.has_departed(),
                     .is_refused = !record.servable,
                     .answers_solicits = peer.is_shoal && peer.is_task,
                     .worker = peer.worker,
                     .node = first_of(index),
                     .service = endpoint_hash(record.endpoint()),
                     .gossip = endpoint_hash(peer.endpoint),
                     .backend = hash64(record.announcement->pool.bytes()),
                     .lease_owner = record.owner,
                     .token = record.token,
                     .run = record.token == 0 ? 0 : mix64(record.token) ^ start_id,
                     .order = record.order,
                     .order_when_gone = record.membership.order_when_gone()});
}

void Registry::set_gossip_address(Instant now, std::uint32_t first, const Endpoint& address) {
  records_[first].peer.endpoint = address;
  each_of_node(first, [&](std::uint32_t i) { update_claim(now, i); });
}

void Registry::set_servable(Instant now, std::uint32_t index, bool servable) {
  if (std::exchange(records_[index].servable, servable) != servable) update_claim(now, index);
}

void Registry::on_answer(Instant now, std::uint32_t first, const announce::Announcement& answer, Instant asked_at) {
  TaskRecord& node = records_[first];
  node.peer.backends = answer.backends;
  node.peer.worker = answer.worker;
  expect_successor(now, node.membership.address(), answer);
  if (!endpoints_.on_gossip_answer(now, first, asked_at)) return;
  if (!node.announcement.exists() && node.is_present() && answer.bound_port != node.announcement->port) {
    node.announcement.set_bound_port(answer.bound_port);
    node.order = ++announced_;
    mark_changed(first);
  }
  // A task that was drained after the state file was written is still listed there as ready. Proving its address below
  // would then put its servers back into rotation, so mark them as unready first.
  const bool has_withdrawn = node.is_remembered() && node.announcement.exists() && answer.port != 0 &&
                             answer.state != announce::TaskState::kReady;
  each_of_node(first, [&](std::uint32_t i) {
    const LastAnnouncement& known = records_[i].announcement;
    const bool is_of_another_start = known.exists() && !known.is_of_start(answer.generation.start_id);
    if (has_withdrawn && known.exists() && !is_of_another_start) {
      announce::Announcement word = *known;
      word.state = announce::TaskState::kUnready;
      take_word(now, i, word);
    }
    update_claim(now, i);
    endpoints_.set_displaced(now, i, is_of_another_start);
    if (!is_of_another_start) endpoints_.prove(now, i, asked_at);
  });
}

void Registry::on_answer_of_another(Instant now, std::uint32_t first, const announce::Announcement& answer) {
  expect_successor(now, records_[first].membership.address(), answer);
  each_of_node(first, [&](std::uint32_t i) { endpoints_.set_displaced(now, i, true); });
}

/// A shoal that is attached to the endpoint of an earlier one, for the same backend, stands beside the same server.
void Registry::expect_successor(Instant now, const IpAddress& addr, const announce::Announcement& answer) {
  if (answer.worker != announce::WorkerKind::kAttached) return;
  endpoints_.each_at({addr, answer.port != 0 ? answer.port : answer.bound_port}, [&](std::uint32_t index) {
    const LastAnnouncement& known = records_[index].announcement;
    if (known.is_of_start(answer.generation.start_id) || !(known->pool == starts_.filled_in(answer).pool)) return;
    each_of_node(first_of(index), [&](std::uint32_t i) { endpoints_.expect_successor(now, i); });
  });
}

bool Registry::is_new_start(const TaskRecord& node) const {
  const bool is_new = !node.announcement.exists() || node.announcement.is_outdated() || claim_of(node).is_displaced();
  return node.peer.is_task && node.is_present() && is_new;
}

bool Registry::knows_all_backends(std::uint32_t index) const {
  if (!records_[index].announcement.exists()) return true;  // It serves none yet.
  const std::uint32_t first = first_of(index);
  const std::uint64_t start_id = records_[index].announcement->generation.start_id;
  std::uint32_t known = 0;
  each_of_node(first, [&](std::uint32_t i) { known += records_[i].announcement.is_of_start(start_id) ? 1 : 0; });
  return known == records_[first].peer.backends;
}

std::uint32_t Registry::find_place(std::string_view pool, const Endpoint& place) const {
  const auto rank = [this](std::uint32_t i) {
    const bool serves = endpoints_[i].is_serving() || (records_[i].is_remembered() && !endpoints_[i].is_taken());
    return std::tuple(serves, !records_[i].announcement.has_departed(), records_[i].order);
  };
  std::uint32_t found = kNone;
  endpoints_.each_at(place, [&](std::uint32_t i) {
    if (records_[i].announcement->pool != pool || records_[i].name_taken) return;
    if (found == kNone || rank(i) > rank(found)) found = i;
  });
  return found;
}

void Registry::set_wish(std::string_view node, announce::Wish wish) {
  const std::uint32_t first = find(node);
  if (first == kNone || records_[first].wish == wish) return;
  each_of_node(first, [&](std::uint32_t index) {
    records_[index].wish = wish;
    mark_changed(index);
  });
}

void Registry::on_key_moved(Instant now, std::string_view from, std::uint32_t to) {
  const std::uint32_t index = find(from);
  if (index == kNone) return;
  set_member(now, index, {}, MemberStatus::kFailed);
  records_[index].moved_to = to;
  records_[to].moved_from = index;
}

std::uint32_t Registry::remember(Instant now, const LastServer& server) {
  std::uint32_t index = find(server.node.view());
  if (index != kNone && records_[index].membership.status() != MemberStatus::kRemembered)
    return kNone;  // Gossip's word counts already.
  if (index == kNone) index = on_member(now, server.node.view(), server.addr, MemberStatus::kRemembered);
  if (index != kNone && server.token != 0) set_token(index, server.token);
  if (index != kNone && server.word.further) index = find_or_add_further(index, server.word.pool);
  if (index == kNone || records_[index].announcement.exists()) return kNone;
  take_word(now, index, server.word);
  if (server.gossip_port != 0 && !records_[index].is_further()) {
    GossipPeer& peer = records_[index].peer;
    peer.is_shoal = peer.is_task = true;
    peer.worker = server.word.worker;
    set_gossip_address(now, index, {server.addr, server.gossip_port});
    endpoints_.ask(now, index);
  }
  if (endpoints_.can_ask(index)) endpoints_.withhold(index, kNever);
  return index;
}

WordVerdict Registry::on_announcement(Instant now, std::string_view node, const announce::Announcement& word) {
  const std::uint32_t index = find_or_add(node);
  if (index == kNone) return WordVerdict::kFull;
  const Freshness judged = starts_.freshness(now, records_[index], word);
  const bool is_late = word.nonce == 0 && (judged == Freshness::kAgain || judged == Freshness::kEarlierStart);
  if (is_late || judged == Freshness::kStale || judged == Freshness::kDeparted) return WordVerdict::kStale;
  accept(now, index, word);
  return WordVerdict::kTaken;
}

WordVerdict Registry::on_departure(Instant now, std::string_view node, const announce::Departure& word) {
  const std::uint32_t index = find_or_add(node);
  if (index == kNone) return WordVerdict::kFull;
  const Freshness judged = starts_.freshness(now, records_[index], word);
  if (judged != Freshness::kNews && judged != Freshness::kRepeat) return WordVerdict::kStale;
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
  record.confirmation.set_claim(now, starts_.filled_in(word));
  return false;
}

void Registry::take(Instant now, std::uint32_t index, const announce::Departure& word) {
  TaskRecord& record = records_[index];
  if (record.confirmation.has_claim_of(word.generation.start_id)) record.confirmation.drop_claim();
  if (!record.announcement.is_of_start(word.generation.start_id)) {
    const auto state = announce::TaskState::kDeparting;
    const announce::BackendRole role{.is_backup = word.is_backup};
    take_word(now, index,
              {.port = word.port,
               .pool = word.pool,
               .state = state,
               .generation = word.generation,
               .role = role,
               .has_moved = word.has_moved});
  } else {
    record.announcement.set_departing(word.generation.seq);
  }
  record.is_returning = word.returns && word.holds_requests;
  mark_changed(index);
  if (record.announcement.has_departed()) return;
  record.crashes.has_died = !word.returns && word.timeout_seconds == 0 && word.generation.start_id != 0;
  if (!word.returns && word.timeout_seconds > 0) record.stopped_at = now;
  if (!word.returns) return end_start(now, index);
  record.announcement.set_outdated(false);
  update_claim(now, index);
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
  return any_of_node(first_of(index), [&](std::uint32_t i) { return is_it(records_[i]); });
}

bool Registry::has_claim(std::uint32_t first) const {
  return any_of_node(first, [&](std::uint32_t i) { return records_[i].confirmation.has_claim(); });
}

void Registry::drop_other_claims(std::uint32_t first, std::uint64_t start_id) {
  each_of_node(first, [&](std::uint32_t i) {
    if (!records_[i].confirmation.has_claim_of(start_id)) records_[i].confirmation.drop_claim();
  });
}

void Registry::revoke_confirmations(std::uint32_t first) {
  each_of_node(first, [&](std::uint32_t i) { records_[i].confirmation.revoke(); });
}

void Registry::confirm(Instant now, std::uint32_t first, std::uint64_t start_id, std::uint64_t nonce) {
  each_of_node(first, [&](std::uint32_t index) {
    Confirmation& confirmation = records_[index].confirmation;
    if (confirmation.has_claim_of(start_id)) {
      announce::Announcement claim = confirmation.claim();
      claim.nonce = nonce;
      confirmation.drop_claim();
      accept(now, index, claim);
    }
    const LastAnnouncement& last = records_[index].announcement;
    if (last.is_of_start(start_id) && !last.has_departed() && !last.is_outdated()) confirmation.confirm();
  });
  if (nonce == 0) return;
  records_[first].confirmation.set_answered_start(start_id);
  mend(first);  // Said just now.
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

void Registry::accept(Instant now, std::uint32_t index, const announce::Announcement& word) {
  endpoints_.prove(now, index, now);
  take_word(now, index, word);
  if (word.state == announce::TaskState::kDeparting) end_start(now, index);
}

/// It has departed for good.
void Registry::end_start(Instant now, std::uint32_t index) {
  records_[index].announcement.set_departed(true);
  starts_.bury(now, records_[index]);
  mark_changed(index);
  update_claim(now, index);
}

void Registry::take_word(Instant now, std::uint32_t index, const announce::Announcement& word) {
  TaskRecord& record = records_[index];
  const Endpoint old_place = record.endpoint();
  const bool is_go = word.generation.start_id == 0;
  const bool same_start = record.announcement.is_of_start(word.generation.start_id) &&
                          (!is_go || (record.announcement->port == word.port && !record.announcement.has_departed())) &&
                          !(record.by_key && record.announcement.is_outdated());  // Put anew: it may be another's.
  if (!same_start) {
    starts_.bury(now, record);
    record.cut_since = kNever;  // That was the other one's.
    record.silence.end();
    record.crashes.has_died = false;
  }
  // A task that moves to a port is a newcomer there, and outranks whoever has announced that port before.
  if (!same_start || old_place.port != word.port) {
    record.order = order_of(index, word);
    record.reachability = Reachability{};
  }
  record.is_returning = false;
  record.stopped_at = kNever;
  record.has_changed_port = word.has_moved || (same_start && record.has_changed_port);
  const bool had_word = record.announcement.exists();
  if (had_word && !(record.announcement->pool == word.pool)) record.server_changed = true;
  if (!record.announcement.is_of_start(word.generation.start_id)) record.confirmation.revoke();
  const haproxy::ServerName server =
      server_name(record.node, word.generation.start_id, word.port, word.role.is_backup, word.has_moved);
  const announce::Announcement said = starts_.filled_in(word);
  const bool keeps_name =
      record.server == server && !record.name_taken && had_word && record.announcement->pool == said.pool;
  record.announcement.replace(now, said, same_start);
  if (!keeps_name) take_server_name(index, server);
  mark_changed(index);
  if (!(old_place == record.endpoint())) record.reachability.reset();
  update_claim(now, index);
  if (!same_start && !record.is_further()) end_other_starts(now, index);
}

/// The backends of one start at one port have one order, so that none of them takes a place from another.
std::uint64_t Registry::order_of(std::uint32_t index, const announce::Announcement& word) {
  const std::uint64_t start_id = word.generation.start_id;
  std::uint64_t order = 0;
  each_of_node(first_of(index), [&](std::uint32_t i) {
    const TaskRecord& other = records_[i];
    const bool is_same = i != index && start_id != 0 && other.announcement.is_of_start(start_id);
    if (is_same && other.announcement->port == word.port) order = other.order;
  });
  // A task with a token has held its port since it bound it, so another service cannot get in while the worker starts.
  const TaskRecord& record = records_[index];
  const bool has_held_port =
      record.token != 0 && !record.announcement.exists() && record.announcement->port == word.port;
  if (order == 0 && has_held_port) order = record.order;
  return order != 0 ? order : ++announced_;
}

/// A node has one start at a time: what an earlier one announced beside its first backend is over.
void Registry::end_other_starts(Instant now, std::uint32_t first) {
  const std::uint64_t start_id = records_[first].announcement->generation.start_id;
  for (std::uint32_t i = records_[first].next; i != kNone; i = records_[i].next) {
    const LastAnnouncement& last = records_[i].announcement;
    if (last.exists() && !last.has_departed() && !last.is_of_start(start_id)) end_start(now, i);
  }
}

void Registry::take_server_name(std::uint32_t index, const haproxy::ServerName& server) {
  TaskRecord& record = records_[index];
  record.server_changed = true;
  record.name_taken = find_server(record.announcement->pool, server.view()) != kNone;
  by_server_.set(index, record.name_taken ? 0 : server_hash(record.announcement->pool, server_stem(server.view())));
  record.server = server;
}

void Registry::mark_changed(std::uint32_t index) {
  ++changes_;
  changed_.insert(index);
}

bool Registry::take_changed(std::uint32_t& index) {
  while (endpoints_.take_changed(index)) mark_changed(index);
  if (!changed_.take(index)) return false;
  records_[index].reachability.follow(endpoints_[index].epoch());
  return true;
}

void Registry::forget(Instant now, std::uint32_t index) {
  TaskRecord& record = records_[index];
  SHOAL_ASSERT(record.used && (record.is_further() || record.next == kNone));
  starts_.bury(now, record);
  quota_.remove(record.token);
  by_server_.set(index, 0);
  if (record.is_further()) {
    std::uint32_t before = record.first;
    while (records_[before].next != index) before = records_[before].next;
    records_[before].next = record.next;
  } else {
    by_node_.erase(record.node, [this](std::uint32_t i) { return records_[i].node.view(); });
  }
  changed_.erase(index);
  record = TaskRecord{};
  records_.take_away(index);
  endpoints_.release(now, index);
}

}  // namespace shoal::sidecar
