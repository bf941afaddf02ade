#include "trust/unit_grants.h"

#include <doctest/doctest.h>

#include "trust/ledger.h"
#include "unit/trust/fixtures.h"

namespace shoal::trust::unit_grants_test {
namespace {

using fixtures::kToday;

Needs needing(const std::string& route) { return {{route}, {"web"}}; }

Grant first_grant(std::string name = token_name_of_unit("shoal-task@web.service")) {
  return grant_for({.id = 7, .name = std::move(name)}, needing("a.test"), kToday);
}

}  // namespace

TEST_CASE("a unit's grant changes only with its needs, and is then later whatever the clock says") {
  const Grant first = first_grant();
  CHECK(grant_for(first, {{"a.test", "a.test"}, {"web"}}, kToday + 5).encoded == first.encoded);
  for (const std::int64_t now : {kToday - 100, kToday, kToday + 100}) {
    CHECK(succeeds(grant_for(first, needing("b.test"), now), first));
  }
}

TEST_CASE("after any number of failed reloads, a unit's held grant allows the routes in force") {
  UnitGrants grants{first_grant(), first_grant()};
  for (const char* route : {"b.test", "c.test", "a.test", "b.test"}) {
    const UnitGrants before = std::exchange(grants, grants_for_reload(grants, needing(route), kToday));
    CHECK(allows_route(grants.held, "a.test"));
    CHECK(allows_route(grants.held, route));
    CHECK(grants.next.routes == route);
    CHECK(succeeds(grants.held, before.next));
    CHECK(succeeds(grants.next, grants.held));
  }
}

TEST_CASE("the ledger keeps one entry for a unit, with its latest grant and its revocation, in any order") {
  const Grant first = first_grant();
  const Grant second = grant_for(first, needing("b.test"), kToday);
  Ledger one;
  one.put(first, kToday);
  one.put(second);
  Ledger other;
  other.put(second);
  other.put(first, kToday);
  CHECK(one.file_text() == other.file_text());
  CHECK(one.entries().size() == 1);
  CHECK(one.is_revoked(first.id));
  CHECK(one.is_replaced(first));
  CHECK_FALSE(one.is_replaced(second));
}

TEST_CASE("root's tasks share an id, so one's grant does not replace another's") {
  const Grant first = first_grant("root");
  Ledger ledger;
  ledger.put(grant_for(first, needing("b.test"), kToday));
  CHECK_FALSE(ledger.is_replaced(first));
}

}  // namespace shoal::trust::unit_grants_test
