#include "sidecar/gossip/queries.h"

#include <algorithm>
#include <optional>

#include "base/joined.h"
#include "sidecar/policy/desired_state.h"

namespace shoal::sidecar {
namespace {

using announce::Reason;

constexpr std::uint32_t kPushPullTokensMax = 10;
constexpr Duration kPushPullRefill = 6s;
constexpr std::string_view kNotKnown = "the sidecar does not know this node as a member yet";
constexpr std::string_view kNoRoom =
    "the sidecar has no room for another backend of this task; raise gossip.members_max there, or give the task fewer";
constexpr std::string_view kNoQuota =
    "the tasks of this token fill half of the proxy's table of servers, which is the limit for one token; raise "
    "gossip.members_max on the proxies";

}  // namespace

Queries::Queries(const TalkOptions& options, Registry& registry, Solicits& solicits, const Standings& standings,
                 Instant now)
    : options_(options),
      registry_(registry),
      solicits_(solicits),
      standings_(standings),
      waiting_(options.queries_max, registry.capacity()),
      held_(options.held_max),
      push_pull_refilled_(now) {}

/// kNone for whom gossip does not know, whatever else is known of that name.
std::uint32_t Queries::find_member(std::string_view node) const {
  const std::uint32_t index = registry_.find(node);
  return index != Registry::kNone && registry_[index].peer.may_speak ? index : Registry::kNone;
}

// ---- members

void Queries::on_member(Instant now, const Member& member, TaskOutbox& out) {
  const std::uint32_t known = find_member(member.name);
  if (member.status == MemberStatus::kReaped && known != Registry::kNone) forget(known, out);
  const bool was_there = known != Registry::kNone && registry_[known].is_present();
  const bool was_alive = known != Registry::kNone && registry_[known].membership.status() == MemberStatus::kAlive;
  const std::uint32_t index = registry_.on_member(now, member.name, member.gossip.addr, member.status);
  if (index == Registry::kNone || member.status == MemberStatus::kReaped) return;
  TaskRecord& record = registry_[index];
  const bool has_moved = record.peer.endpoint != member.gossip;
  const bool has_other_tags = record.tags.has_value() && *record.tags != member.tags;
  const bool became_task = member.is_task && !record.peer.is_task;
  // A task with a token has ignored the solicits that were sent before it had a session.
  const bool has_new_token = record.token != member.token && member.token != 0;
  registry_.set_token(index, member.token);
  // Suspicion breaks the quiet time by which a silent peer is believed.
  if (!was_alive || has_moved) record.peer.alive_since = now;
  if (has_moved) registry_.forget_answer(index);
  record.peer.may_speak = true;
  record.peer.is_shoal = member.is_shoal;
  record.peer.is_task = member.is_task;
  registry_.set_gossip_address(now, index, member.gossip);
  registry_.each_of_node(index, [&](std::uint32_t i) { registry_[i].tags = member.tags; });
  // With other tags it may be refused, or let in, where it was not: asked, it asks what has become of it.
  if (has_moved || has_other_tags) registry_.revoke_confirmations(index);
  if (!record.is_present() || has_new_token) solicits_.stop(index);
  const bool is_new = !was_there || has_moved || became_task || has_other_tags || has_new_token;
  if (record.is_present() && is_new && record.peer.is_task) {
    if (known == Registry::kNone) solicits_.stop(index);  // Asked from the state file: that answer announces nothing.
    solicits_.want(index, false);
  }
  release_held(now, index, out);
  solicits_.start_wanted(now, out);
}

/// The registry keeps it until nothing of it is left in HAProxy, but it does not speak any more.
void Queries::forget(std::uint32_t index, TaskOutbox& out) {
  registry_.each_of_node(index, [&](std::uint32_t i) {
    waiting_.take(
        i, [](const WaitingQuery&) { return true; },
        [&out](const WaitingQuery& query) {
          refuse(query.asked.kind, query.ref, Reason::kRetry, "this node is no longer a member of the cluster", out);
        });
  });
  solicits_.stop(index);
  registry_[index].peer.may_speak = false;
}

// ---- queries

void Queries::on_query(Instant now, const Query& query, TaskOutbox& out) {
  if (query.name != announce::kAnnounceQuery && query.name != announce::kDepartQuery) return;
  const QueryKind kind = query.name == announce::kDepartQuery ? QueryKind::kDepart : QueryKind::kAnnounce;
  const std::uint32_t index = find_member(query.source_node);
  if (index == Registry::kNone && !query.is_allowed) {
    const auto text = joined("the sidecar's gossip.allow excludes this node's address, ", query.source.addr);
    refuse(kind, query.ref, Reason::kFix, text, out);
  } else if (index == Registry::kNone) {
    hold(now, kind, query, out);
  } else {
    judge(now, kind, query.ref, index, query.source, query.payload, out);
  }
  solicits_.start_wanted(now, out);
}

void Queries::judge(Instant now, QueryKind kind, std::uint64_t ref, std::uint32_t index, const Endpoint& source,
                    Bytes payload, TaskOutbox& out) {
  const TaskRecord& record = registry_[index];
  if (!same_place(source, record.peer.endpoint)) {
    const auto text = joined("the query comes from ", source, ", but this member's gossip address is ",
                             record.peer.endpoint, "; another node may have the same node.name");
    return refuse(kind, ref, Reason::kRetry, text, out);  // The gossip may be a moment behind a move.
  }
  switch (kind) {
    case QueryKind::kAnnounce: return judge_announcement(now, ref, index, payload, out);
    case QueryKind::kDepart: return judge_departure(now, ref, index, payload, out);
  }
}

void Queries::judge_announcement(Instant now, std::uint64_t ref, std::uint32_t first, Bytes payload, TaskOutbox& out) {
  constexpr QueryKind kKind = QueryKind::kAnnounce;
  constexpr std::uint32_t kSolicitsUntilUnreachable = 4;  // Three over UDP, and TCP is being tried.
  TaskRecord& node = registry_[first];
  if (node.peer.is_shoal && node.peer.unanswered_solicits >= kSolicitsUntilUnreachable) node.peer.unreachable_at = now;
  if (!node.is_present()) {
    // Gossip may have reported the end of an earlier run. A push/pull lets this run refute that.
    ask_address(now, node.node, node.peer.endpoint, out);
    return refuse(kKind, ref, Reason::kRetry, "the sidecar does not see this node as alive yet", out);
  }
  const std::optional<announce::Announcement> said = announce::decode_announcement(payload);
  if (!said) {
    return refuse(kKind, ref, Reason::kFix, "malformed announcement: a field is invalid, too long or out of range",
                  out);
  }
  if (said->port == 0) {
    return refuse(kKind, ref, Reason::kFix, "the announced port is 0; announce the port that the proxy must use", out);
  }
  if (const Objection why = objection(node.peer.endpoint.addr, options_.allow_loopback); why != Objection::kNone) {
    const auto text = joined<announce::ReasonText>(
        node.peer.endpoint.addr, " is not a valid server address",
        why == Objection::kLoopback ? kLoopbackNeedsLocal : "; set gossip.advertise to one that HAProxy can reach");
    return refuse(kKind, ref, Reason::kFix, text, out);
  }
  const std::uint32_t index = said->further ? registry_.find_or_add_further(first, said->pool) : first;
  if (index == Registry::kNone) {
    const bool lacks_quota = registry_.quota().is_used_up(node.token);
    return refuse(kKind, ref, lacks_quota ? Reason::kFix : Reason::kRetry, lacks_quota ? kNoQuota : kNoRoom, out);
  }
  const TaskRecord& record = registry_[index];
  const Question asked{kKind, said->state, said->generation.start_id};
  const Freshness judged = registry_.starts().freshness(now, record, *said);
  switch (judged) {
    case Freshness::kNews:
    case Freshness::kAgain:
      if (!registry_.take(now, index, *said)) solicits_.want(first, true);
      return wait_or_answer(now, asked, ref, index, {}, out);  // What HAProxy shows is from before.
    case Freshness::kRepeat:
      if (record.confirmation.has_claim()) solicits_.want(first, true);
      registry_.probe_again(now, index);
      return wait_or_answer(now, asked, ref, index, standings_.standing(record), out);
    case Freshness::kEarlierStart:
    case Freshness::kStale:
    case Freshness::kDeparted: break;
  }
  const bool is_claims = record.confirmation.has_claim_of(asked.start_id);
  if (is_claims || record.announcement.is_of_start(asked.start_id)) {
    return answer(asked, ref, record, standings_.standing(record), out);
  }
  refuse_stale(ref, first, judged, out);
}

/// What stands is another start's, or only remembered.
void Queries::refuse_stale(std::uint64_t ref, std::uint32_t first, Freshness judged, TaskOutbox& out) {
  if (judged == Freshness::kDeparted) return refuse(QueryKind::kAnnounce, ref, Reason::kFix, kHasDeparted, out);
  // Which of the two lives, the member's own address tells.
  registry_.revoke_first_confirmation(first);
  registry_.forget_answer(first);
  solicits_.want(first, false);
  refuse(QueryKind::kAnnounce, ref, Reason::kRetry,
         judged == Freshness::kStale ? "a newer announcement is known; confirming with the task"
                                     : "a newer instance of this node is known; confirming with it",
         out);
}

void Queries::judge_departure(Instant now, std::uint64_t ref, std::uint32_t first, Bytes payload, TaskOutbox& out) {
  constexpr Question kAsked{QueryKind::kDepart, announce::TaskState::kDeparting, 0};
  const std::optional<announce::Departure> said = announce::decode_departure(payload);
  if (!said) {
    return refuse(kAsked.kind, ref, Reason::kFix,
                  "malformed depart request: a field is invalid, too long or out of range", out);
  }
  const std::uint32_t index = said->further ? registry_.find_or_add_further(first, said->pool) : first;
  if (index == Registry::kNone) return refuse(kAsked.kind, ref, Reason::kRetry, kNoRoom, out);
  const TaskRecord& record = registry_[index];
  switch (registry_.starts().freshness(now, record, *said)) {
    case Freshness::kNews:
    case Freshness::kAgain:
      registry_.take(now, index, *said);
      if (!said->further) out.add(TaskDeparts{record.node});
      return wait_or_answer(now, kAsked, ref, index, {}, out);
    case Freshness::kRepeat: return wait_or_answer(now, kAsked, ref, index, standings_.standing(record), out);
    case Freshness::kEarlierStart:
    case Freshness::kStale:
    case Freshness::kDeparted: return answer(kAsked, ref, record, standings_.standing(record), out);
  }
}

// ---- answers

void Queries::on_standing(std::uint32_t index, const announce::Standing& standing, TaskOutbox& out) {
  const TaskRecord& record = registry_[index];
  waiting_.take(
      index, [&](const WaitingQuery& query) { return is_settled(query.asked, record, standing); },
      [&](const WaitingQuery& query) { answer(query.asked, query.ref, record, standing, out); });
}

void Queries::wait_or_answer(Instant now, const Question& asked, std::uint64_t ref, std::uint32_t index,
                             const announce::Standing& standing, TaskOutbox& out) {
  const TaskRecord& record = registry_[index];
  if (is_settled(asked, record, standing)) return answer(asked, ref, record, standing, out);
  if (waiting_.full()) return answer_pending(asked, ref, record, out);
  waiting_.push({ref, index, asked, now + options_.pending_after});
}

void Queries::answer(const Question& asked, std::uint64_t ref, const TaskRecord& record,
                     const announce::Standing& standing, TaskOutbox& out, bool is_pending) const {
  if (asked.kind == QueryKind::kDepart) return out.add(Answer{ref, out.encode(answer_depart(standing, is_pending))});
  announce::AnnounceAnswer reply = answer_announce(asked, record, standing, is_pending);
  reply.takes_lifelines = options_.takes_lifelines;
  out.add(Answer{ref, out.encode(reply)});
}

void Queries::answer_pending(const Question& asked, std::uint64_t ref, const TaskRecord& record,
                             TaskOutbox& out) const {
  answer(asked, ref, record, standings_.standing(record), out, true);
}

void Queries::refuse(QueryKind kind, std::uint64_t ref, Reason reason, std::string_view text, TaskOutbox& out) {
  const auto refusal = [&](auto refused) {
    refused.reason = reason;
    refused.reason_text.assign_cut(text);
    return out.encode(refused);
  };
  out.add(Answer{ref,
                 kind == QueryKind::kDepart ? refusal(announce::DepartAnswer{}) : refusal(announce::AnnounceAnswer{})});
}

// ---- nodes that are not known yet

void Queries::hold(Instant now, QueryKind kind, const Query& query, TaskOutbox& out) {
  Held held{.ref = query.ref, .kind = kind, .source = query.source, .until = now + options_.hold_unknown};
  const bool fits = !query.source_node.empty() && held.node.assign(query.source_node) &&
                    held.payload.assign(query.payload) && !held_.full();
  if (!fits) return refuse(kind, query.ref, Reason::kRetry, kNotKnown, out);
  held_.push_back(held);
  ask_address(now, held.node, query.source, out);
}

void Queries::ask_address(Instant now, const announce::NodeName& node, const Endpoint& address, TaskOutbox& out) {
  const auto refills = static_cast<std::uint32_t>(
      std::min<std::int64_t>((now - push_pull_refilled_) / kPushPullRefill, std::int64_t{kPushPullTokensMax}));
  if (refills > 0) {
    push_pull_tokens_ = std::min(kPushPullTokensMax, push_pull_tokens_ + refills);
    push_pull_refilled_ = now;
  }
  for (std::size_t i = push_pulls_.size(); i-- > 0;) {
    if (push_pulls_[i].until <= now) push_pulls_.erase(i);
  }
  for (const PushPullUnderWay& under_way : push_pulls_) {
    if (same_host(under_way.with.addr, address.addr)) return;
  }
  const bool may_be_asked = address.port != 0 && objection(address.addr, options_.allow_loopback) == Objection::kNone;
  if (push_pulls_.full() || push_pull_tokens_ == 0 || !may_be_asked) return;
  --push_pull_tokens_;
  push_pulls_.push_back({address, now + options_.hold_unknown});
  out.add(PushPull{node, address});
}

/// The member has just become known: judge what was held for it.
void Queries::release_held(Instant now, std::uint32_t index, TaskOutbox& out) {
  for (std::size_t i = 0; i < held_.size();) {
    if (held_[i].node != registry_[index].node) {
      ++i;
      continue;
    }
    const Held held = held_[i];
    held_.erase(i);
    judge(now, held.kind, held.ref, index, held.source, held.payload.view(), out);
  }
}

// ---- time

void Queries::on_deadline(Instant now, TaskOutbox& out) {
  for (WaitingQuery query; waiting_.take_overdue(now, query);) {
    answer_pending(query.asked, query.ref, registry_[query.fact], out);
  }
  for (std::size_t i = held_.size(); i-- > 0;) {
    if (now < held_[i].until) continue;
    refuse(held_[i].kind, held_[i].ref, Reason::kRetry, kNotKnown, out);
    held_.erase(i);
  }
}

Instant Queries::next_deadline() const {
  Instant next = waiting_.next_deadline();
  for (const Held& held : held_) next = earlier(next, held.until);
  return next;
}

}  // namespace shoal::sidecar
