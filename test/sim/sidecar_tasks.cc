// The world's tasks: what is true of them, and how the sidecar hears of it.
#include <algorithm>

#include "sim/sidecar_world.h"

namespace shoal::test {
namespace {

using announce::TaskState;

std::string base_36(std::uint64_t value) {
  std::string out;
  do {
    out.insert(out.begin(), "0123456789abcdefghijklmnopqrstuvwxyz"[value % 36]);
    value /= 36;
  } while (value > 0);
  return out;
}

}  // namespace

std::size_t World::start_of(std::string_view server) const {
  const auto it = servers_.find(server);
  return it == servers_.end() ? Node::kNoStart : it->second;
}

std::size_t World::start_of(std::size_t host, std::string_view pool, std::string_view server) const {
  HaproxyProcess* live = hosts_[host]->live();
  const ModelServer* there = live == nullptr ? nullptr : live->find(pool, server);
  return start_of(there == nullptr ? server : std::string_view(there->who()));
}

bool World::is_ours(std::string_view server) const {
  const std::string_view prefix = options_.core.registry.server_prefix;
  return server.substr(0, prefix.size()) == prefix;
}

bool World::has_stranger(const Endpoint& place) const {
  return std::find(strangers_.begin(), strangers_.end(), place) != strangers_.end();
}

void World::set_stranger(const Endpoint& place, bool listens) {
  std::erase(strangers_, place);
  if (listens) strangers_.push_back(place);
}

bool World::answers(const Endpoint& place) const {
  return has_stranger(place) || std::any_of(starts_.begin(), starts_.end(), [&](const Start& start) {
           return start.worker_lives && start.host_lives && start.place == place;
         });
}

bool World::is_silent(const Endpoint& place) const {
  bool silent = false;
  for (const Start& start : starts_) {
    if (start.place == place) silent = !start.host_lives;
  }
  return silent && !answers(place);
}

// ---- what happens to tasks

std::size_t World::begin(std::size_t node, const IpAddress& addr, std::uint16_t port, const std::string& pool,
                         std::uint16_t weight, std::uint64_t id, TaskKind kind) {
  Node& of = nodes_[node];
  if (of.start != Node::kNoStart && starts_[of.start].task_lives) kill_task(of.start, false);
  Start start;
  start.node = node;
  start.id = id;
  start.seq = 1;
  start.pool = pool;
  start.place = Endpoint{addr, port};
  set_stranger(start.place, false);
  start.weight = weight;
  start.server = std::string(options_.core.registry.server_prefix.view()) + of.name + "-" + base_36(id);
  start.kind = kind;
  if (kind.is_backup) start.server += ".backup";
  const std::size_t number = starts_.size();
  servers_[start.server] = number;
  starts_.push_back(start);
  good_since_.push_back(kNever);
  was_told_of_.push_back(false);
  of.start = number;
  of.addr = addr;
  of.is_member = true;
  of.wish = announce::Wish::kNone;
  of.status = MemberStatus::kAlive;
  relabel_slots();
  tell_member(node, word_delay());
  go_on_saying(number, 1, Duration{});
  return number;
}

void World::say(std::size_t which, TaskState state) {
  Start& start = starts_[which];
  if (!start.task_lives || start.says == state || start.says == TaskState::kDeparting) return;
  start.says = state;
  relabel_slots();
  start.accepted = false;
  ++start.seq;
  if (state == TaskState::kDeparting) {
    start.departs_at = now();
    timeline_.after(options_.drain_timeout, [this, which] { stop_task(which); });
  }
  go_on_saying(which, start.seq, Duration{});
}

void World::set_weight(std::size_t which, std::uint16_t weight) {
  Start& start = starts_[which];
  if (!start.task_lives || start.says == TaskState::kDeparting) return;
  start.weight = weight;
  start.accepted = false;
  ++start.seq;
  go_on_saying(which, start.seq, Duration{});
}

void World::kill_worker(std::size_t which) {
  Start& start = starts_[which];
  if (!start.worker_lives) return;
  start.worker_lives = false;
  start.worker_died = now();
  for (const auto& host : hosts_) host->end_requests(to_text(start.place.addr), start.place.port);
  if (told_[start.node].is_cut) note_told(start.node);
}

void World::kill_task(std::size_t which, bool host_too) {
  Start& start = starts_[which];
  start.task_lives = false;
  start.host_lives = start.host_lives && !host_too;
  relabel_slots();
  kill_worker(which);
  if (!host_too) end_lifeline(which);
}

void World::end_lifeline(std::size_t which) {
  if (!options_.has_lifelines) return;
  timeline_.after(rng_.below(Duration(1ms)), [this, which, life = life_] {
    if (life != life_ || !core_ || told_[starts_[which].node].start != which) return;
    hear_lifeline(which, true);
    if (starts_[which].task_lives) answer_solicit(which, word_delay());
  });
}

/// The sidecar solicits a node whose lifeline has ended.
void World::answer_solicit(std::size_t which, Duration delay) {
  timeline_.after(delay, [this, which, life = life_] {
    const bool is_it = life == life_ && core_ && told_[starts_[which].node].start == which;
    if (is_it && starts_[which].task_lives) hear_lifeline(which, false);
  });
}

/// What sidecar::Solicits does for a node whose endpoint is in doubt.
void World::solicit_doubted() {
  for (std::uint32_t first = 0; core_ && core_->registry().endpoints().take_asked(first);) {
    const auto is_it = [&](const Node& node) { return node.name == core_->registry()[first].node.view(); };
    const auto node = static_cast<std::size_t>(std::find_if(nodes_.begin(), nodes_.end(), is_it) - nodes_.begin());
    if (std::exchange(told_[node].is_asked, true)) continue;
    note_told(node);
    solicit(node);
  }
}

/// A task that gossip calls failed although it lives is cut off, and does not answer either.
void World::solicit(std::size_t node) {
  timeline_.after(word_delay(), [this, node, life = life_] {
    if (life != life_ || !core_ || !told_[node].is_asked) return;
    const std::size_t which = told_[node].start;
    const bool is_reached = which != Node::kNoStart && starts_[which].task_lives && is_there(nodes_[node].status);
    if (which == Node::kNoStart || (!is_reached && !trusts_any_listener)) {
      return timeline_.after(1s, [this, node, life] { life == life_ ? solicit(node) : void(); });
    }
    give({[this, node] {
            told_[node].is_asked = false;
            note_told(node);
            note(44, nodes_[node].name);
          },
          [this, node](sidecar::Core& core, Instant at, sidecar::Outbox& out) {
            const std::uint32_t first = core.registry().find(nodes_[node].name);
            if (first == sidecar::Registry::kNone) return;
            announce::Announcement answer = *core.registry()[first].announcement;
            answer.backends = 1;
            core.registry().on_answer(at, first, answer, at);
            core.on_deadline(at, out);
          }});
  });
}

/// The end of a stop: nobody waits for the worker any more. Then the member leaves.
void World::stop_task(std::size_t which) {
  if (!starts_[which].task_lives) return;
  kill_task(which, false);
  const std::size_t node = starts_[which].node;
  if (nodes_[node].start != which) return;
  set_status(node, MemberStatus::kLeaving);
  timeline_.after(100ms + rng_.below(Duration(2s)), [this, node, which] {
    if (nodes_[node].start == which && nodes_[node].status == MemberStatus::kLeaving) {
      set_status(node, MemberStatus::kLeft);
    }
  });
}

void World::set_status(std::size_t node, MemberStatus status) {
  Node& of = nodes_[node];
  if (!of.is_member || of.status == status) return;
  const bool was_away = !is_there(of.status);
  of.status = status;
  tell_member(node, word_delay());
  if (status == MemberStatus::kReaped) of.is_member = false;
  if (!is_there(status) || !was_away || of.start == Node::kNoStart) return;
  // Who is back is asked what it says now.
  if (!starts_[of.start].task_lives) return;
  const Duration asked_after = rng_.below(Duration(2s));  // By itself: compilers draw two of one line in any order.
  tell_word(of.start, asked_after + word_delay(), true);
}

void World::set_address(std::size_t node, const IpAddress& addr) {
  Node& of = nodes_[node];
  if (!of.is_member || of.addr == addr) return;
  of.addr = addr;
  if (of.start != Node::kNoStart && starts_[of.start].task_lives) {
    Start& start = starts_[of.start];
    for (const auto& host : hosts_) host->end_requests(to_text(start.place.addr), start.place.port);
    start.place.addr = addr;
    start.has_passed_probe = false;
    set_stranger(start.place, false);
    relabel_slots();
    start.accepted = false;
    note_told(node);
  }
  tell_member(node, word_delay());
}

void World::set_wish(std::size_t node, announce::Wish wish) {
  Node& of = nodes_[node];
  if (!of.is_member || !is_there(of.status) || of.wish == wish) return;
  of.wish = wish;
  if (of.start != Node::kNoStart) starts_[of.start].accepted = false;
  tell_member(node, word_delay());
}

void World::revive_machines() {
  for (Start& start : starts_) start.host_lives = true;
}

// ---- how the sidecar hears of it

void World::tell_member(std::size_t node, Duration delay) {
  Node& of = nodes_[node];
  of.told_until = std::max(of.told_until, now() + delay);
  timeline_.at(of.told_until, [this, node, life = life_, status = of.status, addr = of.addr, wish = of.wish] {
    if (life != life_ || !core_) return;
    give({[this, node, status, addr, wish] {
            Told& told = told_[node];
            told.is_member = true;
            told.status = status;
            told.addr = addr;
            told.wish = wish;
            if (!is_there(status) && told.start != Node::kNoStart) told.needs_word = true;
            if (status == MemberStatus::kReaped) {
              const bool had_word = told.start != Node::kNoStart;
              told = Told{};
              told.is_forgotten = had_word;
            }
            note_told(node);
            note(40, nodes_[node].name);
          },
          [this, node, status, addr](sidecar::Core& core, Instant at, sidecar::Outbox& out) {
            const std::uint32_t first = core.registry().on_member(at, nodes_[node].name, addr, status);
            if (first != sidecar::Registry::kNone) {
              sidecar::GossipPeer& peer = core.registry()[first].peer;
              peer.is_shoal = peer.is_task = true;
              peer.backends = 1;
              core.registry().set_gossip_address(at, first, {});
            }
            core.on_deadline(at, out);
          }});
    if (!core_) return;
    give({nullptr, [this, node, wish](sidecar::Core& core, Instant at, sidecar::Outbox& out) {
            core.on_wish(at, nodes_[node].name, wish, out);
          }});
  });
}

/// What the start says by then; it is asked again until it has been heard.
void World::tell_word(std::size_t which, Duration delay, bool solicited) {
  timeline_.after(delay, [this, which, solicited, life = life_] {
    const Start& start = starts_[which];
    if (life != life_ || !core_ || !start.task_lives) return;
    const Told& told = told_[start.node];
    if (!told.is_member && nodes_[start.node].is_member) return tell_word(which, 1s, solicited);
    hear_word(which, start.seq, start.says, start.weight, solicited);
  });
}

void World::repeat_word(std::size_t which, std::uint64_t seq, TaskState state) {
  hear_word(which, seq, state, starts_[which].weight, false);
}

void World::hear_lifeline(std::size_t which, bool ends) {
  const std::size_t node = starts_[which].node;
  give({[this, which, node, ends] {
          told_[node].is_cut = ends;
          note_told(node);
          note(ends ? 42 : 43, nodes_[node].name);
          // A paused sidecar may have read the next start's announcement first. Then that start answers the solicit.
          const std::size_t next = told_[node].start;
          if (ends && next != which && next != Node::kNoStart) answer_solicit(next, options_.word_delay_max);
        },
        [this, node, ends](sidecar::Core& core, Instant at, sidecar::Outbox& out) {
          const std::uint32_t fact = core.registry().find(nodes_[node].name);
          if (fact == sidecar::Registry::kNone) return;
          if (ends) {
            static_cast<void>(core.registry().cut(at, fact));
          } else {
            core.registry().mend(fact);
          }
          core.on_deadline(at, out);
        }});
}

void World::hear_word(std::size_t which, std::uint64_t seq, TaskState state, std::uint16_t weight, bool solicited) {
  if (hears && !hears(which)) return;
  const Told& known = told_[starts_[which].node];
  const bool may_speak = known.is_member && (is_there(known.status) || state == TaskState::kDeparting);
  if (!may_speak) return;  // Queries are heard of members alone.
  const Start& said = starts_[which];
  const auto call = [this, which, seq, state, weight, solicited, port = said.place.port](
                        sidecar::Core& core, Instant at, sidecar::Outbox& out) {
    const Start& start = starts_[which];
    const std::string_view name = nodes_[start.node].name;
    if (state == TaskState::kDeparting) {
      announce::Departure word;
      word.port = port;
      word.pool.assign_cut(start.pool);
      word.generation = {start.id, seq};
      word.is_backup = start.kind.is_backup;
      static_cast<void>(core.registry().on_departure(at, name, word));
      return core.on_deadline(at, out);
    }
    announce::Announcement word;
    word.port = port;
    word.pool.assign_cut(start.pool);
    word.state = state;
    word.weight = weight;
    word.generation = {start.id, seq};
    word.nonce = solicited ? 1 + seq : 0;
    word.role.is_backup = start.kind.is_backup;
    static_cast<void>(core.registry().on_announcement(at, name, word));
    core.on_deadline(at, out);
  };
  give({[this, which, seq, state, solicited] { note_word(which, seq, state, solicited); }, call});
  if (core_ && !sidecar_paused()) look_at_standing(starts_[which].node);
}

/// What the core has to make of a word.
void World::note_word(std::size_t which, std::uint64_t seq, TaskState state, bool solicited) {
  const Start& start = starts_[which];
  Told& told = told_[start.node];
  note(41, start.server);
  rules_.on_task_heard();
  if (told.start == which) {
    if (seq > told.seq || (told.needs_word && solicited && seq == told.seq)) {
      if (told.state != TaskState::kDeparting) told.state = state;  // A depart is final for its start.
      told.seq = seq;
      told.needs_word = false;
    }
    told.is_mixed = told.is_mixed && !solicited;
  } else {
    const bool is_older = told.start != Node::kNoStart && start.id < starts_[told.start].id;
    if (is_older && !solicited && is_there(told.status) && !told.needs_word) return;  // Stale.
    told.is_mixed = is_older && !solicited;
    told.start = which;
    told.is_cut = false;
    was_told_of_[which] = true;
    told.seq = seq;
    told.state = state;
    told.needs_word = false;
  }
  note_told(start.node);
}

/// A task repeats its word until the sidecar has put it into force; news alone gets through.
void World::go_on_saying(std::size_t which, std::uint64_t seq, Duration wait) {
  timeline_.after(wait + word_delay(), [this, which, seq, wait] {
    const Start& start = starts_[which];
    if (!start.task_lives || start.seq != seq) return;
    const Told& told = told_[start.node];
    const bool is_news = told.start != which || told.seq < seq || told.needs_word || told.is_mixed;
    if (core_ && is_news && is_there(nodes_[start.node].status)) {
      hear_word(which, seq, start.says, start.weight, told.needs_word || rng_.one_in(2));
    } else if (core_ && !sidecar_paused()) {
      look_at_standing(start.node);
    }
    go_on_saying(which, seq, std::min<Duration>(std::max<Duration>(2 * wait, 500ms), 5s));
  });
}

// ---- the ledger

bool World::is_good(std::size_t which) const {
  const Start& start = starts_[which];
  const Told& told = told_[start.node];
  if (!told.is_member || !is_there(told.status) || !(told.addr == start.place.addr)) return false;
  if (told.start != which || told.state != TaskState::kReady || told.needs_word || told.is_mixed) return false;
  if (told.wish != announce::Wish::kNone || told.is_asked) return false;
  // Then it goes by what its place says, which may be wrong.
  if (told.is_cut && (!options_.verify_is_sure || !start.worker_lives)) return false;
  return !is_claimed_by_others(which);
}

bool World::is_wanted(std::size_t which) const {
  const Start& start = starts_[which];
  const Node& node = nodes_[start.node];
  if (node.start != which || !node.is_member || !is_there(node.status) || node.wish != announce::Wish::kNone)
    return false;
  if (!start.task_lives || !start.worker_lives || start.says != TaskState::kReady) return false;
  HaproxyProcess* live = hosts_[0]->live();
  const ModelPool* pool = live == nullptr ? nullptr : live->find_pool(start.pool);
  return pool != nullptr && pool->can_take_servers();
}

bool World::is_claimed_by_others(std::size_t which) const {
  const Start& start = starts_[which];
  for (std::size_t i = 0; i < told_.size(); ++i) {
    if (i == start.node || told_[i].start == Node::kNoStart || !is_there(told_[i].status)) continue;
    const Start& other = starts_[told_[i].start];
    if (other.place.port == start.place.port && told_[i].addr == start.place.addr) return true;
  }
  return false;
}

void World::note_told(std::size_t node) {
  for (std::size_t i = 0; i < starts_.size(); ++i) {
    if (!is_good(i)) {
      good_since_[i] = kNever;
    } else if (good_since_[i] == kNever) {
      good_since_[i] = now();
    }
  }
  for (WorldObserver* observer : observers_) observer->on_told(*this, node);
}

}  // namespace shoal::test
