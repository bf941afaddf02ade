#include "sidecar/tasks/task_record.h"

#include <doctest/doctest.h>

#include "parts.h"

namespace task_record_test {

using namespace shoal;
using namespace shoal::sidecar;

constexpr Instant kStart{};

TEST_CASE("A reaped member is remembered as failed or as left") {
  for (const MemberStatus last : {MemberStatus::kFailed, MemberStatus::kLeft}) {
    Membership member;
    CHECK(!member.is_known());
    member.update(kStart, endpoint_number(1).addr, MemberStatus::kAlive, 1);
    member.update(kStart + 1s, {}, last, 2);
    member.update(kStart + 2s, {}, MemberStatus::kReaped, 3);
    CHECK(member.has_failed() == (last == MemberStatus::kFailed));
    CHECK(member.gone_since() == kStart + 1s);
    CHECK(member.order_when_gone() == 2);
    CHECK(member.address() == endpoint_number(1).addr);
  }
}

TEST_CASE("A departure is final for its start, and an outdated announcement only until the next") {
  LastAnnouncement last;
  last.set_outdated(true);
  CHECK(!last.exists());
  last.replace(kStart, {}, false);
  CHECK(last.take_became_ready());
  last.replace(kStart + 1s, {}, true);
  CHECK(!last.take_became_ready());
  CHECK(last.ready_since() == kStart);
  last.set_departed(true);
  last.set_outdated(true);
  last.replace(kStart + 2s, {}, true);
  CHECK(last.has_departed());
  CHECK(!last.is_outdated());
  last.replace(kStart + 3s, {}, false);
  CHECK(!last.has_departed());
}

TEST_CASE("A claim that is repeated keeps its time, and leaves what was confirmed") {
  Confirmation confirmation;
  CHECK(!confirmation.is_confirmed());
  confirmation.confirm();
  announce::Announcement claim;
  claim.generation.start_id = 5;
  confirmation.set_claim(kStart + 1s, claim);
  confirmation.set_claim(kStart + 2s, claim);
  CHECK(confirmation.claimed_at() == kStart + 1s);
  CHECK(confirmation.has_claim_of(5));
  CHECK(!confirmation.has_claim_of(6));
  CHECK(confirmation.is_confirmed());
}

TEST_CASE("A failed probe is repeated later, and a reset makes a pending one void") {
  Reachability reach;
  Rng rng(1);
  CHECK(reach.is_probe_due(kStart));
  reach.begin_probe(9);
  CHECK(reach.waits_for(9));
  reach.on_result(kStart, ConnectResult::kRefused, rng);
  CHECK(!reach.is_probe_due(kStart + 500ms));
  CHECK(reach.is_probe_due(kStart + 2s));
  reach.begin_probe(10);
  reach.reset();
  CHECK(!reach.waits_for(10));
}

}  // namespace task_record_test
