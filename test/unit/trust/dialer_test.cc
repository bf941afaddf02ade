#include "trust/dialer.h"

#include <doctest/doctest.h>

#include "unit/trust/fixtures.h"

namespace shoal::trust::dialer_test {
namespace {

using fixtures::place;

constexpr Instant kStart{};
constexpr Dialer::Hint kFromGossip{.is_proxy = true};
constexpr Dialer::Hint kFromSettings{.is_reliable = true};
constexpr Dialer::Hint kNews{.is_news = true};

/// Returns the attempts that are due until `end`, none of which is answered.
std::vector<Dialer::Attempt> attempts_until(Dialer& dialer, Instant end) {
  std::vector<Dialer::Attempt> out;
  while (dialer.next_deadline() <= end && out.size() < 1000) {
    if (const auto attempt = dialer.poll(dialer.next_deadline())) out.push_back(*attempt);
  }
  return out;
}

}  // namespace

TEST_CASE("the first three attempts take 2 s, and later waits grow to 30 s") {
  CHECK(wait_for_answer(0) + wait_for_answer(1) + wait_for_answer(2) == 2s);
  for (std::uint32_t misses = 3; misses < 100; ++misses) CHECK(wait_for_answer(misses) <= wait_for_answer(misses + 1));
  CHECK(wait_for_answer(~0U) == 30s);
}

TEST_CASE("a false hint costs two datagrams and one stream") {
  Dialer dialer;
  dialer.hint(kStart, place(1), kNews);
  CHECK(dialer.is_busy());
  std::string routes;
  for (const Dialer::Attempt& attempt : attempts_until(dialer, kStart + 1h)) routes += attempt.by_stream ? "T" : "U";
  CHECK(routes == "UUT");
  CHECK(dialer.next_deadline() == kNever);
}

TEST_CASE("a silent proxy is reported once, after gossip has had time to find it dead") {
  Dialer dialer;
  dialer.hint(kStart, place(1), kFromGossip);
  for (const Dialer::Attempt& attempt : attempts_until(dialer, kStart + 8s)) CHECK_FALSE(attempt.has_new_trouble);
  CHECK_FALSE(dialer.is_busy());
  int troubles = 0;
  for (const Dialer::Attempt& attempt : attempts_until(dialer, kStart + 1h))
    troubles += attempt.has_new_trouble ? 1 : 0;
  CHECK(troubles == 1);
  CHECK(dialer.targets().empty());
}

TEST_CASE("a trouble is new only if it differs from the last one at that address") {
  Dialer dialer;
  CHECK_FALSE(dialer.on_trouble(place(1), "a"));
  dialer.hint(kStart, place(1), kFromGossip);
  CHECK(dialer.on_trouble(place(1), "a"));
  CHECK_FALSE(dialer.on_trouble(place(1), "a"));
  CHECK(dialer.on_trouble(place(1), "b"));
  CHECK_FALSE(dialer.is_busy());
}

TEST_CASE("news ends a long wait, but a stream of news does not make a flood of hellos") {
  Dialer dialer;
  dialer.hint(kStart, place(1), kFromGossip);
  Instant now = kStart + 20s;
  attempts_until(dialer, now);
  dialer.hint(now, place(1), kFromGossip);
  CHECK(dialer.next_deadline() > now + 5s);
  dialer.hint(now, place(1), kNews);
  CHECK(dialer.next_deadline() == now);
  int attempts = 0;
  for (; now < kStart + 30s; now += 10ms) {
    dialer.hint(now, place(1), kNews);
    attempts += dialer.poll(now) ? 1 : 0;
  }
  CHECK(attempts <= 40);
}

TEST_CASE("forged hints can neither withdraw nor crowd out a reliable one") {
  Dialer dialer;
  dialer.hint(kStart, place(1), kFromSettings);
  for (std::uint16_t port = 1; port <= 1000; ++port) dialer.hint(kStart, {place(9).addr, port}, kFromGossip);
  CHECK(dialer.targets().size() < 100);
  dialer.hint(kStart, place(2), kFromSettings);
  for (const Endpoint& address : {place(1), place(2)}) {
    dialer.withdraw(address);
    CHECK(dialer.find(address) != nullptr);
  }
  const Endpoint forged = dialer.targets()[1].address;
  dialer.withdraw(forged);
  CHECK(dialer.find(forged) == nullptr);
}

TEST_CASE("the dialer goes on for as long as a proxy defers it, and stops at the welcome") {
  Dialer dialer;
  dialer.hint(kStart, place(1), kNews);
  for (int i = 0; i < 100; ++i) {
    const Instant now = dialer.next_deadline();
    CHECK(now < kStart + 20s);
    CHECK(dialer.poll(now).has_value());
    dialer.on_deferred(now, place(1));
  }
  dialer.on_welcome(place(1));
  CHECK(dialer.next_deadline() == kNever);
}

}  // namespace shoal::trust::dialer_test
