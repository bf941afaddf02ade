#include "sidecar/policy/desired_state.h"

#include <doctest/doctest.h>

#include <string>

namespace desired_state_test {

using namespace shoal;
using namespace shoal::sidecar;

namespace {

const Instant kNow = Instant{} + 1h;

void set_reach(TaskRecord& fact, ConnectResult result) {
  Rng rng(1);
  fact.reachability.on_result(kNow, result, rng);
}

void set_status(TaskRecord& fact, MemberStatus status, Instant at = kNow) { fact.membership.update(at, {}, status, 0); }

void set_address(TaskRecord& fact, std::string_view address) {
  fact.membership.update(kNow, *IpAddress::parse(address), MemberStatus::kAlive, 0);
}

void set_announcement(TaskRecord& fact, announce::TaskState state, std::uint16_t port = 80,
                      std::string_view backend = "shoal") {
  announce::Announcement announcement;
  announcement.port = port;
  announcement.weight = 7;
  announcement.pool = announce::PoolName(backend);
  announcement.state = state;
  fact.announcement.replace(kNow, announcement, false);
}

TaskRecord ready_fact() {
  TaskRecord fact;
  fact.used = true;
  set_address(fact, "10.0.0.1");
  set_announcement(fact, announce::TaskState::kReady);
  set_reach(fact, ConnectResult::kConnected);
  return fact;
}

/// Its endpoint refuses, if it is probed as a suspect.
Candidate candidate(const TaskRecord& fact, const Policy& policy = {}) {
  Candidate out = candidate_of(kNow, fact, ClaimState{}, policy);
  out.probe = Probe::kDead;
  return out;
}

Goal goal_of(const TaskRecord& fact, const Policy& policy = {}) { return decide_alone(candidate(fact, policy)).goal; }

}  // namespace

TEST_CASE("Member status against the announced state") {
  using S = MemberStatus;
  using T = announce::TaskState;
  const T states[] = {T::kReady, T::kUnready, T::kUnknown, T::kDeparting};
  struct Row {
    S status;
    Goal goals[4];
  };
  const Row rows[] = {
      {S::kAlive, {Goal::kInRotation, Goal::kOut, Goal::kOut, Goal::kOut}},
      {S::kSuspect, {Goal::kInRotation, Goal::kOut, Goal::kOut, Goal::kOut}},
      {S::kLeaving, {Goal::kAbsent, Goal::kAbsent, Goal::kAbsent, Goal::kAbsent}},
      {S::kLeft, {Goal::kAbsent, Goal::kAbsent, Goal::kAbsent, Goal::kAbsent}},
      {S::kReaped, {Goal::kAbsent, Goal::kAbsent, Goal::kAbsent, Goal::kAbsent}},
      {S::kFailed, {Goal::kOut, Goal::kOut, Goal::kOut, Goal::kOut}},
  };
  for (const Row& row : rows) {
    for (int i = 0; i < 4; ++i) {
      TaskRecord fact = ready_fact();
      set_status(fact, row.status);
      set_announcement(fact, states[i]);
      CHECK(static_cast<int>(goal_of(fact)) == static_cast<int>(row.goals[i]));
    }
  }
}

TEST_CASE("Failed is kept for grace, to the moment") {
  TaskRecord fact = ready_fact();
  set_status(fact, MemberStatus::kFailed, kNow - 30s + 1ms);
  CHECK(goal_of(fact) == Goal::kOut);
  CHECK(candidate(fact).changes_at == kNow + 1ms);
  fact = ready_fact();
  set_status(fact, MemberStatus::kFailed, kNow - 30s);
  CHECK(goal_of(fact) == Goal::kAbsent);
}

TEST_CASE("What a ready word needs besides") {
  TaskRecord fact = ready_fact();
  CHECK(candidate(fact).weight == 7);
  set_reach(fact, ConnectResult::kRefused);
  CHECK(goal_of(fact) == Goal::kUnverified);
  Policy trusting;
  trusting.verify = false;
  CHECK(goal_of(fact, trusting) == Goal::kInRotation);
  fact = ready_fact();
  fact.announcement.set_outdated(true);
  CHECK(goal_of(fact) == Goal::kOut);
  Candidate taken = candidate(ready_fact());
  taken.ownership = Ownership::kTaken;
  CHECK(decide_alone(taken).goal == Goal::kOut);
  fact = ready_fact();
  fact.announcement = {};
  CHECK(goal_of(fact) == Goal::kNone);
  fact = ready_fact();
  fact.announcement.set_departed(true);
  fact.membership = {};  // A depart counts whatever is known of the member.
  CHECK(goal_of(fact) == Goal::kAbsent);
}

TEST_CASE("Objections: what stands is left alone, nothing is added") {
  struct Row {
    Objection expected;
    void (*spoil)(TaskRecord&);
  };
  const Row rows[] = {
      {Objection::kBadPort, [](TaskRecord& f) { set_announcement(f, announce::TaskState::kReady, 0); }},
      {Objection::kBadPool, [](TaskRecord& f) { set_announcement(f, announce::TaskState::kReady, 80, "a/b"); }},
      {Objection::kBadPool, [](TaskRecord& f) { set_announcement(f, announce::TaskState::kReady, 80, ""); }},
      {Objection::kNotAMember, [](TaskRecord& f) { f.membership = {}; }},
      {Objection::kBadAddress, [](TaskRecord& f) { set_address(f, "0.0.0.0"); }},
      {Objection::kBadAddress, [](TaskRecord& f) { set_address(f, "224.0.0.1"); }},
      {Objection::kBadAddress, [](TaskRecord& f) { set_address(f, "fe80::1"); }},
      {Objection::kLoopback, [](TaskRecord& f) { set_address(f, "::ffff:127.0.0.1"); }},
      {Objection::kNameTaken, [](TaskRecord& f) { f.name_taken = true; }},
  };
  for (const Row& row : rows) {
    TaskRecord fact = ready_fact();
    row.spoil(fact);
    CHECK(static_cast<int>(objection(fact, Policy{})) == static_cast<int>(row.expected));
    CHECK(goal_of(fact) == Goal::kNone);
  }
  TaskRecord local = ready_fact();
  set_address(local, "127.0.0.1");
  Policy policy;
  policy.allow_loopback = true;
  CHECK(goal_of(local, policy) == Goal::kInRotation);
  policy.pools.push_back(*haproxy::BackendName::parse("web"));
  CHECK(objection(local, policy) == Objection::kPoolNotAllowed);
}

}  // namespace desired_state_test
