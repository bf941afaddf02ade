#include "etcd/haproxy_lookup.h"

#include "share_stage.h"

namespace shoal::etcd::haproxy_lookup_test {
namespace {

/// The sidecar "a" is running, and "b" has left only the key of its HAProxy.
struct Listed : ShareStage {
  Listed() {
    add("a");
    run(1s);
    store.put(keys.haproxy("1"), "a", store.lease_of(keys.sidecar("a")));
    static_cast<void>(store.answer(now, Method::kLeaseGrant, as_bytes(encode(LeaseGrantRequest{.ttl = 600, .id = 7}))));
    store.put(keys.haproxy("2"), "b", 7);
    store.put(keys.haproxy("3"), "written by hand");
  }

  std::string look(std::string dismissed = {}) {
    HaproxyLookup lookup(keys, std::move(dismissed), calls, now);
    for (const Instant until = now + 3s; !lookup.is_done() && now < until;) {
      run(20ms);
      if (now >= lookup.next_deadline()) lookup.on_deadline(now);
    }
    REQUIRE(lookup.is_done());
    std::string out = lookup.result().has_dismissed ? "dismissed;" : "";
    for (const auto& each : lookup.result().haproxies) out += each.sidecar + (each.is_absent ? " absent;" : ";");
    return lookup.result().end.code == Code::kOk ? out : "failed";
  }
};

}  // namespace

TEST_CASE_FIXTURE(Listed, "a HAProxy's sidecar is absent if it has no key of its own, until it is dismissed") {
  CHECK(look("nobody") == "a;b absent;");
  CHECK(look("b") == "dismissed;a;");
  CHECK(look() == "a;");
}

TEST_CASE_FIXTURE(Listed, "a lookup of the HAProxies that fails is not taken for an empty list") {
  SUBCASE("etcd is silent") { calls.freeze(true); }
  SUBCASE("etcd refuses") { calls.refuse(Method::kRange, Code::kPermissionDenied, "denied"); }
  SUBCASE("the response is malformed") { calls.damage_next(); }
  CHECK(look() == "failed");
}

}  // namespace shoal::etcd::haproxy_lookup_test
