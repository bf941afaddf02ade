#include "certificates/acme/order_book.h"

#include <doctest/doctest.h>

#include "base/time.h"

namespace shoal::certificates::order_book_test {
namespace {

constexpr std::int64_t kNowMs = 1'800'000'000'000;

OrderBook full_book() {
  return {.server = "https://ca.test/dir",
          .settings = 7,
          .recent_ms = {kNowMs - 1, kNowMs},
          .attempts = {{"a.com", {kNowMs, kNowMs + 1, 2, {Cause::kCaa, "no \"x\""}, {kNowMs}, kNowMs + 2, kNowMs - 3}}},
          .origins = {{"*.a.com", {kNowMs + 5, "https://ca.test/dir", kNowMs - 6, kNowMs - 7, Advice::kWait, true}}}};
}

}  // namespace

TEST_CASE("The book is read as it was written") { CHECK(OrderBook::from_json(full_book().to_json()) == full_book()); }

TEST_CASE("The file is read without the newer fields, with fields of later releases, and up to where it is damaged") {
  const std::string text = R"({"later": [1], "recent_ms": [5], "hosts": {
      "a.com": {"at_ms": 5, "retry_at_ms": 70, "count": 2, "error": "no", "later": {}},
      "b.com": {"at_ms": 5, "retry_at_ms": 80, "count": 1, "error": ""}}})";
  const OrderBook::Attempt first{5, 70, 2, {Cause::kOther, "no"}};
  CHECK(OrderBook::from_json(text).attempt_of("a.com") == first);
  const OrderBook cut = OrderBook::from_json(text.substr(0, text.size() - 20));
  CHECK(cut.attempt_of("a.com") == first);
  CHECK(cut.attempt_of("b.com") == OrderBook::Attempt());
  for (const char* none : {"", "[]", "null", "\x01"}) CHECK(OrderBook::from_json(none) == OrderBook());
}

TEST_CASE("An origin describes only the certificate that it was recorded for") {
  const OrderBook book = full_book();
  CHECK(book.origin_of("*.a.com", kNowMs + 5) != nullptr);
  CHECK(book.origin_of("*.a.com", kNowMs + 6) == nullptr);
}

TEST_CASE("The book forgets the last hour's counts, and after a week all the rest") {
  OrderBook book = full_book();
  book.forget_around(kNowMs);
  CHECK(book == full_book());
  book.forget_around(kNowMs + to_ms(1h));
  CHECK((book.recent_ms.empty() && book.attempt_of("a.com").failed_ms.empty() && book.attempt_of("a.com").count == 2));
  book.forget_around(kNowMs + to_ms(8 * 24h));
  CHECK((book.attempts.empty() && book.origins.empty()));
}

TEST_CASE("If the clock is set back, the book forgets the waits that it has recorded for the future") {
  OrderBook book = full_book();
  book.forget_around(kNowMs - to_ms(24h));
  CHECK((book.recent_ms.empty() && book.attempts.empty() && book.origins.at("*.a.com").asked_ms == 0));
}

}  // namespace shoal::certificates::order_book_test
