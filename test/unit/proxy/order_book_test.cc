#include "proxy/order_book.h"

#include <doctest/doctest.h>

#include "support/texts.h"

namespace shoal::proxy::order_book_test {
namespace {

struct Orders {
  /// Orders a certificate at the earliest allowed time, and simulates a restart of the proxy after each step. `outcome`
  /// is the error message of the ACME client (lego), "" for success, or null if the proxy is killed while lego runs.
  void order(const std::string& host, const char* outcome, std::int64_t due_ms = 0) {
    now_ms = std::max(now_ms, book.may_order_at_ms(host, due_ms));
    book.on_begin(now_ms, host, due_ms, rng);
    restart();
    if (outcome != nullptr) book.on_end(now_ms, host, outcome);
    restart();
  }
  void restart() {
    const OrderBook read = OrderBook::from_json(book.to_json());
    REQUIRE(read == book);
    book = read;
  }
  [[nodiscard]] Duration wait_of(const std::string& host, std::int64_t due_ms = 0) const {
    return std::chrono::milliseconds(std::max<std::int64_t>(0, book.may_order_at_ms(host, due_ms) - now_ms));
  }
  [[nodiscard]] bool waits_about(Duration time, const std::string& host, std::int64_t due_ms = 0) const {
    return wait_of(host, due_ms) >= time * 3 / 4 && wait_of(host, due_ms) <= time * 5 / 4;
  }

  OrderBook book;
  Rng rng{1};
  std::int64_t now_ms = 1'800'000'000'000;
};

}  // namespace

TEST_CASE_FIXTURE(Orders,
                  "A host without a certificate is ordered at once, and one with a certificate when it is due") {
  CHECK(wait_of("a.com") == 0s);
  CHECK(wait_of("a.com", now_ms + to_ms(24h)) == 24h);
}

TEST_CASE_FIXTURE(Orders, "A failed order waits 1, 4, 16 minutes and so on up to 12 hours, through restarts") {
  const char* outcome = "no such host";
  SUBCASE("lego fails") {}
  SUBCASE("the proxy is killed") { outcome = nullptr; }
  for (const Duration wait : {1min, 4min, 16min, 64min, 256min}) {
    order("a.com", outcome);
    CHECK(waits_about(wait, "a.com"));
  }
  for (int i = 0; i < 1100; ++i) {
    order("a.com", outcome);
    REQUIRE(waits_about(12h, "a.com"));
  }
  CHECK(wait_of("b.com") == 0s);
}

TEST_CASE_FIXTURE(Orders, "An order that took long is not repeated at once") {
  book.on_begin(now_ms, "a.com", 0, rng);
  now_ms += to_ms(3min);
  book.on_end(now_ms, "a.com", "lego timed out");
  CHECK(wait_of("a.com") == 30s);
}

TEST_CASE_FIXTURE(Orders, "Certificates that are issued but never used are ordered less and less") {
  order("a.com", "");
  CHECK(wait_of("a.com") == 10min);
  for (int i = 0; i < 5; ++i) order("a.com", "");
  CHECK(waits_about(12h, "a.com"));
}

TEST_CASE_FIXTURE(Orders, "A renewal begins without the failures of the last certificate") {
  for (int i = 0; i < 5; ++i) order("a.com", "refused");
  CHECK(book.last_attempt("a.com", 0)->error == "refused");
  order("a.com", "");
  CHECK(book.last_attempt("a.com", 0)->error == "");
  const std::int64_t due_ms = now_ms + to_ms(1h);
  CHECK(book.last_attempt("a.com", due_ms) == nullptr);
  CHECK(wait_of("a.com", due_ms) == 1h);
  order("a.com", "refused", due_ms);
  CHECK(waits_about(1min, "a.com", due_ms));
}

TEST_CASE_FIXTURE(Orders, "No hour has more than 90 orders, whatever an operator asks for") {
  std::vector<std::int64_t> times;
  for (std::size_t i = 0; i < 300; ++i) {
    order("h" + std::to_string(rng.below(40)), "refused");
    times.push_back(now_ms);
    now_ms += static_cast<std::int64_t>(rng.below(10'000));
    book.end_waits(now_ms);
    if (i >= OrderBook::kOrdersPerHour) REQUIRE(times[i] - times[i - OrderBook::kOrdersPerHour] >= to_ms(1h));
  }
  CHECK(times.back() - times.front() < to_ms(4h));
}

TEST_CASE_FIXTURE(Orders, "An operator ends the waits of failed orders, not those of issued certificates") {
  order("issued.com", "");
  order("failed.com", "refused");
  book.end_waits(now_ms);
  CHECK(wait_of("failed.com") == 0s);
  CHECK(wait_of("issued.com") == 10min);
}

TEST_CASE_FIXTURE(Orders, "The file forgets hosts that have not been ordered for a week") {
  order("gone.com", "refused");
  now_ms += to_ms(7 * 24h) + 1;
  order("a.com", "");
  CHECK_FALSE(test::contains(book.to_json(), "gone.com"));
}

TEST_CASE("The file is read with fields of later releases, and up to where it is damaged") {
  const std::string text = R"({"later": [1], "recent_ms": [5], "hosts": {
      "a.com": {"at_ms": 5, "retry_at_ms": 70, "count": 2, "error": "no", "later": {}},
      "b.com": {"at_ms": 5, "retry_at_ms": 80, "count": 1, "error": ""}}})";
  const OrderBook::Attempt first{5, 70, 2, "no"};
  CHECK(*OrderBook::from_json(text).last_attempt("a.com", 0) == first);
  const OrderBook cut = OrderBook::from_json(text.substr(0, text.size() - 20));
  CHECK(cut.may_order_at_ms("a.com", 0) == 70);
  CHECK(cut.last_attempt("b.com", 0) == nullptr);
  for (const char* none : {"", "[]", "null", "\x01"}) CHECK(OrderBook::from_json(none) == OrderBook());
}

TEST_CASE_FIXTURE(Orders, "Whatever the file holds, a failed order is followed by a wait") {
  for (const char* host : {"a.com", "b.com", "a.com"}) order(host, "refused: \"x\"");
  const std::string text = book.to_json();
  for (int round = 0; round < 3000; ++round) {
    const std::string damaged = test::damaged(rng, text);
    CAPTURE(damaged);
    book = OrderBook::from_json(damaged);
    book.on_begin(now_ms, "a.com", 0, rng);
    book.on_end(now_ms, "a.com", "refused");
    book = OrderBook::from_json(book.to_json());
    REQUIRE((wait_of("a.com") >= 45s && wait_of("a.com") <= 15h));
  }
}

TEST_CASE("The cause of lego's failure is its last line that is no note, short and harmless") {
  CHECK(lego_error("2026/01/02 03:04:05 [INFO] [a.com] acme: Obtaining bundled SAN certificate\n"
                   "2026/01/02 03:04:06 Could not obtain certificates:\n"
                   "\terror: one or more domains had a problem:\n"
                   "[a.com] acme: error: 400 :: urn:ietf:params:acme:error:dns :: NXDOMAIN\n"
                   "2026/01/02 03:04:06 [INFO] Deactivating auth\n\n") ==
        "[a.com] acme: error: 400 :: urn:ietf:params:acme:error:dns :: NXDOMAIN");
  CHECK(lego_error("2026/01/02 03:04:05 Could not create client: \x1b[2J") == "Could not create client: ?[2J");
  CHECK(lego_error(std::string(100'000, 'x')).size() <= 400);
  CHECK(lego_error("") == "");
}

}  // namespace shoal::proxy::order_book_test
