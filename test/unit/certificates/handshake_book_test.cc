#include "certificates/handshake/handshake_book.h"

#include <doctest/doctest.h>

#include <algorithm>

#include "support/captured_log.h"

namespace shoal::certificates::handshake_book_test {
namespace {

using Kind = HandshakeVerdict::Kind;

const HandshakeOutcome accepted_outcome{{Kind::kAccepted, "", "", "CA", 0}};
const HandshakeOutcome expired_outcome{{Kind::kRefused, "it expired", "renew it", "CA", 0}};
const HandshakeOutcome unreachable_outcome{.verdict = {Kind::kRefused, "nothing listens", "look", "", 0},
                                           .may_be_transient = true};

/// Returns a bundle with two certificates, of which the first is the Base64 text `leaf`.
Bundle bundle_of(const std::string& leaf) {
  const auto block = [](const std::string& label, const std::string& text) {
    return "-----BEGIN " + label + "-----\n" + text + "\n-----END " + label + "-----\n";
  };
  return {{}, block("PRIVATE KEY", "MAFL") + block("CERTIFICATE", leaf) + block("CERTIFICATE", "MAFJ")};
}

struct Watched {
  explicit Watched(int count = 1) {
    for (int i = 0; i < count; ++i) hosts["h" + std::to_string(i)] = &first;
    book.set_hosts(hosts);
  }

  /// Runs the batches that are due within `time`, in which each check takes 10 ms. Returns the number of checks.
  int run(Duration time, const HandshakeOutcome& outcome) {
    int checks = 0;
    const Instant end = now + time;
    while (std::max(now, book.next_batch_at()) < end) {
      now = std::max(now, book.next_batch_at());
      requests = book.begin_batch(now);
      REQUIRE(!requests.empty());
      const int count = std::min(static_cast<int>(requests.size()), 25);
      now += count * 10ms;
      checks += count;
      book.end_batch(std::vector(static_cast<std::size_t>(count), outcome), now, to_ms(now.time_since_epoch()));
    }
    now = std::max(now, end);
    return checks;
  }
  int logged(std::string_view event) const {
    int count = 0;
    for (std::size_t at = 0; (at = log.text.find(event, at)) != std::string::npos; ++at) ++count;
    return count;
  }

  const Bundle first = bundle_of("MAFB"), second = bundle_of("MAFC");
  std::map<std::string, const Bundle*> hosts;
  test::CapturedLog log;
  HandshakeBook book{log.log};
  Instant now{};
  std::vector<HandshakeRequest> requests;
};

TEST_CASE("a host is checked at once, then every few minutes, and at once when its certificate changes") {
  Watched w;
  CHECK(w.book.verdict("h0") == nullptr);
  CHECK(w.run(1s, accepted_outcome) == 1);
  CHECK(w.requests[0].chain == "0\1A0\1I");
  CHECK(w.run(11min, accepted_outcome) == 2);
  w.book.set_hosts(w.hosts);
  CHECK(w.book.verdict("h0")->kind == Kind::kAccepted);
  w.book.set_hosts({{"h0", &w.second}});
  CHECK(w.book.verdict("h0") == nullptr);
  CHECK(w.run(1s, accepted_outcome) == 1);
  w.book.set_hosts({{"h0", nullptr}});
  CHECK(w.book.verdict("h0") == nullptr);
  CHECK(w.book.next_batch_at() == kNever);
  CHECK(w.log.text.empty());
}

TEST_CASE("the outcome for a certificate that has been replaced during the batch is dropped") {
  Watched w(2);
  CHECK(w.book.begin_batch(w.now).size() == 2);
  w.book.set_hosts({{"h0", &w.second}});
  CHECK(!w.book.end_batch({expired_outcome, expired_outcome}, w.now, 0));
  CHECK(w.book.verdict("h0") == nullptr);
}

TEST_CASE("a host is checked when a certificate in its chain expires") {
  Watched w;
  HandshakeOutcome expiring = accepted_outcome;
  expiring.changes_at_ms = 60'000;
  CHECK(w.run(59s, expiring) == 1);
  CHECK(w.run(2s, expired_outcome) == 1);
}

TEST_CASE("a bad verdict is logged once, and checked again with a back-off") {
  Watched w;
  CHECK(w.run(20s, expired_outcome) == 3);
  CHECK(w.run(1h, expired_outcome) < 20);
  CHECK(w.logged("clients refuse a certificate") == 1);
  w.book.set_hosts({{"h0", &w.second}});
  w.run(1h, accepted_outcome);
  CHECK(w.logged("clients accept a certificate again") == 1);
}

TEST_CASE("a failed connection is believed only if it lasts") {
  Watched w;
  w.run(5s, unreachable_outcome);
  CHECK(w.book.verdict("h0") == nullptr);
  w.run(5s, accepted_outcome);
  w.now = w.book.next_batch_at();
  w.run(5s, unreachable_outcome);
  CHECK(w.book.verdict("h0")->kind == Kind::kAccepted);
  CHECK(w.log.text.empty());
  w.run(5s, unreachable_outcome);
  CHECK(w.book.verdict("h0")->fault == "nothing listens");
  CHECK(w.run(1h, unreachable_outcome) < 25);
}

TEST_CASE("a handshake that cannot succeed is not repeated") {
  Watched w;
  HandshakeOutcome obstructed = accepted_outcome;
  obstructed.obstacle = HandshakeOutcome::Obstacle::kAllHosts;
  w.run(1s, obstructed);
  w.run(30min, accepted_outcome);
  CHECK(w.requests[0].skips_handshake);
  w.run(1h, accepted_outcome);
  CHECK(!w.requests[0].skips_handshake);
  obstructed.obstacle = HandshakeOutcome::Obstacle::kThisHost;
  w.run(6min, obstructed);
  w.run(2h, accepted_outcome);
  CHECK(w.requests[0].skips_handshake);
  w.book.set_hosts({{"h0", &w.second}});
  w.run(1s, accepted_outcome);
  CHECK(!w.requests[0].skips_handshake);
}

TEST_CASE("a refresh takes the hosts that are not due, least recently checked first") {
  Watched w;
  w.run(1s, accepted_outcome);
  w.hosts["a"] = &w.first;
  w.book.set_hosts(w.hosts);
  w.run(1s, accepted_outcome);
  CHECK(w.book.begin_batch(w.now).empty());
  const std::vector<HandshakeRequest> requests = w.book.begin_batch(w.now, w.now);
  REQUIRE(requests.size() == 2);
  CHECK(requests[0].host == "h0");
  CHECK(!w.book.end_batch({accepted_outcome, accepted_outcome}, w.now, 0));
  CHECK(w.book.begin_batch(w.now, w.now).empty());
}

TEST_CASE("thousands of hosts take a small share of the time, and cannot flood the log") {
  Watched w(2000);
  CHECK(w.run(1min, expired_outcome) * 10ms < 15s);
  w.run(1min, expired_outcome);
  CHECK(std::all_of(w.hosts.begin(), w.hosts.end(), [&w](const auto& host) { return w.book.verdict(host.first); }));
  CHECK(w.run(5min, expired_outcome) * 10ms < 10s);
  CHECK(w.logged("clients refuse a certificate") == 20);
  CHECK(w.logged("clients refuse more certificates") == 1);
  w.hosts["new"] = &w.second;
  w.book.set_hosts(w.hosts);
  w.run(1s, accepted_outcome);
  CHECK(w.book.verdict("new") != nullptr);
}

}  // namespace
}  // namespace shoal::certificates::handshake_book_test
