#include "etcd/rule_mirror.h"

#include "share_stage.h"

namespace shoal::etcd::rule_mirror_test {
namespace {

/// Sets up two sidecars that have both read a traffic-splitting rule from etcd. The rule is stored as `shoal share`
/// would write it, with its version number after the "@".
struct Ruled : ShareStage {
  Ruled() {
    store.put(keys.rule("web"), "version=v2 5% @10");
    run(1s);
    REQUIRE(all_have("version=v2 5% @10"));
  }
  [[nodiscard]] bool all_have(std::string_view rule) const {
    return a.rule() == rule && b.rule() == rule && stored() == rule;
  }
  void put(std::string_view value, Duration then = 3s) {
    store.put(keys.rule("web"), value);
    run(then);
  }
  Sidecar& a = add("a");
  Sidecar& b = add("b");
};

}  // namespace

TEST_CASE("a sidecar is settled once it has the rules, and writes none that etcd has") {
  Ruled s;
  ShareStage::Sidecar& late = s.add("late");
  late.calls.connect(false);
  s.run(1s);
  CHECK_FALSE(late.mirror.is_settled());
  late.calls.connect(true);
  s.run(1min);
  CHECK(late.mirror.is_settled());
  CHECK(late.rule() == "version=v2 5% @10");
  for (const auto& sidecar : s.sidecars) CHECK(sidecar.calls.started(Method::kTxn) == 0);
}

TEST_CASE("sidecars merge their memories of a rule through a key of its own, and then stop writing") {
  Ruled s;
  share::RuleMemory both{.is_complete = true};
  for (ShareStage::Sidecar& sidecar : s.sidecars) {
    const auto version = static_cast<share::VersionId>(both.seen.size() + 1);
    both.add_seen(version);
    share::VersionedRule rule = *sidecar.book.find("web");
    rule.memory = share::RuleMemory{.is_complete = true};
    rule.memory->add_seen(version);
    sidecar.book.merge(rule);
  }
  s.run(5s);
  s.store.put(s.keys.memory("web"), "damaged");
  s.run(5s);
  const auto writes = s.a.calls.started(Method::kTxn);
  s.add("late");
  s.run(1min);
  for (const auto& sidecar : s.sidecars) CHECK(sidecar.book.find("web")->memory == both);
  CHECK(s.all_have("version=v2 5% @10"));
  CHECK(s.a.calls.started(Method::kTxn) == writes);
  s.put("version=v3 5% @11");
  CHECK_FALSE(s.a.book.find("web")->memory.has_value());
}

TEST_CASE("a hand-written rule is in force at once, and gets the time as its version") {
  for (const char* value : {"version=v2 0", "version=v2 0% @10"}) {
    Ruled s;
    s.put(value, 40ms);
    CHECK(s.a.rule() == "version=v2 0% @11");
    s.run(3s);
    CHECK(s.all_have("version=v2 0% @1000000"));
    // A rule that is written without a version gets the current time as its version, but versions must also rise. The
    // test's clock is fixed at 1000000, so this second rule gets 1000001.
    s.put("version=v2 1%");
    CHECK(s.all_have("version=v2 1% @1000001"));
  }
}

TEST_CASE("a sidecar that lags does not put a hand-written rule over a later command's") {
  Ruled s;
  s.put("version=v2 50%", 40ms);
  s.a.is_frozen = s.b.is_frozen = true;
  s.run(1s);
  s.store.put(s.keys.rule("web"), "version=v2 0% @500");
  s.a.is_frozen = s.b.is_frozen = false;
  s.run(3s);
  CHECK(s.a.calls.started(Method::kTxn) == 1);
  CHECK(s.all_have("version=v2 0% @500"));
}

TEST_CASE("a deleted key clears its rule, and a deleted clearing stays away") {
  Ruled s;
  s.store.remove(s.keys.rule("web"));
  s.run(3s);
  CHECK(s.all_have("@1000000"));
  s.store.remove(s.keys.rule("web"));
  s.run(3s);
  CHECK(s.stored() == "none");
}

TEST_CASE("a bad value is reported, changes no rule, and is replaced for the next sidecar") {
  Ruled s;
  s.put("version=v2 120%");
  CHECK(s.a.bad_keys == std::vector{s.keys.rule("web")});
  CHECK(s.all_have("version=v2 5% @10"));
  s.put(std::string(5000, 'x'), 1min);
  CHECK(s.a.bad_keys.size() == 2);
  CHECK(s.a.rule() == "version=v2 5% @10");
  CHECK(s.a.calls.started(Method::kTxn) <= 1);
}

TEST_CASE("a restored store gets the newest rules back") {
  ShareStage s;
  ShareStage::Sidecar& a = s.add("a");
  s.store.put(s.keys.rule("api"), "version=v7 50% @5");
  s.run(1s);
  const test::EtcdStore snapshot = s.store;
  s.store.put(s.keys.rule("api"), "@6");
  s.store.put(s.keys.rule("web"), "version=v2 0% @10");
  s.run(1s);
  const auto newest = s.store.below(s.keys.rule());
  a.calls.connect(false);
  s.store = snapshot;
  s.run(1s);
  a.calls.connect(true);
  s.run(1min);
  CHECK(a.rule() == "version=v2 0% @10");
  CHECK(s.store.below(s.keys.rule()) == newest);
}

TEST_CASE("a rule from gossip reaches etcd, but not through a sidecar that accepts none") {
  Ruled s;
  s.a.mirror.set_relays(false);
  s.a.book.merge(web_rule("version=v2 25%", 20));
  s.run(3s);
  CHECK(s.stored() == "version=v2 5% @10");
  s.a.mirror.set_relays(true);
  s.a.calls.refuse(Method::kTxn, Code::kUnavailable, "no leader");
  s.run(3s);
  CHECK(s.all_have("version=v2 25% @20"));
}

TEST_CASE("without the permission a sidecar is settled at once, asks seldom, and notices a grant") {
  ShareStage s;
  s.store.put(s.keys.rule("web"), "version=v2 5%");
  ShareStage::Sidecar& a = s.add("a");
  a.may_read = a.may_write = false;
  s.run(20ms);
  CHECK(a.mirror.is_settled());
  s.run(5min);
  CHECK(a.calls.started(Method::kRange) <= 15);
  CHECK(a.calls.started(Method::kLeaseGrant) == 0);
  a.may_read = true;
  s.run(5min);
  CHECK(a.rule() == "version=v2 5% @1");
  CHECK(a.calls.started(Method::kPut) <= 15);
  CHECK(a.calls.started(Method::kTxn) <= 15);
  CHECK_FALSE(a.responder.is_listed());
  a.may_write = true;
  s.run(2min);
  CHECK(a.responder.is_listed());
  CHECK(s.stored() == "version=v2 5% @1000000");
}

}  // namespace shoal::etcd::rule_mirror_test
