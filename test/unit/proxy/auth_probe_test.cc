// Tests the request that probes an authentication server, and the verdict on its answer.
#include "proxy/auth_probe.h"

#include <doctest/doctest.h>

#include <string>

#include "base/rng.h"
#include "support/texts.h"

namespace shoal::proxy::auth_probe_test {
namespace {

using test::contains;

config::AuthServer local_server() {
  config::AuthServer out;
  out.host = "127.0.0.1";
  out.port = 4180;
  out.target = "/check";
  return out;
}

}  // namespace

TEST_CASE("The probe describes a request that the route could get") {
  const std::string request = auth_probe_request("sso", local_server(), "**.a.com/admin[h:1]");
  CHECK((request.starts_with("GET /check HTTP/1.1\r\nhost: 127.0.0.1:4180\r\n") && request.ends_with("\r\n\r\n")));
  CHECK(contains(request, "x-original-url: https://www.a.com/admin\r\n"));
  CHECK(contains(auth_probe_request("sso", local_server(), "a.com"), "x-original-url: https://a.com/\r\n"));
}

TEST_CASE("A server is down if it answers with 5xx or not at all") {
  const auto judge = [](const char* answer) { return judge_auth_probe("sso", local_server(), answer); };
  for (const char* answer : {"HTTP/1.1 200 OK\r\n", "HTTP/1.1 302\r\n", "HTTP/1.0 401 Unauthorized\r\n"}) {
    CHECK_MESSAGE((!judge(answer).is_down && judge(answer).seen.empty()), answer);
  }
  CHECK((!judge("HTTP/1.1 404 No\r\n").is_down && contains(judge("HTTP/1.1 404 No\r\n").fix, "URL")));
  CHECK(contains(judge("HTTP/1.1 500 Oops\r\n").seen, "at 127.0.0.1:4180 answers 500"));
  for (const char* answer : {"", "HTTP/1.1 503 No\r\n", "HTTP/1.1 20", "nonsense\n"}) {
    CHECK_MESSAGE((judge(answer).is_down && contains(judge(answer).seen, "does not answer")), answer);
  }
}

TEST_CASE("A fault repeats nothing of the answer but its status") {
  constexpr std::string_view kLetters = "59 \r\n<";
  Rng rng(1);
  for (int round = 0; round < 2000; ++round) {
    std::string answer;
    for (std::uint64_t size = rng.below(12); size > 0; --size) answer += kLetters[rng.below(kLetters.size())];
    REQUIRE(judge_auth_probe("sso", local_server(), answer).seen.find_first_of("\r\n<") == std::string::npos);
  }
}

}  // namespace shoal::proxy::auth_probe_test
