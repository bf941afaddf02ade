#include "gossip/contact.h"

#include <doctest/doctest.h>

#include <string>

#include "support/lone_node.h"

namespace shoal::gossip::contact_test {
namespace {

void meet(test::LoneNode& me, const char* role, const char* state) {
  const test::Memory meta = test::LoneNode::encode_tags({{"role", role}, {"state", state}});
  me.hear(test::alive({1, "other", test::peer(2), std::string(as_text(meta))}));
}

TEST_CASE("a node is not its own peer") {
  test::LoneNode me;
  const Contact contact = contact_of(me.node, true);
  CHECK(contact.members_alive == 1);
  CHECK_FALSE(contact.has_peer);
  CHECK_FALSE(contact.has_settled_member);
}

TEST_CASE("a task is a peer only for a sidecar, and only while it lives") {
  test::LoneNode me;
  meet(me, "task", "starting");
  CHECK(contact_of(me.node, true).members_alive == 2);
  CHECK(contact_of(me.node, true).has_peer);
  CHECK(contact_of(me.node, true).has_settled_member);
  CHECK_FALSE(contact_of(me.node, false).has_peer);
  me.run_for(1min);
  CHECK_FALSE(contact_of(me.node, true).has_peer);
}

TEST_CASE("a sidecar that waits at its gate is a peer, but is not settled") {
  test::LoneNode me;
  meet(me, "sidecar", "starting");
  CHECK(contact_of(me.node, false).has_peer);
  CHECK_FALSE(contact_of(me.node, true).has_settled_member);
}

}  // namespace

}  // namespace shoal::gossip::contact_test
