#include "trust/grant.h"

#include <doctest/doctest.h>

#include "unit/trust/fixtures.h"

namespace shoal::trust::grant_test {

using namespace fixtures;

TEST_CASE("a grant allows its routes with any conditions, and no route that only resembles them") {
  const Grant grant = task_grant(1, "a.com b.com/api *.c.com d.com/x[exact]");
  for (const std::string_view route : {"a.com", "a.com/[exact]", "a.com[x-beta:1]", "b.com/api", "b.com/api[exact]",
                                       "b.com/api/[exact]", "*.c.com", "d.com/x[exact]"}) {
    CAPTURE(route);
    CHECK(allows_route(grant, route));
  }
  for (const std::string_view route :
       {"", "*", "a.co", "a.com.evil.org", "www.a.com", "*.a.com", "a.com/login", "b.com", "b.com/api2",
        "b.com/api/admin", "b.com/api/admin[exact]", "c.com", "www.c.com", "d.com/x", "a.com b.com/api", "[exact]"}) {
    CAPTURE(route);
    CHECK_FALSE(allows_route(grant, route));
  }
  CHECK_FALSE(allows_route(operator_grant(2), "a.com"));
}

TEST_CASE("a task's grant allows the backends that it names, or else those that are named after its routes") {
  const Grant named = task_grant(1, "a.com", "web api");
  CHECK(backends_in(named) == std::vector<std::string>{"web", "api"});
  CHECK(allows_backend(named, "api"));
  for (const std::string_view other : {"", "we", "web2", "web api", "a.com"}) CHECK_FALSE(allows_backend(named, other));

  const Grant derived = task_grant(2, "a.com a.com/api");
  CHECK(backends_in(derived) == std::vector<std::string>{"a.com", "a.com:api"});
  CHECK(allows_backend(derived, "a.com:api"));
  CHECK_FALSE(allows_backend(derived, "web"));
  CHECK_FALSE(allows_backend(task_grant(3, ""), "web"));
}

TEST_CASE("an operator's grant allows all backends unless it names some") {
  CHECK(allows_backend(operator_grant(1), "web"));
  CHECK(allows_backend(operator_grant(1, "web"), "web"));
  CHECK_FALSE(allows_backend(operator_grant(1, "web"), "api"));
  CHECK_FALSE(allows_backend(complete({1, Grant::Kind::kUnknown}), "web"));
}

TEST_CASE("a grant expires at its second, or never") {
  const Grant grant = task_grant(1, "a.com");
  CHECK_FALSE(has_expired(grant, kToday * 100));
  CHECK_FALSE(has_expired(expiring(grant, kToday), kToday - 1));
  CHECK(has_expired(expiring(grant, kToday), kToday));
}

TEST_CASE("a token's id is never 0, and is written as 12 hex digits") {
  for (const std::uint64_t random : {0ULL, 1ULL, (1ULL << 48U) - 2, (1ULL << 48U) - 1, 1ULL << 48U, ~0ULL}) {
    CAPTURE(random);
    CHECK(token_id_from(random) != 0);
    CHECK(parse_id(id_text(token_id_from(random))) == token_id_from(random));
  }
  CHECK(id_text(0xab) == "0000000000ab");
  CHECK(parse_id("0000000000AB") == TokenId{0xab});
  for (const std::string_view text :
       {"", "ab", "000000000000", "00000000000ab", "0x00000000ab", "-000000000ab", "00000000ab g"}) {
    CAPTURE(text);
    CHECK_FALSE(parse_id(text).has_value());
  }
}

TEST_CASE("a grant of a later release keeps its bytes, and an unknown kind stays unknown") {
  const std::string with_new_field = task_grant(1, "a.com").encoded + "\x78\x01";
  CHECK(announce::decode_grant(as_bytes(with_new_field)).value().encoded == with_new_field);
  const std::string of_new_kind = task_grant(1, "a.com").encoded + "\x10\x09";
  CHECK(announce::decode_grant(as_bytes(of_new_kind)).value().kind == Grant::Kind::kUnknown);
}

}  // namespace shoal::trust::grant_test
