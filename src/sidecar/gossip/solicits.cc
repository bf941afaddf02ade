#include "sidecar/gossip/solicits.h"

#include <algorithm>
#include <optional>

#include "sidecar/policy/desired_state.h"

namespace shoal::sidecar {
namespace {

using announce::Route;

// Three tries by datagram, one by TCP, one after a push/pull (its query clock may lag by more than 512, gossip-protocol
// section 5.6; only a peer that is not shoal minds). Then the next round asks again.
struct Try {
  Route route;
  Duration wait;
};
constexpr Try kTries[] = {{Route::kDirectUdp, 500ms},
                          {Route::kDirectUdp, 1s},
                          {Route::kDirectUdp, 2s},
                          {Route::kDirectTcp, 3s},
                          {Route::kPushPullThenUdp, 3s}};
// All within kConfirmWithin, and soon over: many silent hosts must not use up the room.
constexpr Try kBriefTries[] = {{Route::kDirectUdp, 200ms}, {Route::kDirectUdp, 200ms}, {Route::kDirectTcp, 600ms}};
constexpr std::uint32_t kTriesBrief = 3;
constexpr std::uint32_t kTriesShoal = 4;
constexpr std::uint32_t kTriesOther = 5;

}  // namespace

Solicits::Solicits(const TalkOptions& options, Registry& registry, Rng rng, Instant now)
    : options_(options),
      registry_(registry),
      rng_(rng),
      asking_(options.solicits_max),
      wanted_(registry.capacity()),
      wanted_first_(registry.capacity()),
      queued_(registry.capacity()),
      next_round_(now + rng_.jittered(options.solicit_interval)) {}

bool Solicits::is_known_well(const TaskRecord& record) {
  return record.announcement.exists() && !record.announcement.is_outdated() && !record.confirmation.has_claim() &&
         (record.confirmation.is_confirmed() || record.announcement.has_departed()) && record.cut_since == kNever &&
         !record.silence.is_silent();
}

bool Solicits::is_asking(std::uint32_t index) const {
  return std::any_of(asking_.begin(), asking_.end(), [index](const Asking& a) { return a.fact == index; });
}

bool Solicits::is_asked_for_proof(std::uint32_t index) const {
  // A proxy or sidecar may have taken over a dead task's name. Such a member is alive but ignores solicits, so the
  // retries would never end.
  if (!registry_[index].peer.is_task) return false;
  return registry_.any_of_node(index, [&](std::uint32_t i) { return registry_.endpoints()[i].is_asked(); }) &&
         (registry_[index].is_present() || registry_[index].membership.has_failed());
}

bool Solicits::lacks_proof(Instant now, std::uint32_t index) const {
  return registry_.any_of_node(index, [&](std::uint32_t i) {
    return registry_.endpoints()[i].needs_proof(now) || registry_.endpoints()[i].is_withheld(now);
  });
}

bool Solicits::has_reason(std::uint32_t index) const {
  const TaskRecord& record = registry_[index];
  if (!record.peer.may_speak || !record.is_present()) return false;
  return registry_.has_claim(index) ||
         (record.peer.is_task && (!is_known_well(record) || registry_.claim_of(record).is_displaced()));
}

void Solicits::want(std::uint32_t index, bool first) {
  // A claim may be in both queues: the second one to be reached finds it done.
  bool& is_wanted = first ? queued_[index].in_wanted_first : queued_[index].in_wanted;
  if (is_wanted || is_asking(index)) return;
  is_wanted = true;
  (first ? wanted_first_ : wanted_).push(index);  // Room for every record once.
}

void Solicits::stop(std::uint32_t index) {
  for (std::size_t i = asking_.size(); i-- > 0;) {
    if (asking_[i].fact == index) asking_.swap_erase(i);
  }
}

/// Half of the room is for claims alone: a full round of solicits must not delay a new task.
std::size_t Solicits::room_for(bool is_first) const { return is_first ? asking_.capacity() : asking_.capacity() / 2; }

/// Solicits to the silent tasks of one token must leave room for those to other services' tasks. A server leaves
/// rotation if its task is asked too late to prove that it is alive.
bool Solicits::has_quota(std::uint64_t token_id, bool is_first) const {
  if (token_id == 0) return true;
  const auto is_its = [&](const Asking& asking) { return registry_[asking.fact].token == token_id; };
  const auto count = static_cast<std::size_t>(std::count_if(asking_.begin(), asking_.end(), is_its));
  return 4 * count < room_for(false) * (is_first ? 3 : 2);
}

void Solicits::start_wanted(Instant now, TaskOutbox& out) {
  for (auto row = deferred_.begin(); row != deferred_.end();) {
    const bool is_first = !row->first.first;
    std::deque<std::uint32_t>& queue = row->second;
    for (; !queue.empty() && asking_.size() < room_for(is_first) && has_quota(row->first.second, is_first);
         queue.pop_front()) {
      start(now, queue.front(), is_first, out);
    }
    row = queue.empty() ? deferred_.erase(row) : std::next(row);
  }
  for (;;) {
    const bool is_first = !wanted_first_.empty();
    if (asking_.size() >= room_for(is_first) || (!is_first && wanted_.empty())) return;
    const std::uint32_t index = is_first ? wanted_first_.pop() : wanted_.pop();
    const std::uint64_t token_id = registry_[index].token;
    has_quota(token_id, is_first) ? start(now, index, is_first, out)
                                  : deferred_[{!is_first, token_id}].push_back(index);
  }
}

void Solicits::start(Instant now, std::uint32_t index, bool is_first, TaskOutbox& out) {
  const TaskRecord& record = registry_[index];
  (is_first ? queued_[index].in_wanted_first : queued_[index].in_wanted) = false;
  const bool may_be_asked = objection(record.peer.endpoint.addr, options_.allow_loopback) == Objection::kNone;
  const bool is_brief = !has_reason(index);
  if (is_asking(index) || (is_brief && !is_asked_for_proof(index)) || !may_be_asked) return;
  const std::uint64_t nonce = rng_.next() | 1;  // 0 means none.
  ask(now, asking_.push_back({.fact = index, .first_try = now, .nonce = nonce, .is_brief = is_brief}), out);
}

/// The next try of this solicit.
void Solicits::ask(Instant now, Asking& asking, TaskOutbox& out) {
  TaskRecord& record = registry_[asking.fact];
  ++record.peer.unanswered_solicits;
  const Try& next = (asking.is_brief ? kBriefTries : kTries)[asking.tries];
  ++asking.tries;
  asking.next_try = now + rng_.jittered(next.wait);
  asking.tokens.push_back(next_token_);
  out.add(Solicit{next_token_++, record.node, record.peer.endpoint, out.encode(announce::Solicitation{asking.nonce}),
                  next.route});
}

void Solicits::ask_on(Instant now, TaskOutbox& out) {
  for (std::size_t i = asking_.size(); i-- > 0;) {
    if (now < asking_[i].next_try) continue;
    const std::uint32_t index = asking_[i].fact;
    const TaskRecord& record = registry_[index];
    const bool is_quiet_peer =
        record.confirmation.has_claim() && !record.peer.is_shoal &&
        record.membership.status() == MemberStatus::kAlive &&
        now - std::max(record.confirmation.claimed_at(), record.peer.alive_since) >= options_.quiet_peer_after;
    if (is_quiet_peer) {
      asking_.swap_erase(i);
      registry_.confirm(now, index, record.confirmation.claim().generation.start_id, 0);
    } else if (asking_[i].tries < (asking_[i].is_brief    ? kTriesBrief
                                   : record.peer.is_shoal ? kTriesShoal
                                                          : kTriesOther)) {
      ask(now, asking_[i], out);
    } else {
      asking_.swap_erase(i);
      if (record.is_present() && lacks_proof(now, index)) want(index, false);  // Until gossip calls it failed.
    }
  }
}

std::uint32_t Solicits::on_answer(Instant now, std::uint64_t token, std::string_view from, Bytes payload,
                                  TaskOutbox& out) {
  const Asking* const asked = std::find_if(asking_.begin(), asking_.end(), [token](const Asking& asking) {
    return std::find(asking.tokens.begin(), asking.tokens.end(), token) != asking.tokens.end();
  });
  if (asked == asking_.end()) return Registry::kNone;
  const std::uint32_t index = asked->fact;
  const TaskRecord& record = registry_[index];
  const std::optional<announce::Announcement> said = announce::decode_announcement(payload);
  const bool is_own = record.node == from && said.has_value() && (!record.peer.is_shoal || said->nonce == asked->nonce);
  if (!is_own) {  // Asked on: the right one may still come.
    if (said && said->nonce == asked->nonce) registry_.on_answer_of_another(now, index, *said);
    return Registry::kNone;
  }
  registry_[index].peer.unanswered_solicits = 0;
  registry_[index].peer.unreachable_at = kNever;
  const Instant asked_at = asked->first_try;
  asking_.swap_erase(static_cast<std::size_t>(asked - asking_.begin()));
  if (record.peer.may_speak && record.is_present()) {
    take(now, index, *said);
  } else if (record.peer.may_speak) {
    out.add(PushPull{record.node, record.peer.endpoint});  // It lives, and gossip is to learn that.
  }
  if (said->nonce != 0) registry_.on_answer(now, index, *said, asked_at);
  start_wanted(now, out);
  return said->nonce != 0 ? index : Registry::kNone;
}

/// The member has answered at its own address, so whatever it says or has said is confirmed.
void Solicits::take(Instant now, std::uint32_t index, const announce::Announcement& said) {
  TaskRecord& record = registry_[index];
  std::uint64_t start_id = said.generation.start_id;
  // With our nonce, from its own address: the start that it names is the one that lives.
  const bool is_shoals = said.nonce != 0;
  // The kind of the worker decides whether a task with a token gets a port, so it must be known before the claim.
  if (is_shoals && record.token != 0) record.peer.worker = said.worker;
  if (is_shoals && start_id != 0) registry_.drop_other_claims(index, start_id);
  if (said.port == 0) {
    // It has nothing to announce yet. That says nothing about an announcement that came meanwhile.
    if (start_id == 0)
      start_id =
          (record.confirmation.has_claim() ? record.confirmation.claim() : *record.announcement).generation.start_id;
  } else {
    // Who numbers nothing may have answered before it departed: only an announce of its own brings it back.
    const bool may_be_old = start_id == 0 && record.announcement.has_departed() && !record.announcement.is_outdated() &&
                            !record.confirmation.has_claim();
    const Freshness judged = registry_.starts().freshness(now, record, said);
    const bool is_news =
        judged == Freshness::kNews || judged == Freshness::kAgain || (judged == Freshness::kEarlierStart && is_shoals);
    if (is_news && !may_be_old) registry_.take(now, index, said);
  }
  registry_.confirm(now, index, start_id, said.nonce);
}

void Solicits::on_deadline(Instant now, TaskOutbox& out) {
  ask_on(now, out);
  if (now >= next_round_) {
    next_round_ = now + rng_.jittered(options_.solicit_interval);
    for (std::uint32_t i = 0; i < registry_.size(); ++i) {
      if (has_reason(i)) want(i, registry_.has_claim(i));
    }
  }
  start_wanted(now, out);
}

Instant Solicits::next_deadline() const {
  Instant next = next_round_;
  for (const Asking& asking : asking_) next = earlier(next, asking.next_try);
  return next;
}

}  // namespace shoal::sidecar
