#include "admin/shares.h"

#include <doctest/doctest.h>

#include <string>

namespace shoal::admin::shares_test {
namespace {

// This sample response gives each numeric field a distinct value. The field names are part of the released API and must
// not change.
constexpr std::string_view kAnswer =
    R"({"version":9007199254740991,"rule":"v=2 5%","sidecars":[{"name":"p\"1","error":"e","accepts_rules":false,)"
    R"("backends":[{"backend":"web","exists":true,"rule":"v=2 6%","is_from_settings":true,"version":1,"waits_for":"w",)"
    R"("algorithm":"random","has_cookie":true,"is_counted":true,"counting_id":2,"sides":[{"tag":"v=2","wanted":3,)"
    R"("possible":4,"tasks":5,"healthy":6,"requests":5000000000,"failures":8,"ejections":9,"recent_requests":10,)"
    R"("recent_failures":11,"unanswered":12,"aborts":13,"status_4xx":14,"status_3xx":15,"timed":16,"time_ms":17,)"
    R"("crashes":18,"cold_ejections":19,"ejected":20,"failing":21,"held":22}],)"
    R"("notes":["a"],"protocol":"h2","serving":["v=2"],)"
    R"("previous":"v=1","warnings":["w; f"]}]}],"notes":["b"],"lost":["c"]})";

std::string fault_of(std::string_view body) {
  ShareRequest request;
  return read_request(body, request);
}

TEST_CASE("an answer about shares is written as it was read") {
  ShareAnswer answer;
  REQUIRE(from_json(kAnswer, answer));
  CHECK(to_json(answer) == kAnswer);
  SidecarShares sidecar;
  REQUIRE(from_json(to_json(answer.sidecars.at(0)), sidecar));
  CHECK(sidecar.backends.at(0).sides.at(0).requests == 5'000'000'000);
}

TEST_CASE("an answer may have members of a later version, but may not be cut") {
  ShareAnswer answer;
  CHECK(from_json(R"({"later":[{}],"sidecars":[{"name":"p","later":1}]})", answer));
  for (std::size_t size = 0; size < kAnswer.size(); ++size) REQUIRE_FALSE(from_json(kAnswer.substr(0, size), answer));
}

TEST_CASE("a request without a rule only looks, and one with an empty rule clears") {
  for (const ShareRequest& sent :
       {ShareRequest{}, ShareRequest{"web", {}, 7}, ShareRequest{"web", "", 0}, ShareRequest{"web", "v=2 5%", 1}}) {
    ShareRequest read;
    REQUIRE(read_request(to_json(sent), read) == "");
    CHECK(read.backend == sent.backend);
    CHECK(read.rule == sent.rule);
    CHECK(read.after == sent.after);
  }
}

TEST_CASE("a request that may mean something else is refused") {
  CHECK(fault_of(R"({"backend":"web","rules":"v=2 5%"})") == R"(unknown field "rules")");
  CHECK(fault_of(R"({"rule":""})") == "a rule needs a backend");
  for (const std::string body : {"", "[]", "{} {}", R"({"backend":"web","rule":null})", R"({"backend":"web","rule":5})",
                                 R"({"after":-1})", R"({"after":"1"})"}) {
    CHECK_MESSAGE(fault_of(body).starts_with("the body must be a JSON object"), body);
  }
}

}  // namespace
}  // namespace shoal::admin::shares_test
