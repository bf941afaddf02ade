#include "gossip/member_status.h"

#include <doctest/doctest.h>

#include "support/lone_node.h"

namespace shoal::gossip::member_status_test {
namespace {

TEST_CASE("a member's status comes from the table, unless the event says that it was reaped") {
  using Kind = serf::MemberEventKind;
  test::LoneNode me;
  me.know("other", 2);
  CHECK(member_status(Kind::kFailed, me.node.members().get("other")) == MemberStatus::kAlive);
  CHECK(member_status(Kind::kReap, me.node.members().get("other")) == MemberStatus::kReaped);
  me.run_for(1min);
  CHECK(member_status(Kind::kJoin, me.node.members().get("other")) == MemberStatus::kFailed);
  CHECK(member_status(Kind::kJoin, nullptr) == MemberStatus::kReaped);
}

}  // namespace

}  // namespace shoal::gossip::member_status_test
