// Who may leave rotation: its place's answer and the floor (floor.h), for each server of each HAProxy.
//
//   not asked --asked, in rotation--> kept --refused, room, or silent too long--> let go
//       ^                              |                                            |
//       +------------------------------+---------- nobody asks any more ------------+
#include <algorithm>
#include <cstdio>
#include <utility>

#include "sidecar/proxy.h"

namespace shoal::sidecar {
namespace {

constexpr Duration kConnectsFull = 1s;

bool is_standing(const Server& server) {
  return server.observed.present && server.observed.admin == 0 && server.observed.weight > 0;
}

/// Takes requests now, and is not on its way out. One that HAProxy's own check shows down does not.
bool is_staying(const Server& server) { return server.observed.in_rotation() && server.leaving != Leaving::kLetGo; }

void say_share(char (&text)[160], const PoolShare& others, const PoolShare& share, std::uint32_t least,
               const PlaceAnswer& answer) {
  const bool silent = answer.silent_since != kNever;
  std::snprintf(text, sizeof text, "%s; without it %u of %u would stay, and haproxy.removal_floor asks for %u%s",
                silent ? "its place does not answer" : "its place answers", silent ? others.staying : others.answering,
                share.whole, least, silent ? "; it leaves after 5 minutes of silence" : "");
}

}  // namespace

/// Where HAProxy sends its requests; its task may have moved since.
Endpoint Proxy::place_of(const Server& server) const {
  const bool is_to_return = !server.observed.present && has_task(server);
  return is_to_return ? registry_[server.fact].endpoint() : server.observed.address;
}

/// Its task is where HAProxy sends the requests.
bool Proxy::is_at_home(const Server& server) const {
  return has_task(server) && same_place(server.observed.address, registry_[server.fact].endpoint());
}

/// What is to be done of `goal`: a server that is asked to leave stays as it is until it may.
Wanted Proxy::weigh(Instant now, std::uint32_t index, const Wanted& goal, Outbox& out) {
  Server& server = table_[index];
  if (goal.ask == Ask::kNothing) {
    if (server.leaving != Leaving::kNotAsked) ask_no_more(server, out);
    return goal;
  }
  if (server.observed.is_operators()) {
    // Neither taken out nor deleted, whatever became of its member, until that is forgotten; then its mark ends too.
    ask_no_more(server, out);
    Wanted left_alone = goal;
    if (!is_forgotten(now, server)) left_alone.goal = Goal::kOut;
    return left_alone;
  }
  if (server.leaving == Leaving::kNotAsked) ask_first(server);
  return server.leaving == Leaving::kKept ? weigh_kept(now, index, goal, out) : weigh_let_go(now, index, goal);
}

void Proxy::ask_first(Server& server) {
  ++shared_.file_changes;
  server.answer = PlaceAnswer{};
  const bool stands = server.observed.present ? is_standing(server) : server.was_serving;
  server.leaving = stands ? Leaving::kKept : Leaving::kLetGo;
}

void Proxy::ask_no_more(Server& server, Outbox& out) {
  if (std::exchange(server.held, false)) {
    log_event(out, EventKind::kServerHoldEnded, &server, "its task is back, or has left by itself");
  }
  if (std::exchange(server.leaving, Leaving::kNotAsked) != Leaving::kNotAsked) ++shared_.file_changes;
  server.answer = PlaceAnswer{};
}

/// Also put back when HAProxy has been replaced, but then only if it is seen to answer.
Wanted Proxy::kept_meanwhile(const Server& server) const {
  Wanted kept;
  if (!has_task(server) || (!server.observed.present && !server.answer.connected())) return kept;
  kept.goal = Goal::kInRotation;
  kept.weight = registry_[server.fact].announcement->weight;
  return kept;
}

Wanted Proxy::weigh_kept(Instant now, std::uint32_t index, const Wanted& goal, Outbox& out) {
  Server& server = table_[index];
  ask_place(now, index, ask_again_after(now, server, kAskAgainHeld));
  if (!has_shares_) count_shares(now);
  PoolShare& share = shares_[server.pool_number];
  // Pools that were not numbered share one number: none of them has room.
  const bool is_counted = server.pool_number < ServerTable::kPoolsMax;
  const std::uint32_t least = is_counted ? least_staying(share.whole, options_.policy.removal_floor) : UINT32_MAX;
  const PoolShare others = without(server);
  const Ruling ruling = rule(now, goal.ask, server.answer, others, least);
  char why[160] = {};
  switch (ruling) {
    case Ruling::kWait: return kept_meanwhile(server);
    case Ruling::kHold:
      if (goal.ask == Ask::kFloor && !std::exchange(server.held, true)) {
        ++shared_.counts.holds;
        say_share(why, others, share, least, server.answer);
        log_event(out, EventKind::kServerHeld, &server, why);
        if (has_task(server)) shared_.standing_changed(server.fact);
      }
      return kept_meanwhile(server);
    case Ruling::kLeaves:
    case Ruling::kGivenUp: break;
  }
  share.staying = others.staying;
  share.answering = others.answering;
  server.leaving = Leaving::kLetGo;
  ++shared_.file_changes;
  if (std::exchange(server.held, false)) {
    const std::string_view text = server.answer.refused()      ? "its place refuses connections"
                                  : ruling == Ruling::kGivenUp ? "its place has been silent for 5 minutes"
                                                               : "enough of the backend stays without it";
    log_event(out, EventKind::kServerHoldEnded, &server, text);
  }
  return weigh_let_go(now, index, goal);
}

/// Out of rotation. It is deleted once its place is seen not to answer; one that answers serves others still, or has
/// been cut off from us alone, and stays ready to return.
Wanted Proxy::weigh_let_go(Instant now, std::uint32_t index, const Wanted& goal) {
  Server& server = table_[index];
  const Duration again = ask_again_after(now, server, kAskAgainOut);
  if (goal.goal != Goal::kAbsent || !server.observed.present || server.answer.refused()) {
    if (server.observed.present && !server.answer.refused()) ask_place(now, index, again);
    return goal;
  }
  ask_place(now, index, again);
  Wanted out_only = goal;
  out_only.goal = Goal::kOut;
  if (!server.answer.is_fresh(now)) return out_only;
  if (!server.answer.connected()) return goal;
  if (!is_forgotten(now, server)) return out_only;
  // Somebody else's place by now, most likely; unless we are the ones who are cut off.
  if (!has_shares_) count_shares(now);
  const PoolShare& share = shares_[server.pool_number];
  return share.alive >= least_staying(share.whole, options_.policy.removal_floor) ? goal : out_only;
}

bool Proxy::is_forgotten(Instant now, const Server& server) const {
  if (has_task(server)) return registry_[server.fact].membership.status() == MemberStatus::kReaped;
  return server.stray_since != kNever && now >= server.stray_since + options_.policy.forget_after;
}

// ---- the pool

/// Not in HAProxy any more, or in maintenance, because its member was called gone; its pool is not smaller by that.
bool Proxy::counts_as_missing(Instant now, const Server& server, const Wanted& goal) const {
  if (goal.ask == Ask::kNothing || server.answer.refused() || server.leaving != Leaving::kLetGo) return false;
  if (server.observed.present || has_task(server)) return true;
  return server.fact == Registry::kNone && !is_forgotten(now, server);
}

/// Whether the table remembers a server that HAProxy does not have, although it is not wanted.
bool Proxy::keeps_row(Instant now, const Server& server, const Wanted& goal) const {
  if (goal.ask == Ask::kNothing) return false;
  const bool is_to_return = server.leaving == Leaving::kKept ||
                            (server.leaving == Leaving::kNotAsked && server.was_serving && has_task(server));
  return is_to_return || counts_as_missing(now, server, goal);
}

void Proxy::count_shares(Instant now) {
  for (PoolShare& share : shares_) share = PoolShare{};
  for (std::uint32_t i = 0; i < table_.size(); ++i) {
    const Server& server = table_[i];
    if (!server.used || server.foreign != Foreign::kNo || server.observed.is_operators()) continue;
    const Wanted goal = wanted_of(now, server);
    PoolShare& share = shares_[server.pool_number];
    if (goal.ask == Ask::kNothing) {
      // A server that is going for another reason is no part of the pool any more.
      const bool is_going = goal.goal == Goal::kOut || goal.goal == Goal::kDrain || goal.goal == Goal::kAbsent;
      if (!is_going && !is_standing(server) && server.observed.present && has_task(server) &&
          registry_[server.fact].by_key) {
        ++share.whole;  // Its key is back, and it is on its way: the others are not to leave meanwhile.
      }
      if (is_going || !is_standing(server)) continue;
      ++share.whole;
      if (has_task(server) && !is_at_home(server)) continue;  // It is out for a moment, until it is set anew.
      share.alive += server.observed.in_rotation() ? 1 : 0;
    } else {
      const bool is_let_go = server.leaving == Leaving::kLetGo;
      if (is_let_go ? !counts_as_missing(now, server, goal) : server.answer.refused()) continue;
      if (!is_let_go && !server.observed.present && !server.was_serving) continue;
      ++share.whole;
    }
    if (!is_staying(server)) continue;
    ++share.staying;
    share.answering += goal.ask == Ask::kNothing || server.answer.connected() ? 1 : 0;
  }
  has_shares_ = true;
}

/// REQUIRES: the server is asked to leave, and kept.
PoolShare Proxy::without(const Server& server) const {
  PoolShare others = shares_[server.pool_number];
  if (server.answer.refused() || !is_staying(server)) return others;
  if (others.staying > 0) --others.staying;
  if (others.answering > 0 && server.answer.connected()) --others.answering;
  return others;
}

// ---- what its place says

void Proxy::ask_place(Instant now, std::uint32_t index, Duration every) {
  PlaceAnswer& answer = table_[index].answer;
  if (answer.connect != 0) return;  // Its result wakes the plan.
  if (answer.answered && now < answer.at + every) {
    plan_at_ = earlier(plan_at_, answer.at + every);
    return;
  }
  const Endpoint place = place_of(table_[index]);
  if (place.port == 0 || place.addr.empty()) {
    answer.take(now, ConnectResult::kRefused);  // HAProxy itself has no address to send requests to.
    dirty_ = true;
    return;
  }
  answer.connect = shared_.connects.ask(Connect::Before::kLeaving, {index, number_}, place);
  if (answer.connect == 0) plan_at_ = earlier(plan_at_, now + kConnectsFull);
}

void Proxy::take_result(Instant now, std::uint32_t row, const Connect& connect, ConnectResult result) {
  Server& server = table_[row];
  dirty_ = true;
  if (!same_place(place_of(server), connect.place)) {  // It has moved: to be asked again.
    server.answer.connect = 0;
    return;
  }
  // Where nobody claims it any more, or its task has moved away, somebody else may be by now.
  const bool is_anothers = result == ConnectResult::kConnected && !is_at_home(server) && server.observed.present &&
                           registry_.is_taken(server.observed.address);
  server.answer.take(now, is_anothers ? ConnectResult::kRefused : result);
}

}  // namespace shoal::sidecar
