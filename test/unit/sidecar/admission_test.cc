#include "sidecar/tasks/admission.h"

#include <doctest/doctest.h>

#include <map>
#include <string>

#include "harness.h"

namespace admission_test {

using namespace shoal;
using namespace shoal::sidecar;

namespace {

haproxy::BackendName name_of(std::string_view pool) { return *haproxy::BackendName::parse(pool); }

Admission some_rules() {
  Admission out;
  out.add({name_of("admin"), {*Cidr::parse("10.1.0.0/16")}, {{"team", "web"}, {"zone", "a"}}, "10.1.0.0/16, tag ..."});
  out.add({name_of("api"), {}, {{"team", "api"}, {"zone", "a"}}, "tag ..."});
  out.add({name_of("net"), {*Cidr::parse("10.1.0.0/16"), *Cidr::parse("fd00::/8")}, {}, "..."});
  out.add({name_of("closed"), {}, {}, ""});
  return out;
}

TagMarks marks(const Admission& rules, const std::map<std::string, std::string>& tags) {
  return rules.marks_of([&](std::string_view name) {
    const auto found = tags.find(std::string(name));
    return found == tags.end() ? std::string_view() : std::string_view(found->second);
  });
}

/// Returns sidecar options under which the backend `shoal` admits members with the tag team=web and, if `by_address` is
/// set, also any member in 10.0.0.0/30.
Options guarded(bool by_address = true) {
  Options options = Harness::default_options();
  MemberRules rules{name_of("shoal"), {}, {{"team", "web"}}, "10.0.0.0/30, tag team=web"};
  if (by_address) rules.ranges.push_back(*Cidr::parse("10.0.0.0/30"));
  options.policy.members.add(rules);
  return options;
}

/// Simulates gossip reporting the member at 10.0.0.`last`, with or without the tag team=web.
void tagged(Harness& h, std::string_view node, int last, bool has_tag) {
  h.member(node, last);
  h.core->registry()[h.core->registry().find(node)].tags = TagMarks(has_tag ? 1 : 0);
  h.member(node, last);
}

}  // namespace

TEST_CASE("one rule that is met is enough, and a backend without rules takes everybody") {
  const Admission rules = some_rules();
  const IpAddress inside = IpAddress::v4(10, 1, 2, 3), outside = IpAddress::v4(10, 2, 0, 1);
  const TagMarks none = marks(rules, {});
  CHECK(rules.admits("other", outside, none));
  CHECK(rules.admits("admin", inside, none));
  CHECK(rules.admits("admin", *IpAddress::parse("::ffff:10.1.0.1"), none));
  CHECK_FALSE(rules.admits("admin", outside, none));
  CHECK(rules.admits("admin", outside, marks(rules, {{"team", "web"}})));
  CHECK(rules.admits("admin", outside, marks(rules, {{"zone", "a"}, {"team", "api"}})));
  CHECK_FALSE(rules.admits("admin", outside, marks(rules, {{"team", "api"}})));
  CHECK_FALSE(rules.admits("admin", outside, marks(rules, {{"team", "web2"}, {"zone", ""}})));
  CHECK(rules.admits("api", outside, marks(rules, {{"team", "api"}})));
  CHECK_FALSE(rules.admits("api", inside, marks(rules, {{"team", "web"}})));
  CHECK(rules.admits("net", *IpAddress::parse("fd00::1"), none));
  CHECK_FALSE(rules.admits("net", outside, marks(rules, {{"team", "web"}})));
  CHECK_FALSE(rules.admits("closed", inside, marks(rules, {{"team", "web"}})));
}

TEST_CASE("while gossip has not told of a member its tags may still let it in, its address may not") {
  const Admission rules = some_rules();
  const IpAddress outside = IpAddress::v4(10, 2, 0, 1);
  CHECK(rules.admits("admin", outside, std::nullopt));
  CHECK_FALSE(rules.admits("net", outside, std::nullopt));
  CHECK_FALSE(rules.admits("closed", outside, std::nullopt));
}

TEST_CASE("a task that is no member of its backend is told so, counted once, and never reaches HAProxy") {
  Harness h(guarded());
  tagged(h, "web-9", 9, false);
  for (std::uint64_t seq = 1; seq < 5; ++seq) h.announce("web-9", Harness::word(1, seq));
  h.run(1min);
  CHECK(h.sent("add server") == 0);
  CHECK(h.standing("web-9").reason == announce::Reason::kFix);
  CHECK(h.standing("web-9").reason_text ==
        "the member at 10.0.0.9 may not join the backend `shoal`: the sidecar's haproxy.backend.NAME.members has "
        "10.0.0.0/30, tag team=web; change that list, or set task.backend to another");
  CHECK(h.core->counts().members_refused == 1);
  h.serve("web-1", 1);
  h.announce("web-9", Harness::word(1, 5, 8080, "other"));  // The backend `other` has no admission rules.
  h.run(1s);
  CHECK(h.standing("web-9").in_rotation);
}

TEST_CASE("a member that loses its tag leaves as one that departs, with its requests, and returns with the tag") {
  Harness h(guarded(false));
  tagged(h, "web-1", 8, true);
  tagged(h, "web-2", 9, true);
  h.announce("web-1", Harness::word(1, 1));
  h.announce("web-2", Harness::word(1, 1));
  h.run(1s);
  REQUIRE(h.standing("web-1").in_rotation);
  for (int round = 1; round <= 3; ++round) {
    CAPTURE(round);
    // A member that is not admitted must leave the rotation even if its port still accepts connections.
    h.leaving_result = ConnectResult::kConnected;
    tagged(h, "web-1", 8, false);
    h.run(100ms);
    CHECK(h.standing("web-1").out);
    CHECK(h.standing("web-1").reason == announce::Reason::kFix);
    CHECK(h.standing("web-2").in_rotation);
    CHECK(h.core->counts().members_refused == static_cast<std::uint64_t>(round));
    h.run(round == 2 ? 1min : 1s);
    // Only round 2 waits long enough for the idle server to be deleted.
    CHECK(h.haproxy().count("shoal") == (round == 2 ? 1 : 2));
    tagged(h, "web-1", 8, true);
    h.run(1s);
    CHECK(h.standing("web-1").in_rotation);
  }
}

TEST_CASE("who is not allowed in takes nobody's place") {
  Harness h(guarded(false));
  tagged(h, "web-1", 8, true);
  h.announce("web-1", Harness::word(1, 1));
  h.run(1s);
  tagged(h, "other", 8, false);
  h.announce("other", Harness::word(1, 1));
  h.run(1min);
  CHECK(h.standing("web-1").in_rotation);
  CHECK(h.standing("other").reason == announce::Reason::kFix);
}

TEST_CASE("a server of the last pool serves until gossip tells of other tags") {
  Harness h(guarded(false));
  h.remember({announce::NodeName("web-1"), Harness::host(9), Harness::word(1, 0, 8080, "shoal")});
  h.run(1s);
  CHECK(h.standing("web-1").in_rotation);
  tagged(h, "web-1", 9, false);
  h.run(1s);
  CHECK(h.standing("web-1").out);
}

TEST_CASE("a key of etcd is judged by its address, and told that it has no tags") {
  Harness h(guarded());
  KeyFact key;
  key.node = announce::NodeName("etcd:a");
  key.value.place = Endpoint{Harness::host(2), 80};
  h.key(key);
  key.node = announce::NodeName("etcd:b");
  key.value.place = Endpoint{Harness::host(9), 80};
  h.key(key);
  h.run(1s);
  CHECK(h.core->standing("etcd:a", {}).in_rotation);
  CHECK(h.core->standing("etcd:b", {}).reason_text ==
        "the address 10.0.0.9 may not join the backend `shoal`: the sidecar's haproxy.backend.NAME.members has "
        "10.0.0.0/30, tag team=web, and tags do not apply to etcd keys; change that list, or set \"backend\" in the "
        "key's value to another");
}

TEST_CASE("new rules count at once, also while commands are under way") {
  Harness h;
  h.serve("web-1", 1);
  const auto outbox = [&h] { return std::make_unique<Outbox>(1, h.core->options().session, false); };
  const auto unanswered = outbox(), later = outbox();
  h.core->recheck(h.now, *unanswered);
  REQUIRE_FALSE(h.core->instance(0).session().can_begin());
  h.core->change(h.now, guarded(), *later);
  CHECK(h.core->options().policy.members.marks_of([](std::string_view) { return "web"; }) == TagMarks(1));
}

TEST_CASE("of many rules a refusal names as many as fit, whole ones") {
  for (const int rules : {0, 1, 40}) {
    Options options = Harness::default_options();
    std::string text;
    for (int i = 0; i < rules; ++i) text += std::string(i == 0 ? "" : ", ") + "172.16." + std::to_string(i) + ".0/24";
    options.policy.members.add({name_of("shoal"), {}, {}, text});
    Harness h(options);
    h.member("web-1", 1);
    h.announce("web-1", Harness::word(1, 1));
    const std::string said(h.standing("web-1").reason_text.view());
    CAPTURE(said);
    const char* expected = rules == 0 ? "has nobody; " : rules == 1 ? "has 172.16.0.0/24; " : ".0/24, ...; ";
    CHECK(said.find(expected) != std::string::npos);
    CHECK(said.find("set task.backend to another") != std::string::npos);
  }
}

}  // namespace admission_test
