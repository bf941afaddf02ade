#include "sidecar/policy/desired_state.h"

#include <algorithm>

namespace shoal::sidecar {
namespace {

// A member that was called failed and is there again is asked for its word at once; until it has had the time, what
// stands stays.
constexpr Duration kBackWithoutAWord = 60s;

Wanted out(Goal goal, Ask ask = Ask::kNothing) {
  Wanted result;
  result.goal = goal;
  result.ask = ask;
  return result;
}

Wanted in_rotation(const TaskRecord& record, const Policy& policy) {
  Wanted result;
  const bool reached =
      (record.reachability.is_reached() || !policy.verify) && !record.needs_confirmation() && !record.is_unproven;
  result.goal = reached ? Goal::kInRotation : Goal::kUnverified;
  result.weight = record.announcement->weight;
  return result;
}

Wanted in_drain(const TaskRecord& record, const Policy& policy) {
  Wanted result = out(Goal::kDrain);
  result.is_verified = in_rotation(record, policy).goal == Goal::kInRotation;
  return result;
}

Wanted of_one_that_failed(const TaskRecord& record, const Policy& policy, Instant now) {
  const bool is_out_anyway = record.shadowed || record.is_withdrawn || record.wish != announce::Wish::kNone;
  const bool is_doubted = now < record.doubted_until;
  const Ask ask = record.vouched || is_doubted ? Ask::kPlace : Ask::kFloor;
  Wanted result = out(Goal::kAbsent, is_out_anyway ? Ask::kNothing : ask);
  if (is_doubted) result.changes_at = record.doubted_until;
  if (now >= record.membership.gone_since() + policy.grace) return result;
  result.goal = Goal::kOut;
  result.changes_at = earlier(result.changes_at, record.membership.gone_since() + policy.grace);
  return result;
}

/// Back from the dead, and has not said anything since: what is out stays out, ready to return.
Wanted of_one_that_is_back(const TaskRecord& record, Instant now) {
  const Instant patient_until =
      record.membership.back_since() == kNever ? now : record.membership.back_since() + kBackWithoutAWord;
  Wanted result = out(Goal::kOut, now < patient_until || record.vouched ? Ask::kPlace : Ask::kFloor);
  if (now < patient_until) result.changes_at = patient_until;
  return result;
}

Wanted of_a_member_that_is_there(const TaskRecord& record, const Policy& policy, Instant now) {
  if (record.shadowed || record.wish == announce::Wish::kMaint) return out(Goal::kOut);
  if (now < record.suspended_until()) return {.goal = Goal::kOut, .changes_at = record.suspended_until()};
  if (record.announcement.is_outdated())
    return record.wish == announce::Wish::kNone ? of_one_that_is_back(record, now) : out(Goal::kOut);
  switch (record.announcement->state) {
    case announce::TaskState::kReady:
      if (record.wish == announce::Wish::kDrain) return in_drain(record, policy);
      if (record.silence.is_silent()) return out(Goal::kOut, Ask::kFloor);
      if (record.cut_since != kNever) return out(Goal::kOut, Ask::kPlace);
      return in_rotation(record, policy);
    case announce::TaskState::kUnready:
    case announce::TaskState::kUnknown:
      return out(Goal::kOut, record.wish == announce::Wish::kNone ? Ask::kFloor : Ask::kNothing);
    case announce::TaskState::kDeparting: return out(Goal::kOut);  // For a while: `departed` is the one for good.
  }
  SHOAL_UNREACHABLE();
}

/// A key of etcd has an address and no tags.
bool is_admitted(const TaskRecord& record, const Policy& policy) {
  return policy.members.admits(record.announcement->pool, record.membership.address(),
                               record.by_key ? TagMarks{} : record.tags);
}

}  // namespace

Objection objection(const TaskRecord& record, const Policy& policy) {
  if (!record.announcement.exists()) return Objection::kNone;
  if (record.name_taken) return Objection::kNameTaken;
  if (record.announcement->port == 0) return Objection::kBadPort;
  const auto pool = haproxy::BackendName::parse(record.announcement->pool);
  if (!pool) return Objection::kBadPool;
  if (!policy.pools.empty() && std::find(policy.pools.begin(), policy.pools.end(), *pool) == policy.pools.end()) {
    return Objection::kPoolNotAllowed;
  }
  if (!record.membership.is_known() || record.membership.address().empty()) return Objection::kNotAMember;
  if (!is_admitted(record, policy)) return Objection::kMemberNotAllowed;
  return objection(record.membership.address(), policy.allow_loopback || (record.by_key && policy.allow_loopback_keys));
}

Objection objection(const IpAddress& addr, bool allow_loopback) {
  if (addr.empty()) return Objection::kNotAMember;
  if (addr.is_unspecified() || addr.is_multicast() || addr.is_link_local()) return Objection::kBadAddress;
  return addr.is_loopback() && !allow_loopback ? Objection::kLoopback : Objection::kNone;
}

bool is_in_maintenance_by_wish(const TaskRecord& record) {
  return record.wish == announce::Wish::kMaint && record.is_present() && !record.departs() && !record.shadowed;
}

Wanted wanted(const TaskRecord& record, const Policy& policy, Instant now) {
  Wanted result;
  result.objection = objection(record, policy);
  if (!record.announcement.exists()) return result;
  if (record.announcement.has_departed() || result.objection == Objection::kMemberNotAllowed) {
    result.goal = Goal::kAbsent;
    return result;
  }
  if (result.objection != Objection::kNone) return result;
  switch (record.membership.status()) {
    case MemberStatus::kAlive:
    case MemberStatus::kSuspect:
    case MemberStatus::kRemembered: return of_a_member_that_is_there(record, policy, now);
    case MemberStatus::kFailed: return of_one_that_failed(record, policy, now);
    case MemberStatus::kReaped:
      if (record.membership.has_failed()) return of_one_that_failed(record, policy, now);
      return out(Goal::kAbsent);
    case MemberStatus::kLeaving:
    case MemberStatus::kLeft: return out(Goal::kAbsent);
  }
  SHOAL_UNREACHABLE();
}

}  // namespace shoal::sidecar
