#include "certificates/acme/lego_output.h"

#include <doctest/doctest.h>

#include <vector>

#include "base/rng.h"
#include "base/safe_text.h"
#include "lego_recordings.h"
#include "support/texts.h"

namespace shoal::certificates::lego_output_test {
namespace {

using lego_recordings::kVersions;
using lego_recordings::recorded;
using test::contains;

struct Case {
  const char* name;
  Cause cause;
  bool has_ordered;
  const char* words;  // The message must keep these words.
};

constexpr auto kCases = std::to_array<Case>({
    {"unreachable", Cause::kUnreachable, false, "connection refused"},
    {"server-name-unknown", Cause::kUnreachable, false, "no such host"},
    {"server-untrusted", Cause::kServerUntrusted, false, "unknown authority"},
    {"ca-file-missing", Cause::kServerUntrusted, false, "no such file"},
    {"not-a-directory", Cause::kNoDirectory, false, "404 page not found"},
    {"server-503", Cause::kServerError, false, "503 Service Unavailable"},
    {"contact-invalid", Cause::kContact, false, "invalidContact: contact email \"ops@@example.com\" is invalid"},
    {"account-unknown", Cause::kAccount, false, "accountDoesNotExist"},
    {"account-deactivated", Cause::kAccount, false, "deactivated"},
    {"account-wrong-key", Cause::kAccount, false, "JWS verification"},
    {"account-damaged", Cause::kAccount, false, "JSON"},
    {"account-key-damaged", Cause::kAccount, false, "invalid"},
    {"binding-missing", Cause::kBinding, false, "External Account Binding"},
    {"binding-wrong", Cause::kBinding, false, "external account binding"},
    {"dns-provider-unknown", Cause::kDnsUnknown, false, "nosuch"},
    {"dns-credentials-missing", Cause::kDnsSetup, false, "HTTPREQ_ENDPOINT"},
    {"rate-limited", Cause::kRateLimit, false, "too many certificates (50)"},
    {"name-rejected", Cause::kNameRejected, false, "forbidden domain"},
    {"webroot-unwritable", Cause::kStorage, true, "read-only file system"},
    {"dns-provider-fails", Cause::kDnsProvider, true, "exit status 1"},
    {"dns-not-propagated", Cause::kDnsPropagation, true, "NXDOMAIN for _acme-challenge"},
    {"dns-wrong-record", Cause::kWrongRecord, true, "Correct value not found"},
    {"name-unknown", Cause::kNameUnknown, true, "could not resolve"},
    {"http-refused", Cause::kNoConnection, true, "connection refused"},
    {"http-404", Cause::kWrongAnswer, true, "returned 404"},
});

}  // namespace

TEST_CASE("Each failure of each version of lego is read with its cause") {
  for (const std::string version : kVersions) {
    for (const Case& one : kCases) {
      const OrderOutcome outcome = read_lego_output(recorded(version, one.name), LegoEnd::kFailure);
      INFO(version, " ", std::string(one.name), ": ", outcome.failure.text);
      CHECK(to_text(outcome.failure.cause) == to_text(one.cause));
      CHECK(outcome.has_ordered == one.has_ordered);
      CHECK(contains(outcome.failure.text, one.words));
      CHECK_FALSE(contains(outcome.failure.text, "level="));
      CHECK(cause_named(to_text(one.cause)) == one.cause);
    }
    CHECK(read_lego_output(recorded(version, "issued"), LegoEnd::kSuccess).has_ordered);
    CHECK_FALSE(read_lego_output(recorded(version, "dns-issued"), LegoEnd::kSuccess).has_failed());
  }
}

TEST_CASE("A rate limit gives the time that the authority names, also while lego sleeps") {
  constexpr std::int64_t kFifthOfJanuaryMs = 1'799'143'872'000;
  for (const std::string version : kVersions) {
    const std::string output = recorded(version, "rate-limited");
    CHECK(read_lego_output(output, LegoEnd::kFailure).retry_at_ms == kFifthOfJanuaryMs);
    CHECK(is_waiting_out_rate_limit(output) == (version != "4.9"));
    CHECK_FALSE(is_waiting_out_rate_limit(recorded(version, "issued")));
  }
  CHECK(is_waiting_out_rate_limit(recorded("5", "rate-limited-debug")));
  CHECK(read_lego_output(recorded("5", "rate-limited-debug"), LegoEnd::kFailure).retry_at_ms == kFifthOfJanuaryMs);
  CHECK(read_lego_output("acme: error: 429 :: retry after 2027-13-45 10:11:12 UTC", LegoEnd::kFailure).retry_at_ms ==
        0);
}

TEST_CASE("The header Retry-After is read from the sleep that lego logs") {
  for (const std::string version : {"4.35", "5"}) {
    const std::string output = recorded(version, "rate-limited-debug");
    const OrderOutcome outcome = read_lego_output(output, LegoEnd::kFailure);
    CHECK((outcome.retry_after == 65h && outcome.failure.cause == Cause::kRateLimit && !outcome.has_ordered));
    CHECK(contains(outcome.failure.text, "too many certificates"));
    const auto wait_with = [&output](const std::string& time) {
      return read_lego_output(std::string(output).replace(output.find("65h0m0s"), 7, time), LegoEnd::kFailure)
          .retry_after;
    };
    CHECK(wait_with("31s") == 31s);
    CHECK(wait_with("59m58.25s") == 59min + 59s);
    CHECK(wait_with("2562047h47m16.854775807s") > 365 * 24h);
    for (const char* time : {"30s", "500ms", "-1h0m0s", "1h", "1h0m0sx", ""}) CHECK(wait_with(time) == 0s);
    CHECK(read_lego_output(output + recorded(version, "http-404"), LegoEnd::kFailure).retry_after == 0s);
  }
  const OrderOutcome closed = read_lego_output(
      "2027/01/02 17:01:47 [DEBUG] GET https://ca.test/dir (status: 503): retrying in 1h0m0s (5 left)\n",
      LegoEnd::kFailure);
  CHECK((closed.retry_after == 1h && closed.failure.cause == Cause::kServerError && !closed.has_ordered));
}

TEST_CASE("The sleep after a POST is read as lego 5.10.1 logs it") {
  // This line is not a recording. It follows retrievablePost in acme/api/api.go of lego 5.10.3.
  const auto retry_line = [](const std::string& status, const std::string& time) {
    return "time=2027-01-02T17:01:47.548Z level=DEBUG msg=Retry. error=\"acme: error: " + status +
           " :: POST :: https://ca.test/order :: urn:ietf:params:acme:error:rateLimited :: too many\" duration=" +
           time + "\n";
  };
  const OrderOutcome outcome = read_lego_output(retry_line("429", "1d"), LegoEnd::kFailure);
  CHECK((outcome.retry_after == 24h && outcome.failure.cause == Cause::kRateLimit && !outcome.has_ordered));
  CHECK(outcome.failure.text == "rateLimited: too many");
  CHECK(read_lego_output(retry_line("503", "59m58s250ms17ns"), LegoEnd::kFailure).retry_after == 59min + 58s + 250ms);
  CHECK(is_waiting_out_rate_limit(retry_line("429", "260ms17ns")));
  CHECK_FALSE(is_waiting_out_rate_limit(retry_line("400", "260ms17ns")));
  CHECK_FALSE(is_waiting_out_rate_limit(retry_line("429", "1s") + recorded("5", "issued")));
}

TEST_CASE("The authority's advice is read from the versions of lego that ask for it") {
  for (const std::string version : {"4.35", "5"}) {
    CHECK(read_lego_output(recorded(version, "ari-wait"), LegoEnd::kSuccess).advice == Advice::kWait);
    CHECK(read_lego_output(recorded(version, "ari-renews"), LegoEnd::kSuccess).advice == Advice::kRenew);
    CHECK(read_lego_output(recorded(version, "ari-absent"), LegoEnd::kSuccess).advice == Advice::kNone);
    const OrderOutcome refused = read_lego_output(recorded(version, "replaces-refused"), LegoEnd::kFailure);
    CHECK((refused.failure.cause == Cause::kAccount && !refused.has_ordered));
  }
}

TEST_CASE("A lego that times out has not reached the authority, unless it has placed its order") {
  for (const std::string version : kVersions) {
    const OrderOutcome silent = read_lego_output("2027/01/02 16:59:54 Saved key to /tmp/a.key\n", LegoEnd::kTimeout);
    CHECK((silent.failure.cause == Cause::kUnreachable && !silent.has_ordered));
    const std::string issued = recorded(version, "issued");
    const std::string begun = issued.substr(0, issued.rfind('\n', issued.find("Validations succeeded")));
    CHECK(read_lego_output(begun, LegoEnd::kTimeout).has_ordered);
    const std::string slow = issued + "2027/01/02 17:00:56 one or more domains had a problem: time limit exceeded\n";
    CHECK(read_lego_output(slow, LegoEnd::kFailure).failure.cause == Cause::kServerError);
  }
}

TEST_CASE("An unknown failure counts as an order, and its message keeps both ends") {
  const OrderOutcome outcome = read_lego_output("first " + std::string(100'000, 'x') + " last", LegoEnd::kFailure);
  CHECK((outcome.failure.cause == Cause::kOther && outcome.has_ordered));
  CHECK((outcome.failure.text.starts_with("first") && outcome.failure.text.ends_with("last")));
  CHECK(outcome.failure.text.size() <= 400);
  CHECK(read_lego_output("2026/01/02 03:04:05 Could not: \x1b[2J", LegoEnd::kFailure).failure.text ==
        "Could not: ?[2J");
  CHECK(read_lego_output("", LegoEnd::kFailure).has_failed());
}

TEST_CASE("Whatever lego prints, a failure has a short and harmless message") {
  Rng rng(1);
  for (int round = 0; round < 2000; ++round) {
    const std::string original =
        recorded(kVersions.at(rng.below(kVersions.size())), kCases.at(rng.below(kCases.size())).name);
    const std::string damaged = test::damaged(rng, original);
    CAPTURE(damaged);
    const std::string text = read_lego_output(damaged, LegoEnd::kFailure).failure.text;
    REQUIRE((!text.empty() && text.size() <= 400 && plain_text(text) == text));
  }
}

TEST_CASE("Secrets are taken out of lego's output") {
  const std::vector<std::string> secrets = {"hunter22", "", "secret"};
  CHECK(without_secrets("GET /?token=hunter22&again=hunter22", {secrets.data(), 2}) ==
        "GET /?token=(secret)&again=(secret)");
  CHECK(without_secrets("a secret", secrets) == "a (secret)");
}

}  // namespace shoal::certificates::lego_output_test
