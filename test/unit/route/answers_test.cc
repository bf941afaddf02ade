// Tests the values of the options redirect and respond, and the search for redirects that never end.
#include "route/answers.h"

#include <doctest/doctest.h>

#include <string>

#include "base/rng.h"
#include "route/claims.h"
#include "route/percent.h"
#include "route/proxy_map.h"
#include "route/redirect_loops.h"
#include "support/texts.h"

namespace shoal::route::answers_test {
namespace {

using test::contains;

std::string loop_in(const std::string& names, std::string_view pairs) {
  Routes routes;
  for (const auto& [route, options] : claims_of({names, Options(false, pairs)}).routes)
    routes[route] = {"web", options};
  REQUIRE(!routes.empty());
  return looping_route(routes);
}

}  // namespace

TEST_CASE("A wrong redirect or response is refused with a fix") {
  const char* const rows[][3] = {{"redirect", "new", "write it as /new"},
                                 {"redirect", "//a.com", "neither a path nor a URL"},
                                 {"redirect", "200 /a", "301 302"},
                                 {"redirect", "/a b", "%20"},
                                 {"redirect", "/a*", "/new/*"},
                                 {"redirect", "https://", "no valid host"},
                                 {"redirect", "https://b.com{uri}", "placeholder {uri}"},
                                 {"redirect", "/index.php$request_uri", "a final /*"},
                                 {"respond", "hello", "begin with a status"},
                                 {"respond", "301", "use the option redirect"},
                                 {"respond", "299", "200 201"},
                                 {"respond", "204 x", "forbids"},
                                 {"respond", R"(200 \n\n\n\n\n\n\n\n\n\n\n\n\n\n\n\n\n)", "16 line ends"},
                                 {"respond", "200 {a: b}", "not valid JSON"},
                                 {"respond", "200 \xff", "UTF-8"},
                                 {"respond", "200 a\x01", "control character"}};
  for (const auto& row : rows) {
    const std::string said = Options().set(*find_option(row[0]), row[1]);
    CHECK_MESSAGE(contains(said, row[2]), said);
  }
}

TEST_CASE("A body has escapes unless it is JSON, and a type only if that looks like one") {
  CHECK(answer_of("", R"(200 a\nb\\n\d)").value().body == "a\nb\\n\\d");
  CHECK(answer_of("", "200 {\"a\":\n\"b\\n\"}").value().body == R"({"a": "b\n"})");
  CHECK(answer_of("", "200 and/or").value().body == "and/or");
  CHECK(answer_of("", "200 text/plain {a}").value().body == "{a}");
  CHECK(answer_of("/a 301", "").value().status == 301);
}

TEST_CASE("Whatever answer is accepted keeps its meaning when it is stored, and cannot escape its place in the map") {
  Rng rng(1);
  const char* const samples[] = {"301 /a/b/*", "https://b.com/x?y=%20#z", R"(200 {"a": ["b\n", 1]})",
                                 "404 text/html; charset=utf-8 <a>\\n&b=c|\n\td \\"};
  int accepted = 0;
  for (int round = 0; round < 8000; ++round) {
    const std::string text = test::damaged(rng, samples[round % 4]);
    const bool redirects = round % 4 < 2;
    Options options;
    if (!options.set(*find_option(redirects ? kRedirect : kRespond), text).empty() || !has_answer(options)) continue;
    ++accepted;
    CAPTURE(percent_encoded(text));
    REQUIRE(Options::from_text(options.text()).checked(option_table()) == options);
    const Answer written = answer_of(redirects ? text : "", redirects ? "" : text).value();
    const Answer stored = answer_of(options).value();
    REQUIRE(percent_encoded(stored.body) == percent_encoded(written.body));
    REQUIRE((stored.type == written.type && stored.location == written.location));
    REQUIRE(proxy_map_entries({{"a.com", {"web", options}}}).at("a.com/").find_first_of(" \t\r\n;\\|#") ==
            std::string::npos);
  }
  CHECK(accepted > 1000);
}

TEST_CASE("A redirect is a loop only if the client never arrives") {
  CHECK(loop_in("a.com/x", "redirect=/x/y") == "a.com/x");
  CHECK(loop_in("a.com", "redirect=/v2/*") == "a.com");
  CHECK(loop_in("a.com[x:y]", "redirect=/z") == "a.com[x:y]");
  CHECK(loop_in("a.com", "redirect=https://b.com/ redirect_from=b.com") == "a.com");
  CHECK(loop_in("a.com/x a.com/x/[exact]", "add_slash=true 2.redirect=/x") == "a.com/x/[exact]");
  CHECK(loop_in("a.com/x[exact]", "redirect=/x/y").empty());
  CHECK(loop_in("a.com a.com/v2", "1.redirect=/v2/*").empty());
  CHECK(loop_in("a.com/x", "redirect=/*").empty());
  CHECK(loop_in("a.com", "redirect=https://a.com:8448/*").empty());
}

}  // namespace shoal::route::answers_test
