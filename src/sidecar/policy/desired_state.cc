#include "sidecar/policy/desired_state.h"

#include <algorithm>

namespace shoal::sidecar {
namespace {

// A member that was called failed and is there again is asked for its word at once; until it has had the time, what
// stands stays.
constexpr Duration kBackWithoutAWord = 60s;

Intent intent_of(const TaskRecord& record, Objection objected) {
  const Membership& member = record.membership;
  const bool has_left = member.is_known() && !member.is_present() && !member.has_failed();
  const bool is_barred = objected == Objection::kMemberNotAllowed || objected == Objection::kRoutesRefused ||
                         objected == Objection::kCannotProtect;
  if (record.announcement.has_departed() || has_left || is_barred) return Intent::kRemove;
  if (record.departs() || record.is_withdrawn || record.wish == announce::Wish::kMaint) return Intent::kClose;
  return record.wish == announce::Wish::kDrain ? Intent::kDrain : Intent::kServe;
}

void set_suspicion(Instant now, const TaskRecord& record, const ClaimState& claim, Candidate& out) {
  const Membership& member = record.membership;
  const bool is_ready = record.announcement->state == announce::TaskState::kReady;
  if (record.silence.is_silent()) {
    out.suspicion = Suspicion::kLost;
  } else if (record.announcement.is_outdated() || member.has_failed()) {
    const Instant patient_until = member.is_present() ? member.back_since() + kBackWithoutAWord : record.doubted_until;
    out.suspicion = is_ready && (now < patient_until || claim.has_key()) ? Suspicion::kSlight : Suspicion::kLost;
    if (now < patient_until) out.changes_at = earlier(out.changes_at, patient_until);
  } else if (!is_ready) {
    out.suspicion = Suspicion::kUnready;
  } else if (record.cut_since != kNever) {
    out.suspicion = Suspicion::kSlight;
  } else if (claim.is_unproven()) {
    out.suspicion = Suspicion::kUnproven;
    if (out.cause == Cause::kNone) out.cause = Cause::kUnconfirmed;
  }
}

Cause cause_of(const TaskRecord& record, Objection objected, Ownership ownership) {
  if (record.announcement.has_departed()) return record.is_present() ? Cause::kStopping : Cause::kStopped;
  if (record.departs()) return Cause::kWithdrawn;
  if (record.is_withdrawn) return Cause::kKeyDeleted;
  if (!record.is_present())
    return record.by_key ? Cause::kKeyGone : record.membership.has_failed() ? Cause::kFailed : Cause::kLeft;
  if (objected != Objection::kNone) return Cause::kNotAllowed;
  if (record.wish != announce::Wish::kNone && ownership != Ownership::kTaken) return Cause::kOperator;
  if (record.announcement.is_outdated()) return Cause::kRejoined;
  if (record.silence.is_silent()) return Cause::kSilent;
  if (record.cut_since != kNever) return Cause::kExited;
  if (ownership == Ownership::kTaken) return Cause::kTaken;
  if (record.announcement->state != announce::TaskState::kReady) return Cause::kUnready;
  return ownership == Ownership::kDoubted ? Cause::kUnconfirmed : Cause::kNone;
}

/// A key of etcd has an address and no tags.
bool is_admitted(const TaskRecord& record, const Policy& policy) {
  return policy.members.admits(record.announcement->pool, record.membership.address(),
                               record.by_key ? TagMarks{} : record.tags);
}

}  // namespace

Objection objection(const TaskRecord& record, const Policy& policy) {
  if (!record.announcement.exists()) return Objection::kNone;
  if (record.lacks_protection) return Objection::kCannotProtect;
  if (record.name_taken) return Objection::kNameTaken;
  if (record.announcement->port == 0) return Objection::kBadPort;
  const auto pool = haproxy::BackendName::parse(record.announcement->pool);
  if (!pool) return Objection::kBadPool;
  if (!policy.pools.empty() && std::find(policy.pools.begin(), policy.pools.end(), *pool) == policy.pools.end()) {
    return Objection::kPoolNotAllowed;
  }
  if (!record.membership.is_known() || record.membership.address().empty()) return Objection::kNotAMember;
  if (!is_admitted(record, policy)) return Objection::kMemberNotAllowed;
  const Objection to_address =
      objection(record.membership.address(), record.by_key ? policy.allow_loopback_keys : policy.allow_loopback);
  return to_address == Objection::kNone && record.is_unrouted ? Objection::kRoutesRefused : to_address;
}

Objection objection(const IpAddress& addr, bool allow_loopback) {
  if (addr.empty()) return Objection::kNotAMember;
  if (addr.is_unspecified() || addr.is_multicast() || addr.is_link_local()) return Objection::kBadAddress;
  return addr.is_loopback() && !allow_loopback ? Objection::kLoopback : Objection::kNone;
}

Candidate candidate_of(Instant now, const TaskRecord& record, const ClaimState& claim, const Policy& policy,
                       const LocalEvidence& local) {
  if (!record.announcement.exists()) return {.intent = Intent::kIgnore};
  const Objection objected = objection(record, policy);
  const OwnershipVerdict verdict = claim.verdict(now, local);
  Candidate out{.ownership = verdict.ownership,
                .intent = intent_of(record, objected),
                .cause = cause_of(record, objected, verdict.ownership),
                .is_verified = record.reachability.is_reached() || !policy.verify,
                .group = record.group,
                .weight = objected == Objection::kNone ? record.announcement->weight : std::uint16_t{0},
                .changes_at = verdict.changes_at};
  set_suspicion(now, record, claim, out);
  if (!record.membership.has_failed()) return out;
  const Instant grace_ends = record.membership.gone_since() + policy.grace;
  if (now < grace_ends) {
    out.changes_at = earlier(out.changes_at, grace_ends);
  } else {
    out.expiry = record.membership.status() == MemberStatus::kReaped ? Expiry::kForgotten : Expiry::kGraceOver;
  }
  return out;
}

}  // namespace shoal::sidecar
