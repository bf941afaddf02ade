#include "trust/hello_verifier.h"

#include <doctest/doctest.h>

#include "support/texts.h"
#include "unit/trust/fixtures.h"

namespace shoal::trust::hello_verifier_test {
namespace {

using namespace fixtures;
using test::contains;

struct Door {
  [[nodiscard]] bool opens(const Credential& credential) const {
    const std::string sealed = seal_hello(credential, {credential.grant.encoded, 5, 6}, "web-1", place(7));
    return verifier.open_hello(as_bytes(sealed), "web-1", place(7)).has_value();
  }

  const Grant grant = task_grant(1, "a.com");
  const Credential own = credential_of(grant);
  Ledger ledger;
  const HelloVerifier verifier{{std::string(kRoot), "the former root"}, ledger};
  const HelloVerifier former{{"the former root"}, ledger};
  const HelloVerifier stranger{{"another root"}, ledger};
};

}  // namespace

TEST_CASE_FIXTURE(Door, "a hello gives the proxy the caller's grant and secret") {
  const std::string sealed = seal_hello(own, {grant.encoded, 5, 6, "ticket"}, "web-1", place(7));
  const HelloVerifier::Caller caller = verifier.open_hello(as_bytes(sealed), "web-1", place(7)).value();
  CHECK(caller.credential.secret == own.secret);
  CHECK(caller.credential.grant.routes == "a.com");
  CHECK(caller.hello.nonce == 5);
  CHECK(caller.hello.run == 6);
  CHECK(caller.hello.ticket == "ticket");
}

TEST_CASE_FIXTURE(Door, "a hello needs the secret of its own grant, from any of the proxy's root secrets") {
  CHECK(opens(credential_of(grant, "the former root")));
  CHECK_FALSE(opens(credential_of(grant, "another root")));
  CHECK_FALSE(opens({task_grant(1, "a.com b.com"), own.secret}));
  CHECK_FALSE(opens({proxy_grant(), own.secret}));
}

TEST_CASE_FIXTURE(Door, "a hello is good only unchanged, and for its name and address") {
  const std::string sealed = seal_hello(own, {grant.encoded, 5, 6}, "web-1", place(7));
  CHECK_FALSE(verifier.open_hello(as_bytes(sealed), "web-2", place(7)).has_value());
  for (const Endpoint& other : {place(8), Endpoint{place(7).addr, 1}, Endpoint{}}) {
    CHECK_FALSE(verifier.open_hello(as_bytes(sealed), "web-1", other).has_value());
  }
  for (std::size_t at = 0; at < sealed.size(); ++at) {
    std::string changed = sealed;
    changed[at] ^= 1;
    CHECK_FALSE(verifier.open_hello(as_bytes(changed), "web-1", place(7)).has_value());
    CHECK_FALSE(verifier.open_hello(as_bytes(sealed).first(at), "web-1", place(7)).has_value());
  }
}

TEST_CASE_FIXTURE(Door, "a welcome is good only unchanged, for its token and for its hello") {
  const std::string sealed = seal_welcome(own, 5, {9, 10, "proxy", "10.0.0.1:7946"});
  CHECK(open_welcome(own, 5, as_bytes(sealed)).value().session == 9);
  CHECK_FALSE(open_welcome(own, 6, as_bytes(sealed)).has_value());
  CHECK_FALSE(open_welcome(credential_of(task_grant(2, "a.com")), 5, as_bytes(sealed)).has_value());
  for (std::size_t at = 0; at < sealed.size(); ++at) {
    std::string changed = sealed;
    changed[at] ^= 1;
    CHECK_FALSE(open_welcome(own, 5, as_bytes(changed)).has_value());
    CHECK_FALSE(open_welcome(own, 5, as_bytes(sealed).first(at)).has_value());
  }
}

TEST_CASE_FIXTURE(Door, "a ticket outlives a token's expiry, but not its revocation") {
  const Grant brief = expiring(grant, kToday);
  CHECK(verifier.refusal_of(brief, false, kToday - 1) == "");
  CHECK(contains(verifier.refusal_of(brief, false, kToday), "the token 000000000001 has expired at 2027-01-15 08:00"));
  CHECK(verifier.refusal_of(brief, true, kToday) == "");
  ledger.put(brief, kToday);
  CHECK(contains(verifier.refusal_of(brief, true, kToday), "is revoked"));
  CHECK(contains(verifier.refusal_of(complete({2, Grant::Kind::kUnknown}), true, kToday), "needs a newer proxy"));
  CHECK(verifier.refusal_of(proxy_grant(), false, kToday) == "");
}

TEST_CASE_FIXTURE(Door, "a ticket is good for one start of one task, at any proxy with the secret") {
  const Identity task{own.grant, 6, "web-1", place(7)};
  const std::string ticket = former.ticket_for(task);
  CHECK(verifier.is_ticket_for(task, ticket));
  CHECK_FALSE(stranger.is_ticket_for(task, ticket));
  CHECK_FALSE(verifier.is_ticket_for(task, ""));
  for (const Identity& other :
       {Identity{own.grant, 7, "web-1", place(7)}, Identity{own.grant, 6, "web-2", place(7)},
        Identity{own.grant, 6, "web-1", place(8)}, Identity{proxy_grant(), 6, "web-1", place(7)}}) {
    CHECK_FALSE(verifier.is_ticket_for(other, ticket));
  }
}

TEST_CASE_FIXTURE(Door, "a rule's seal covers its backend, its version and its text") {
  share::VersionedRule rule{std::string_view("web"), 5, std::string_view("version=v2 5%")};
  CHECK_FALSE(verifier.is_sealed(rule));
  CHECK(rule.seal.assign(former.seal_of(rule)));
  CHECK(verifier.is_sealed(rule));
  CHECK_FALSE(stranger.is_sealed(rule));
  CHECK_FALSE(verifier.is_sealed({std::string_view("api"), rule.version, rule.text, {}, rule.seal}));
  CHECK_FALSE(verifier.is_sealed({rule.backend, 6, rule.text, {}, rule.seal}));
  CHECK_FALSE(verifier.is_sealed({rule.backend, rule.version, {}, {}, rule.seal}));
}

}  // namespace shoal::trust::hello_verifier_test
