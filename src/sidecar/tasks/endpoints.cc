// Decides which task owns an endpoint (an address and port). endpoints.h has a worked example. A "claim" to an endpoint
// comes from a gossip member or from a "key", which is a task's registration in etcd. A "doubt" is a sign that another
// program may be listening there. A "proof", such as a response or a lease renewal, resolves earlier doubts.
#include "sidecar/tasks/endpoints.h"

#include <algorithm>
#include <utility>

#include "base/hash.h"

namespace shoal::sidecar {
namespace {

using ClaimStage = Claim::Stage;

// Keys for one endpoint that are written within this time are assumed to belong to one worker, whatever their names. A
// much shorter time would make one worker's keys compete with each other. A much longer time would miss a new task that
// takes over a dead task's endpoint.
constexpr Duration kPutTogetherWithin = 500ms;
// If the keys of two tasks name the same endpoint, one task may be dead, and its key will expire with its lease. If
// both keys still exist after this time, which is three times the default etcd.ttl, both are accepted as valid.
constexpr Duration kLeaseEndsWithin = 30s;
// Some claims cannot be asked for a proof. If such a claim still exists this long after a doubt, its task must have
// survived, so the doubt is dropped. A dead task's claim would have ended sooner, through gossip or through the expiry
// of its lease (10 s by default).
constexpr Duration kOutlivesDoubtAfter = 60s;
// etcd counts as unreachable after this long, so that one failed call or a leader election is not taken for an outage.
constexpr Duration kEtcdAwayAfter = 3s;
// With `shoal task --attach`, the worker outlives its task. A restarted task gets this long to announce that worker
// again. A much shorter time would take a healthy worker out of rotation during the restart.
constexpr Duration kSuccessorReadyWithin = 10s;

Instant answer_due(Instant doubted_at) { return doubted_at == kNever ? kNever : doubted_at + kConfirmWithin; }

}  // namespace

std::uint64_t endpoint_hash(const Endpoint& endpoint) {
  if (endpoint.port == 0 || endpoint.addr.empty()) return 0;
  const IpAddress plain = endpoint.addr.unmapped();
  return std::max<std::uint64_t>(1, hash64(plain.raw(), endpoint.port));
}

bool ClaimState::needs_proof(Instant now) const {
  return has_doubt() && (is_live() ? (is_asked() && !is_unproven_) || now < unexcused_until_ : !is_excused_by_key_);
}

Instant LocalEvidence::closes_at(Instant asked_at) const {
  return is_overdue ? doubted_at : answer_due(std::max(doubted_at, asked_at));
}

Instant ClaimState::closes_at(Instant now, const LocalEvidence& local) const {
  return needs_proof(now) ? earlier(closes_at_, local.closes_at(doubted_since_)) : kNever;
}

OwnershipVerdict ClaimState::verdict(Instant now, const LocalEvidence& local) const {
  if (is_taken_) return {Ownership::kTaken};
  if (now < barred_until_) return {Ownership::kTaken, barred_until_};
  if (!needs_proof(now))
    return is_withheld(now) ? OwnershipVerdict{Ownership::kPending, withheld_until_} : OwnershipVerdict{};
  if (const Instant at = closes_at(now, local); now < at) return {Ownership::kPending, at};
  return {Ownership::kDoubted, now < unexcused_until_ ? unexcused_until_ : kNever};
}

OwnershipVerdict ClaimState::verdict_without_claim(Instant now, const LocalEvidence& local) {
  if (now >= local.taken_at) return {Ownership::kTaken};
  if (now >= local.closes_at()) return {Ownership::kDoubted, local.taken_at};
  return {Ownership::kPending, earlier(local.taken_at, local.closes_at())};
}

Endpoints::Endpoints(std::size_t capacity)
    : states_(capacity),
      by_service_(capacity),
      by_gossip_(capacity),
      changed_(capacity),
      asked_nodes_(capacity),
      tenures_(2 * capacity) {}

// ---- claims

void Endpoints::update(Instant now, std::uint32_t index, const Claim& claim) {
  while (states_.size() <= index) states_.emplace_back();
  ClaimState& state = states_[index];
  if (state.claim_ == claim) return;
  if (!state.needs_proof(now) && !state.is_unproven_ && now - state.doubted_at_ >= kOutlivesDoubtAfter)
    clear_doubt(now, index);
  const Claim before = std::exchange(state.claim_, claim);
  const bool is_new = before.order != claim.order || before.service != claim.service;
  if (is_new) {
    state.arrived_at_ = state.queued_at_ = now;
    state.is_displaced_ = state.is_displaced_ && before.order == claim.order;
    // A key that was deleted and created again shows that its task is alive, so count that as a lease renewal. `prove`
    // is also called for the write, but cannot tell it from a mere update, which is not always accepted as a proof.
    if (claim.is_key && before.order != claim.order && state.is_live()) on_renewal(now, index);
    state.unexcused_until_ = state.barred_until_ = state.successor_due_ = {};
  }
  if (claim.stage == ClaimStage::kFailed && before.stage != claim.stage) last_failure_at_ = now;
  by_service_.set(index, claim.service);
  by_gossip_.set(index, claim.gossip);
  compare_gossip_addresses(now, index);
  if (before.service != claim.service) rank_claims(now, before.service);
  rank_claims(now, claim.service);
  const bool may_listen = state.is_live() || claim.is_drained_key;
  if (may_listen && (is_new || before.lease_owner != claim.lease_owner)) on_arrival(now, index);
}

void Endpoints::release(Instant now, std::uint32_t index) {
  update(now, index, {});
  states_[index] = {};
  changed_.erase(index);
  asked_nodes_.erase(index);
}

/// Handles a live member that has the gossip address of a member that has failed or left. Two live members with the
/// same address are left to `on_gossip_answer`, because gossip does not reveal which of them is newer.
void Endpoints::compare_gossip_addresses(Instant now, std::uint32_t index) {
  by_gossip_.each(states_[index].claim_.gossip, [&](std::uint32_t other) {
    const std::uint32_t gone = states_[index].is_live() ? other : index;
    const Claim& claim = states_[gone].claim_;
    const ClaimState& newcomer = states_[gone == index ? other : index];
    if (claim.stage > ClaimStage::kFailed || !newcomer.is_live() || newcomer.claim_.node == claim.node) return;
    // An attached worker (--attach) outlives its task, so the newcomer may be a restarted task for the same worker.
    // Only raise a doubt about the old claim, whose server may still be good, until the newcomer responds.
    if (claim.worker == announce::WorkerKind::kAttached) return doubt(now, gone, Doubt::kEverywhere);
    set_displaced(now, gone, true);
  });
}

/// Returns true if the member's claim makes the key redundant. A member that has left, or whose server no HAProxy
/// accepts, covers no keys. Otherwise, a live member covers all keys at its endpoint. A member that is not live covers
/// only keys of its own backend and, if it has failed, only keys from before the failure.
bool Endpoints::speaks_for(const ClaimState& member, const ClaimState& key) {
  if (member.claim_.is_key || !key.claim_.is_key || member.claim_.is_refused) return false;
  if (member.claim_.token != 0 && member.claim_.backend != key.claim_.backend) return false;
  if (member.is_live()) return true;
  if (member.stage() == ClaimStage::kLeft || member.claim_.backend != key.claim_.backend) return false;
  return member.stage() == ClaimStage::kRemembered || key.claim_.order <= member.claim_.order_when_gone;
}

/// Returns true if `holder` has a token and a server, and `later` is a later claim of another service.
bool Endpoints::keeps_against(const ClaimState& holder, const ClaimState& later) {
  const Claim& held = holder.claim_;
  // This includes a new service whose backend does not exist yet, because it gets one only once its port is its own.
  const bool is_in_use = holder.stage() >= ClaimStage::kRemembered;
  return held.token != 0 && held.has_server && is_in_use && holder.seniority_ < later.seniority_ &&
         held.token != later.claim_.token && held.backend != later.claim_.backend;
}

bool Endpoints::outranks(const ClaimState& rival, const ClaimState& other) {
  if (rival.stage() < ClaimStage::kRemembered || rival.is_duplicate_ || rival.is_reserved()) return false;
  if (rival.claim_.order == other.claim_.order) return false;
  if (other.stage() < ClaimStage::kRemembered) return true;
  const bool is_later = rival.claim_.order > other.claim_.order;
  // Among the keys of one backend, the earliest key keeps the server, so that the server does not flap between keys.
  if (rival.claim_.is_key) {
    const bool is_first = rival.queued_at_ == other.queued_at_ ? !is_later : rival.queued_at_ < other.queued_at_;
    return other.claim_.is_key && rival.claim_.backend == other.claim_.backend && is_first && rival.claim_.has_server &&
           !rival.claim_.is_refused;
  }
  if (other.claim_.is_key) return rival.is_live() && !other.is_live();
  if (keeps_against(other, rival)) return false;
  if (keeps_against(rival, other)) return true;
  // Between two members, the later claim normally wins. However, a member that is serving or draining loses only to a
  // later member that is also serving or draining, and any other member loses to a serving member.
  if (other.stage() >= ClaimStage::kDeparting) return is_later && rival.stage() >= ClaimStage::kDeparting;
  return is_later || rival.stage() == ClaimStage::kServing;
}

template <typename Condition>
std::uint32_t Endpoints::find_at(std::uint64_t service, Condition&& is_it) const {
  return by_service_.find(service, [&](std::uint32_t i) { return is_it(states_[i]); });
}

/// Marks the key as a duplicate if a member's claim covers it. Also moves a doubted key behind the other keys of its
/// backend if another claim has given a proof since the doubt.
void Endpoints::rank_key(Instant now, ClaimState& key) {
  const auto speaks_for_it = [&](const ClaimState& member) { return speaks_for(member, key); };
  const auto has_answered_first = [&](const ClaimState& next) {
    return next.claim_.backend == key.claim_.backend && next.stage() == ClaimStage::kServing && !next.has_doubt() &&
           !next.is_only_found() && next.is_proven_after_doubt_of(key);
  };
  const std::uint64_t service = key.claim_.service;
  key.is_duplicate_ = key.stage() >= ClaimStage::kRemembered && find_at(service, speaks_for_it) != kNone;
  if (key.has_doubt() && find_at(service, has_answered_first) != kNone) key.queued_at_ = now + 1ns;
}

void Endpoints::rank_claims(Instant now, std::uint64_t service) {
  // A task in a crash loop leaves many dead claims. These flags avoid comparing all of them with each other.
  bool has_keys = false, has_rivals = false;
  bool has_tokens = tenures_.at(service) != nullptr;
  by_service_.each(service, [&](std::uint32_t i) {
    ClaimState& state = states_[i];
    has_keys = has_keys || (state.claim_.is_key && state.is_live());
    has_rivals = has_rivals || state.stage() >= ClaimStage::kRemembered;
    has_tokens = has_tokens || state.claim_.token != 0;
    state.is_duplicate_ = false;
    state.reservation_ = Reservation::kNone;
    if (state.claim_.is_key) rank_key(now, state);
  });
  if (has_tokens) apply_tenures(now, service);
  by_service_.each(service, [&](std::uint32_t i) {
    ClaimState& state = states_[i];
    const auto outranks_it = [&](const ClaimState& rival) { return outranks(rival, state); };
    const bool is_taken =
        state.claim_.has_server && (state.is_displaced_ || state.is_duplicate_ || state.is_reserved() ||
                                    (has_rivals && find_at(service, outranks_it) != kNone));
    const bool was_queued =
        std::exchange(state.is_queued_, is_taken && state.claim_.is_key && state.is_live() && !state.is_duplicate_);
    if (std::exchange(state.is_taken_, is_taken) != is_taken) {
      ++state.epoch_;
      changed_.insert(i);
      // When a rival goes away, the remaining claim needs a new proof, because its own task may be gone too. The
      // exception is a key that was waiting behind another key of the same backend. Such a key takes over the same
      // server, and needs a proof only if a doubt about the endpoint is unresolved.
      const auto leaves_doubt = [&](const ClaimState& s) {
        return s.has_doubt() && !state.is_proven_after_doubt_of(s);
      };
      const bool is_sure = state.proved_at_ == now || (was_queued && find_at(service, leaves_doubt) == kNone);
      if (!is_taken && state.claim_.has_server && !is_sure) add_doubt(now, i, Doubt::kCertain);
    }
    if (!state.claim_.is_key && (has_keys || state.has_key_)) consult_key(now, i);
  });
  if (has_tokens) grant_tenures(now, service);
}

/// Uses a member's etcd key as evidence for the member. If gossip has lost the member but its key exists, the member
/// counts as present, and a renewal of the key's lease resolves the member's doubts.
void Endpoints::consult_key(Instant now, std::uint32_t member) {
  ClaimState& state = states_[member];
  const auto is_its_key = [&](const ClaimState& key) {
    return key.stage() == ClaimStage::kServing && speaks_for(state, key);
  };
  const std::uint32_t key = state.stage() == ClaimStage::kLeft ? kNone : find_at(state.claim_.service, is_its_key);
  const bool has_key = key != kNone;
  bool is_excused = false;
  if (has_key && !state.is_live() && state.has_doubt()) {
    if (states_[key].is_proven_after_doubt_of(state)) clear_doubt(now, member);
    if (state.has_doubt() && !states_[key].has_doubt()) add_doubt(now, key, Doubt::kLocal);
    is_excused = !states_[key].needs_proof(now);
  }
  if (state.has_key_ != has_key || state.is_excused_by_key_ != is_excused) changed_.insert(member);
  state.has_key_ = has_key;
  state.is_excused_by_key_ = is_excused;
}

/// Handles a new claim to an endpoint. Other tasks that still have a server there must prove that they are alive.
void Endpoints::on_arrival(Instant now, std::uint32_t index) {
  const Claim& newcomer = states_[index].claim_;
  by_service_.each(newcomer.service, [&](std::uint32_t i) {
    const Claim& other = states_[i].claim_;
    const bool has_server = other.has_server && states_[i].stage() >= ClaimStage::kRemembered;
    if (other.node == newcomer.node || !(has_server || other.is_drained_key)) return;
    if (other.is_key && newcomer.is_key) return on_rival_key(now, i, index);
    if (!has_server || !states_[index].is_live()) return;
    // A task that registers through both gossip and etcd does not compete with its own key.
    const Claim& key = other.is_key ? other : newcomer;
    const auto is_its_task = [&, node = other.is_key ? newcomer.node : other.node](const ClaimState& member) {
      return member.claim_.node == node && member.claim_.backend == key.backend;
    };
    if (states_[i].is_taken_ || (key.is_key && find_at(newcomer.service, is_its_task) != kNone)) return;
    // A stream of claims must not raise doubts faster than their holder can resolve them.
    const bool is_just_asked = states_[i].has_doubt() || states_[i].was_proven_since(now - kConfirmWithin);
    const bool is_kept = keeps_against(states_[i], states_[index]) || states_[index].is_reserved();
    // The holder's next response shows whether an attached newcomer is a waiter.
    if (is_just_asked && is_kept) return newcomer.worker == announce::WorkerKind::kChild ? void() : ask(now, i);
    doubt(now, i, Doubt::kEverywhere);
  });
}

/// Raises doubts if the leased keys of two tasks name the same endpoint for different backends, because one of the
/// tasks may be dead.
void Endpoints::on_rival_key(Instant now, std::uint32_t earlier_key, std::uint32_t later_key) {
  ClaimState& state = states_[earlier_key];
  const Claim& rival = states_[later_key].claim_;
  const std::uint64_t owner = state.claim_.lease_owner;
  if (owner == 0 || rival.lease_owner == 0 || owner == rival.lease_owner || state.claim_.backend == rival.backend)
    return;
  const auto suspect = [&](std::uint32_t index, Doubt kind) {
    add_doubt(now, index, kind);
    states_[index].unexcused_until_ = is_watch_lost() ? kNever : now + kLeaseEndsWithin;
    ++states_[index].epoch_;
    changed_.insert(index);
  };
  // While the sidecar reads all keys or catches up on missed changes, it cannot tell when each key was written.
  const bool is_reading = watched_since_ == kNever;
  if (is_reading) suspect(later_key, Doubt::kEverywhere);
  if (now - state.arrived_at_ >= kPutTogetherWithin) {
    suspect(earlier_key, Doubt::kCertain);
    if (has_watched_) state.barred_until_ = now + kLeaseEndsWithin;
  } else if (is_reading || state.arrived_at_ < watched_since_ + kPutTogetherWithin) {
    suspect(earlier_key, Doubt::kEverywhere);
  }
}

std::uint32_t Endpoints::occupant(const Endpoint& endpoint) const {
  const std::uint64_t service = endpoint_hash(endpoint);
  const std::uint32_t member = find_at(service, [](const ClaimState& s) { return s.is_live() && !s.claim_.is_key; });
  return member != kNone ? member : find_at(service, [](const ClaimState& s) { return s.is_live(); });
}

// ---- evidence

void Endpoints::doubt(Instant now, std::uint32_t index, Doubt doubt) {
  add_doubt(now, index, doubt);
  if (states_[index].has_key_) consult_key(now, index);
}

void Endpoints::restore_doubt(Instant now, std::uint32_t index) {
  // At startup, the sidecar cannot query etcd's leases yet. Wait briefly until it can, instead of accepting the key
  // without a proof.
  if (!has_watched_) excuse_keys_at_ = earlier(excuse_keys_at_, now + kEtcdAwayAfter);
  add_doubt(now, index, Doubt::kLocal);
}

void Endpoints::add_doubt(Instant now, std::uint32_t index, Doubt doubt) {
  ClaimState& state = states_[index];
  const bool needed_proof = state.needs_proof(now);
  if (!needed_proof) {
    state.doubted_since_ = now;
    state.closes_at_ = state.asked_since_ = kNever;
  }
  state.doubted_at_ = now;
  state.is_only_found_ = false;
  const bool is_unproven = state.claim_.lease_owner != 0 && is_watch_lost() && !can_ask(index);
  if (std::exchange(state.is_unproven_, is_unproven) != is_unproven) changed_.insert(index);
  ask(now, index);
  by_service_.each(state.claim_.service, [&](std::uint32_t next) {
    if (states_[next].is_queued_) ask(now, next);
  });
  const Instant closes_at = doubt == Doubt::kLocal ? kNever : doubt == Doubt::kCertain ? now : answer_due(now);
  // Report a change only if the doubt is new or its deadline is earlier. Otherwise there could be an endless loop,
  // because each report starts a test connection, whose result may call this function again.
  if (state.needs_proof(now) && (!needed_proof || closes_at < state.closes_at_)) changed_.insert(index);
  state.closes_at_ = earlier(state.closes_at_, closes_at);
}

void Endpoints::clear_doubt(Instant now, std::uint32_t index) {
  ClaimState& state = states_[index];
  if (!state.has_doubt()) return;
  // Increase the epoch, which makes the sidecar test the port again before the server returns to rotation. The doubt
  // may have put the server into maintenance, and HAProxy treats a server that leaves maintenance as up even if its
  // port is closed.
  if (state.is_asked() && (state.claim_.is_key || now >= answer_due(state.doubted_since_))) ++state.epoch_;
  state.doubted_since_ = state.closes_at_ = kNever;
  state.is_unproven_ = false;
  changed_.insert(index);
}

void Endpoints::prove(Instant now, std::uint32_t index, Instant asked_at) {
  ClaimState& state = states_[index];
  // While another task's key names the same endpoint, only a lease renewal counts as a proof (see `on_renewal`). An
  // update of this key may have been its task's last act before it died and the other task took the port.
  if (now < state.unexcused_until_) return;
  if (state.has_doubt() && asked_at < state.doubted_at_) return ask(now, index);
  clear_doubt(now, index);
  if (state.is_asked() || state.proved_at_ == kNever) changed_.insert(index);
  if (!state.was_proven_since(asked_at)) state.proved_at_ = asked_at;
  state.asked_since_ = kNever;
  state.withheld_until_ = {};
  state.is_only_found_ = !has_watched_;
  const auto is_reserved = [](const ClaimState& other) { return other.is_reserved(); };
  const bool may_have_waiter =
      state.claim_.token != 0 && !state.is_taken_ && find_at(state.claim_.service, is_reserved) != kNone;
  if (state.is_duplicate_ || state.is_queued_ || may_have_waiter) rank_claims(now, state.claim_.service);
}

void Endpoints::on_renewal(Instant now, std::uint32_t index) {
  ClaimState& state = states_[index];
  if (state.has_doubt()) state.wait_ended_at_ = now;
  state.unexcused_until_ = {};
  prove(now, index, now);
}

bool Endpoints::on_gossip_answer(Instant now, std::uint32_t index, Instant asked_at) {
  const Claim& claim = states_[index].claim_;
  const auto is_newer = [&](std::uint32_t i) {
    return states_[i].claim_.node != claim.node && states_[i].was_proven_since(asked_at + 1ns);
  };
  if (by_gossip_.find(claim.gossip, is_newer) != kNone) return false;
  by_gossip_.each(claim.gossip, [&](std::uint32_t i) {
    if (states_[i].claim_.node != claim.node) set_displaced(now, i, true);
  });
  return true;
}

void Endpoints::set_displaced(Instant now, std::uint32_t index, bool is_displaced) {
  ClaimState& state = states_[index];
  if (std::exchange(state.is_displaced_, is_displaced) != is_displaced) rank_claims(now, state.claim_.service);
}

void Endpoints::expect_successor(Instant now, std::uint32_t index) {
  if (states_[index].successor_due_ == Instant{}) states_[index].successor_due_ = now + kSuccessorReadyWithin;
}

void Endpoints::withhold(std::uint32_t index, Instant until) {
  states_[index].withheld_until_ = until;
  changed_.insert(index);
}

// ---- asking for proof

bool Endpoints::can_ask(std::uint32_t index) const {
  const ClaimState& state = states_[index];
  const bool waits_for_leases = can_ask_leases_ || excuse_keys_at_ != kNever;
  return state.claim_.answers_solicits || (state.claim_.lease_owner != 0 && state.is_live() && waits_for_leases);
}

void Endpoints::ask(Instant now, std::uint32_t index) {
  ClaimState& state = states_[index];
  if (!can_ask(index)) return;
  if (!state.claim_.is_key) asked_nodes_.insert(state.claim_.node);
  if (state.is_asked()) return;
  state.asked_since_ = now;
  lease_questions_ += state.claim_.is_key ? 1 : 0;
  if (state.has_doubt()) changed_.insert(index);
}

/// Stops waiting for the key's lease renewal, so that its server can serve without a proof. The doubt stays on record
/// in case the key disappears. A backend that is short of servers normally keeps the server of a vanished key in
/// rotation, but not if there is a doubt.
void Endpoints::excuse(Instant now, std::uint32_t index) {
  ClaimState& state = states_[index];
  if (!state.awaits_renewal()) return;
  state.asked_since_ = kNever;
  if (!state.has_doubt()) return;
  state.is_unproven_ = is_watch_lost();
  state.wait_ended_at_ = now;
  ++state.epoch_;
  changed_.insert(index);
  rank_claims(now, state.claim_.service);
}

void Endpoints::set_can_ask_leases(Instant now, bool can_ask) {
  if (std::exchange(can_ask_leases_, can_ask) == can_ask) return;
  excuse_keys_at_ = can_ask ? kNever : now + kEtcdAwayAfter;
  if (!can_ask) return;
  has_watched_ = true;
  watched_since_ = earlier(watched_since_, now);
  for (std::uint32_t i = 0; i < states_.size(); ++i) {
    Instant& unexcused_until = states_[i].unexcused_until_;
    if (unexcused_until == kNever) unexcused_until = now + kLeaseEndsWithin;
    if (unexcused_until != Instant{}) add_doubt(now, i, Doubt::kEverywhere);
    if (states_[i].awaits_renewal()) ++lease_questions_;  // The lease must be queried again.
    if (states_[i].is_unproven_) ask(now, i);
  }
}

void Endpoints::on_deadline(Instant now) {
  while (const std::optional<std::uint64_t> service = tenures_.due(now)) rank_claims(now, *service);
  if (now < excuse_keys_at_) return;
  excuse_keys_at_ = kNever;
  for (std::uint32_t i = 0; i < states_.size(); ++i) excuse(now, i);
}

void Endpoints::on_watch_lost(Instant now) {
  watched_since_ = kNever;
  set_can_ask_leases(now, false);
  for (ClaimState& state : states_) {
    if (now < state.unexcused_until_) state.unexcused_until_ = kNever;
  }
}

}  // namespace shoal::sidecar
