#include "route/route.h"

#include <doctest/doctest.h>

#include <algorithm>
#include <map>

#include "base/safe_text.h"
#include "made_up.h"
#include "support/texts.h"

namespace shoal::route::route_test {
namespace {

using namespace std::string_view_literals;
using test::contains;

/// Returns the normalized route, or the error message if `text` is invalid.
std::string parsed(std::string_view text) {
  std::string route;
  const std::string wrong = parse_route(text, route);
  return wrong.empty() ? route : wrong;
}

}  // namespace

TEST_CASE("A route is taken as people paste it, and its path keeps its case") {
  CHECK(parsed("app.example.com") == "app.example.com");
  CHECK(parsed("HTTPS://App.Example.COM./Api/") == "app.example.com/Api");
  CHECK(parsed("http://app.example.com//") == "app.example.com");
  CHECK(parsed("*.Example.com/v1.2/~me/@a:b+c=d%20e") == "*.example.com/v1.2/~me/@a:b+c=d%20e");
  CHECK(parsed("localhost") == "localhost");
  CHECK(parsed("10.0.0.5/.well-known") == "10.0.0.5/.well-known");
  CHECK(parsed("xn--bcher-kva.example") == "xn--bcher-kva.example");
}

TEST_CASE("What is no route is told with what to write") {
  const std::pair<std::string_view, std::string_view> rows[] = {
      {"", "has no host; write it as app.example.com"},
      {"/api", "has no host"},
      {"***.example.com", "write *.example.com"},
      {"example.com[x-a]", "neither [exact] nor [NAME:VALUE]"},
      {"example.com[x-a:]", "neither [exact] nor [NAME:VALUE]"},
      {"example.com[x-a:%0A]", "neither [exact] nor [NAME:VALUE]"},
      {"example.com[exact]/a", "neither [exact] nor [NAME:VALUE]"},
      {"app*.example.com", "write *.example.com"},
      {"*.*.example.com", "write *.example.com"},
      {"app.example.com:8080", "write the host alone"},
      {"ws://app.example.com", "write the host alone"},
      {"b\u00fccher.example", "Punycode"},
      {".example.com", "no valid host name"},
      {"a..example.com", "no valid host name"},
      {"example.com..", "no valid host name"},
      {"--server.example.com", "no valid host name"},
      {"a.example.com b.example.com", "no valid host name"},
      {"a\0.example.com"sv, "no valid host name"},
      {"example.com/api/*", "a route covers all below it"},
      {"example.com/api?x=1", "write HOST/PATH alone"},
      {"example.com/#top", "write HOST/PATH alone"},
      {"example.com/caf\u00e9", "percent-encode"},
      {"example.com/a;b", "percent-encode"},
      {"example.com//api", "leave that out"},
      {"example.com/a/../b", "leave that out"},
      {"example.com/.", "leave that out"},
  };
  for (const auto& row : rows) {
    const std::string said = parsed(row.first);
    INFO(row.first << ": " << said);
    CHECK(contains(said, row.second));
  }
}

TEST_CASE("A route's conditions have one spelling, and only an exact route keeps its final slash") {
  CHECK(parsed("A.com/x/[X-B: 1 2][exact][x-a:/]") == "a.com/x/[exact][x-a:%2F][x-b:1%202]");
  CHECK(parsed("a.com[exact]") == "a.com/[exact]");
  CHECK(parsed("a.com/x/[a:1][a:1]") == "a.com/x[a:1]");
  CHECK(parsed("*[a:1]") == "*[a:1]");
  CHECK(parsed("**.A.com/x/") == "**.a.com/x");
  const std::string_view route = "**.a.com/x/[exact][x-a:%2F][x-b:1]";
  CHECK((host_of(route) == "**.a.com" && path_of(route) == "/x/" && certificate_host_of(route) == "*.a.com"));
  CHECK(without_headers(route) == "**.a.com/x/[exact]");
  CHECK(headers_of(route) == std::vector<std::string>{"x-a:/", "x-b:1"});
  CHECK(backend_name_of("a.com[a:1]") != backend_name_of("a.com[a:2]"));
}

TEST_CASE("A label has 63 characters, a host 253, a route 255") {
  const std::string label(63, 'a');
  CHECK(is_route(label + ".com"));
  CHECK_FALSE(is_route(label + "a.com"));
  const std::string host = label + "." + label + "." + label + "." + std::string(61, 'a');
  CHECK(is_route(host));
  CHECK_FALSE(is_route(host + "a"));
  CHECK(parsed("https://" + host + "/a/") == host + "/a");
  CHECK(parsed(host + "/ab") == "is longer than 255 characters");
}

TEST_CASE("A parsed route or host has no character that means something to HAProxy, a shell or lego") {
  constexpr std::string_view kMeaningful = " ;\\\"'`#$<>&|,(){}!?^";
  const auto is_inert = [&](char c) { return c > ' ' && c < 0x7f && kMeaningful.find(c) == std::string_view::npos; };
  Rng rng(1);
  std::size_t taken = 0;
  for (int round = 0; round < 30'000; ++round) {
    const std::string text = test::damaged(rng, any_route(rng));
    CAPTURE(text);
    std::string route;
    if (const std::string wrong = parse_route(text, route); !wrong.empty()) {
      REQUIRE((route.empty() && plain_text(wrong) == wrong));
      continue;
    }
    ++taken;
    REQUIRE(std::all_of(route.begin(), route.end(), is_inert));
    REQUIRE(std::string_view("-./@%").find(route[0]) == std::string_view::npos);
    REQUIRE(route.find('*', 2) == std::string::npos);
    REQUIRE(is_route(route));
    REQUIRE(is_backend_name(backend_name_of(route)));
    const std::string_view name = certificate_host_of(route);
    std::string host;
    REQUIRE((name.empty() || parse_host(name, host).empty()));
    REQUIRE((host == name && !contains(host, "..")));
    REQUIRE(parse_host(route, host).empty() == (route == name));
  }
  CHECK(taken > 3000);
}

TEST_CASE("A host is under a domain only by whole labels") {
  const std::vector<std::string> domains = {"example.com", "b.example.org"};
  for (const char* host : {"example.com", "a.b.example.com", "*.example.com", "*.b.example.org"}) {
    CHECK_MESSAGE(is_under(host, domains), host);
  }
  for (const char* host : {"badexample.com", "example.com.other.test", "com", "*.example.org", "*", ""}) {
    CHECK_FALSE_MESSAGE(is_under(host, domains), host);
  }
}

TEST_CASE("A backend is named after its route, and no two routes share a name") {
  CHECK(backend_name_of("app.example.com") == "app.example.com");
  CHECK(backend_name_of("app.example.com/api/v1") == "app.example.com:api:v1");
  CHECK(backend_name_of("*.example.com") == "_.example.com");
  std::map<std::string, std::string> routes;
  Rng rng(2);
  for (int round = 0; round < 20'000; ++round) {
    std::string route = "a.example.com/" + std::string(rng.one_in(2) ? 0 : 46, 'p');
    for (std::uint64_t size = 1 + rng.below(6); size > 0; --size) route += "a/:_~%"[rng.below(6)];
    if (!is_route(route)) continue;
    const std::string name = backend_name_of(route);
    REQUIRE(is_backend_name(name));
    REQUIRE(routes.emplace(name, route).first->second == route);
  }
}

TEST_CASE("Tasks of different releases give the backend of an unusual route the same name") {
  CHECK(backend_name_of("app.example.com/~me") == "app.example.com:_me::bb8c304e9a11");
}

TEST_CASE("A URL is matched without its scheme, port, query and the case of its host") {
  std::vector<std::string> expected;
  for (const std::string host : {"a.example.com", "*.example.com", "**.example.com", "**.com", "*"}) {
    for (const char* path : {"/Api/x[exact]", "/Api/x", "/Api", ""}) expected.push_back(host + path);
  }
  CHECK(routes_matching("a.example.com/Api/x") == expected);
  CHECK(routes_matching("HTTPS://A.Example.com.:8443/Api/x?next=/a/b#top") == expected);
  CHECK(routes_matching("a.example.com?x=/api").front() == "a.example.com/[exact]");
  CHECK(routes_matching("a.example.com/x/y[exact]").at(1) == "a.example.com/x");
}

TEST_CASE("A URL takes the route that HAProxy finds in the map") {
  Rng rng(3);
  for (int round = 0; round < 3000; ++round) {
    const Routes routes = any_routes(rng);
    const AnyRequest request(rng);
    Routes chosen;
    for (const std::string& route : routes_matching("https://" + request.host + request.path)) {
      if (chosen.empty() && routes.contains(route)) chosen.insert(*routes.find(route));
    }
    INFO(request.host << request.path);
    REQUIRE(request.value_in(map_entries(routes)) == (chosen.empty() ? "" : map_entries(chosen).begin()->second));
  }
}

TEST_CASE("Any URL has a bounded list of routes, which ends with the default one") {
  CHECK(routes_matching("a.example.com" + std::string(100'000, '/')).size() <= 5 * (kRouteSizeMax + 3));
  Rng rng(4);
  for (int round = 0; round < 5000; ++round) {
    const std::string url = test::damaged(rng, "http://a.example.com:80/api/v1?x#y");
    CAPTURE(url);
    REQUIRE(routes_matching(url).back() == kAnyHost);
  }
}

}  // namespace shoal::route::route_test
