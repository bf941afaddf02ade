#include "route/sample_request.h"

#include <doctest/doctest.h>

#include "support/texts.h"

namespace shoal::route::sample_request_test {
namespace {

using test::contains;

SampleRequest request_for(const std::string& routes, std::string_view options, bool strips = false) {
  const Declaration declaration{routes, Options(strips, options)};
  return sample_requests(declaration, declaration).value_or(SampleRequests()).of_new;
}

}  // namespace

TEST_CASE("A sample request has the host, the path and the headers that the worker would get") {
  CHECK(request_for("a.com/api", "").path == "/api");
  CHECK(request_for("*.a.com", "").host == "www.a.com");
  CHECK(request_for("*", "").path == "/");
  const SampleRequest stripped = request_for("a.com/api", "", true);
  CHECK((stripped.path == "/" && contains(stripped.headers, "x-forwarded-prefix: /api\r\n")));
  const SampleRequest edited = request_for("a.com", "request_header=Host:inner,X-Key:1,X-Real-IP:");
  CHECK((edited.host == "inner" && contains(edited.headers, "x-key: 1\r\n") && !contains(edited.headers, "real")));
}

TEST_CASE("Only a route that reaches both workers gives a sample request") {
  CHECK(request_for("a.com b.com", "1.respond=204").host == "b.com");
  CHECK(sample_requests({"b.com"}, {"a.com b.com"}).value_or(SampleRequests()).of_new.host == "b.com");
  CHECK_FALSE(sample_requests({}, {}));
  CHECK_FALSE(sample_requests({"a.com"}, {"b.com"}));
}

}  // namespace shoal::route::sample_request_test
