#include "announce/lifelines.h"

#include <doctest/doctest.h>

#include <algorithm>
#include <optional>
#include <string>

namespace shoal::announce::lifelines_test {
namespace {

const Endpoint proxy_at{IpAddress::v4(10, 0, 0, 1), 7946};
const Endpoint other_at{IpAddress::v4(10, 0, 0, 2), 7946};

struct Fixture {
  Instant now{};
  Lifelines lines{Rng(3)};
  Lifelines::Outbox opened;

  /// Advances the clock to the next connection attempt and returns that attempt, or nullopt if none is scheduled.
  std::optional<Lifelines::Open> next() {
    if (lines.next_deadline() == kNever) return std::nullopt;
    now = std::max(now, lines.next_deadline());
    opened.clear();
    lines.on_deadline(now, opened);
    REQUIRE(opened.size() == 1);
    return opened[0];
  }
};

TEST_CASE("lifelines: one for each sidecar that offers it, however often, and after a moment") {
  Fixture f;
  f.lines.offer(f.now, "proxy", proxy_at);
  f.lines.offer(f.now, "proxy", proxy_at);
  CHECK(f.lines.next_deadline() > f.now);
  const auto open = f.next();
  REQUIRE(open.has_value());
  CHECK(same_place(open->to, proxy_at));
  CHECK(f.now.time_since_epoch() < 1s);
  f.lines.on_open(f.now, open->number);
  CHECK(f.lines.held() == 1);
  f.lines.offer(f.now, "proxy", proxy_at);
  CHECK(f.lines.next_deadline() == kNever);
}

TEST_CASE("lifelines: one that ends is opened again, each time later, and soon after one that had held") {
  Fixture f;
  f.lines.offer(f.now, "proxy", proxy_at);
  Duration last{};
  for (int i = 0; i < 12; ++i) {
    const auto open = f.next();
    REQUIRE(open.has_value());
    const Instant failed = f.now;
    f.lines.on_end(f.now, open->number);
    const Duration wait = f.lines.next_deadline() - failed;
    CHECK(wait >= Lifelines::kRetryMin / 2);
    CHECK(wait <= Lifelines::kRetryMost * 5 / 4);
    if (i > 0 && i < 8) CHECK(wait > last);
    last = wait;
  }
  CHECK(last > 3min);
  const auto open = f.next();
  f.lines.on_open(f.now, open->number);
  f.now += 2min;
  f.lines.on_end(f.now, open->number);
  CHECK(f.lines.held() == 0);
  CHECK(f.lines.next_deadline() - f.now < 2s);
}

TEST_CASE("lifelines: none to a sidecar that has gone; one that comes back is offered anew") {
  Fixture f;
  f.lines.offer(f.now, "proxy", proxy_at);
  f.lines.offer(f.now, "other", other_at);
  f.lines.withdraw("other");
  const auto open = f.next();
  REQUIRE(open.has_value());
  CHECK(same_place(open->to, proxy_at));
  f.lines.on_open(f.now, open->number);
  f.lines.withdraw("nobody");
  CHECK(f.lines.is_wanted(open->number));
  f.lines.withdraw("proxy");
  CHECK_FALSE(f.lines.is_wanted(open->number));
  f.lines.on_end(f.now, open->number);  // The sidecar was withdrawn, so no reconnect is scheduled.
  CHECK(f.lines.next_deadline() == kNever);
  f.lines.offer(f.now, "proxy", other_at);
  CHECK(same_place(f.next()->to, other_at));
}

TEST_CASE("lifelines: a sidecar that restarts under another name has one line, which outlives the old name") {
  Fixture f;
  f.lines.offer(f.now, "old", proxy_at);
  f.lines.on_end(f.now, f.next()->number);
  const auto open = f.next();
  REQUIRE(open.has_value());
  f.lines.on_open(f.now, open->number);
  f.lines.offer(f.now, "new", proxy_at);
  CHECK(f.lines.next_deadline() == kNever);
  f.lines.withdraw("old");
  CHECK(f.lines.is_wanted(open->number));
  f.lines.withdraw("new");
  CHECK_FALSE(f.lines.is_wanted(open->number));
}

TEST_CASE("lifelines: more sidecars than there is room for do no harm") {
  Fixture f;
  for (std::uint16_t i = 0; i <= Lifelines::kMost; ++i)
    f.lines.offer(f.now, "proxy-" + std::to_string(i), {proxy_at.addr, i});
  f.now += 1s;
  f.lines.on_deadline(f.now, f.opened);
  CHECK(f.opened.size() == Lifelines::kMost);
}

}  // namespace
}  // namespace shoal::announce::lifelines_test
