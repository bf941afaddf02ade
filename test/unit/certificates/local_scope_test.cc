#include "certificates/local_ca/local_scope.h"

#include <doctest/doctest.h>

namespace shoal::certificates::local_scope_test {
namespace {

using Names = std::vector<std::string>;

TEST_CASE("without domains, the local authority covers only localhost") {
  const LocalScope scope(Names{});
  for (const char* host : {"localhost", "app.localhost", "*.a.localhost"}) CHECK(scope.covers(host));
  CHECK_FALSE(scope.covers("*.localhost"));
  for (const char* host : {"", "*", "notlocalhost", "localhost.test", "127.0.0.1"}) CHECK_FALSE(scope.covers(host));
}

TEST_CASE("an address among the domains covers only itself, and a domain covers no address") {
  const LocalScope scope(Names{"lan.test", "10.0.0.1", "0.2"});
  for (const char* host : {"10.0.0.1", "lan.test", "*.lan.test", "a.0.2"}) CHECK(scope.covers(host));
  for (const char* host : {"a.10.0.0.1", "10.0.0.2", "localhost", "*.test"}) CHECK_FALSE(scope.covers(host));
}

TEST_CASE("the order of the domains does not change the scope") {
  CHECK(LocalScope(Names{"b.test", "a.test", "b.test"}) == LocalScope(Names{"a.test", "b.test"}));
}

}  // namespace
}  // namespace shoal::certificates::local_scope_test
