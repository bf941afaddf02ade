#include "certificates/acme/order_planner.h"

#include <doctest/doctest.h>

#include <memory>

#include "support/texts.h"

namespace shoal::certificates::order_planner_test {
namespace {

using Kind = OrderStep::Kind;
constexpr Duration kDay = 24h;
constexpr const char* kLetsEncrypt = "https://acme-v02.api.letsencrypt.org/directory";

OrderOutcome issued() { return {.is_issued = true, .has_ordered = true}; }
OrderOutcome failure(Cause cause) { return {.failure = {cause, "no"}, .has_ordered = !is_general(cause)}; }

/// Plays the part of AcmeOrders for one proxy.
struct Orders {
  Orders() {
    config.acme.server = "https://ca.test/dir";
    restart();
  }
  void restart(bool sees_files_late = false) {
    planner = std::make_unique<OrderPlanner>(config, ++now_ms, sees_files_late);
    prepare();
  }
  void prepare() {
    const OrderBook read = OrderBook::from_json(book.to_json());
    REQUIRE(read == book);
    planner->prepare(now_ms, book);
    planner->on_prepared();
  }
  void hang_up() {
    planner->end_waits();
    prepare();
  }
  [[nodiscard]] OrderStep next() const { return planner->next_step(now_ms, holdings, book); }
  /// Waits for the next step, and begins it.
  OrderStep begin() {
    now_ms = std::max(now_ms, next().at_ms);
    prepare();
    OrderStep step = next();
    REQUIRE(step.at_ms <= now_ms);
    planner->on_begin(now_ms, step, book, rng);
    return step;
  }
  OrderStep run(const OrderOutcome& outcome) {
    OrderStep step = begin();
    const Certificate certificate{{step.name}, now_ms - to_ms(backdated), now_ms + to_ms(life - backdated)};
    planner->on_end(now_ms, step, outcome, &certificate, book, rng);
    if (outcome.is_issued) holdings.stored[step.name] = {certificate};
    return step;
  }
  [[nodiscard]] Duration wait() const {
    return std::chrono::milliseconds(std::max<std::int64_t>(0, next().at_ms - now_ms));
  }
  [[nodiscard]] bool waits_about(Duration time) const { return wait() >= time * 3 / 4 && wait() <= time * 5 / 4; }
  [[nodiscard]] Duration until_order() const {
    return std::chrono::milliseconds(planner->order_at_ms(now_ms, holdings, book, "a.com") - now_ms);
  }

  config::Config config;
  Holdings holdings{.wanted = {"a.com"}, .stored = {}, .damaged = {}, .supplied = {}};
  OrderBook book;
  std::unique_ptr<OrderPlanner> planner;
  Rng rng{1};
  std::int64_t now_ms = 1'800'000'000'000;
  Duration life = 90 * kDay;
  Duration backdated{};
};

}  // namespace

TEST_CASE_FIXTURE(Orders,
                  "A host without a certificate is ordered at once, and one with a certificate when it is due") {
  CHECK(wait() == 0s);
  CHECK(run(issued()).kind == Kind::kOrder);
  CHECK(until_order() == 60 * kDay);
  now_ms += to_ms(60 * kDay);
  CHECK((next().kind == Kind::kReplace && next().reason == Reason::kDue));
}

TEST_CASE_FIXTURE(Orders, "A failed order waits 1, 4, 16 minutes and so on up to 12 hours, through restarts") {
  bool is_killed = false;
  SUBCASE("lego fails") {}
  SUBCASE("the proxy is killed") { is_killed = true; }
  const auto fail = [&] {
    is_killed ? begin() : run(failure(Cause::kNoConnection));
    restart();
  };
  for (const Duration time : {1min, 4min, 16min, 64min, 256min}) {
    fail();
    // Only the first interrupted order is repeated at once.
    CHECK(waits_about(is_killed && time == 1min ? Duration{} : time));
  }
  for (int i = 0; i < 1100; ++i) {
    fail();
    REQUIRE(waits_about(12h));
  }
  holdings.wanted.insert("b.com");
  CHECK(wait() == 0s);
}

TEST_CASE_FIXTURE(Orders, "An order that took long is not repeated at once") {
  const OrderStep step = begin();
  now_ms += to_ms(3min);
  planner->on_end(now_ms, step, failure(Cause::kOther), nullptr, book, rng);
  CHECK(wait() == 30s);
}

TEST_CASE_FIXTURE(Orders, "A renewal begins without the failures of the last certificate") {
  life = kDay;
  for (int i = 0; i < 5; ++i) run(failure(Cause::kNoConnection));
  run(issued());
  CHECK(wait() == 12h);
  run(failure(Cause::kNoConnection));
  CHECK(waits_about(1min));
}

TEST_CASE_FIXTURE(Orders, "Retries come closer together as the present certificate nears its end") {
  life = kDay;
  run(issued());
  const std::int64_t end_ms = now_ms + to_ms(kDay);
  while (next().at_ms < end_ms) run(failure(Cause::kNoConnection));
  CHECK(end_ms - now_ms < to_ms(40min));
}

TEST_CASE_FIXTURE(Orders, "A lost certificate is ordered at once, but no more often than Let's Encrypt allows") {
  config.acme.server = kLetsEncrypt;
  restart();
  for (int i = 0; i < 5; ++i) {
    CHECK(wait() == 0s);
    run(issued());
    holdings.stored.clear();
  }
  hang_up();
  CHECK(wait() == 34h);
  planner->request("a.com");
  CHECK(run(issued()).reason == Reason::kRequested);
  CHECK_FALSE(planner->is_requested("a.com"));
}

TEST_CASE_FIXTURE(Orders, "Certificates that are due at once are ordered less and less, but short ones are not") {
  life = 1min;
  for (int i = 0; i < 100; ++i) run(issued());
  CHECK(wait() == 30s);
  backdated = 45s;
  for (int i = 0; i < 25; ++i) run(issued());
  CHECK(wait() == 1h);
}

TEST_CASE_FIXTURE(Orders, "A proxy whose clock is ahead backs off, even if another proxy drops its records") {
  config.acme.server = kLetsEncrypt;
  restart();
  backdated = 100 * kDay;
  for (const Duration time : {1min, 4min, 16min, 64min}) {
    run(issued());
    book.forget_around(now_ms - to_ms(backdated));
    CHECK(wait() == time);
  }
  SUBCASE("SIGHUP ends the wait, but the limit holds") {
    hang_up();
    CHECK(wait() == 0s);
    run(issued());
    book.forget_around(now_ms - to_ms(backdated));
    hang_up();
    CHECK(wait() > 32h);
  }
  SUBCASE("the wait ends when the clock is corrected") {
    now_ms -= to_ms(backdated);
    CHECK(until_order() == 60 * kDay);
  }
}

TEST_CASE_FIXTURE(Orders, "On a network file system, a certificate that was just issued has time to appear") {
  restart(true);
  run(issued());
  holdings.stored.clear();
  CHECK(wait() == 90s);
}

TEST_CASE_FIXTURE(Orders, "No hour has more than 90 orders or five failures of a name, whatever SIGHUP asks for") {
  std::size_t hosts = 1;
  SUBCASE("one host") {}
  SUBCASE("many hosts") { hosts = 40; }
  std::vector<std::int64_t> times;
  const std::size_t most = hosts == 1 ? OrderPlanner::kFailedValidationsPerHour : OrderPlanner::kOrdersPerHour;
  for (std::size_t i = 1; i < hosts; ++i) holdings.wanted.insert("h" + std::to_string(i));
  for (std::size_t i = 0; i < 3 * most; ++i) {
    run(failure(Cause::kWrongAnswer));
    times.push_back(now_ms);
    now_ms += static_cast<std::int64_t>(rng.below(10'000));
    hang_up();
    if (i >= most) REQUIRE(times[i] - times[i - most] >= to_ms(1h));
  }
  CHECK(times.back() - times.front() < to_ms(hosts == 1 ? 3h : 8h));
}

TEST_CASE_FIXTURE(Orders, "Hosts that keep failing leave orders for new hosts, however often SIGHUP retries them") {
  int broken = 20;
  SUBCASE("twenty of them") {}
  SUBCASE("sixty of them") { broken = 60; }
  holdings.wanted.clear();
  for (int i = 0; i < broken; ++i) holdings.wanted.insert("broken" + std::to_string(i));
  for (int minute = 0; minute < 50; ++minute, now_ms += to_ms(1min)) {
    minute % 2 == 0 ? hang_up() : restart();
    while (wait() == 0s) run(failure(Cause::kNameUnknown));
  }
  for (int i = 0; i < 20; ++i) {
    holdings.wanted.insert("new" + std::to_string(i));
    REQUIRE(wait() == 0s);
    CHECK(run(issued()).name == "new" + std::to_string(i));
  }
}

TEST_CASE_FIXTURE(Orders, "Scarce retries go to the most urgent name, and those that succeed cost nothing") {
  run(issued());
  now_ms = holdings.stored["a.com"].certificate.not_after_ms - to_ms(kDay);
  for (int i = 0; i < 20; ++i) holdings.wanted.insert("broken" + std::to_string(i));
  for (int i = 0; i < 50; ++i) run(failure(Cause::kNameUnknown));
  holdings.wanted.insert("late.com");
  CHECK(run(failure(Cause::kNameUnknown)).name == "late.com");
  now_ms += to_ms(1h);
  hang_up();
  book.retries_repaid_at_ms = now_ms + to_ms(30min);
  CHECK(wait() == 2min);
  CHECK(run(issued()).name == "a.com");
  CHECK(run(issued()).name == "late.com");
  for (int i = 0; i < 20; ++i) {
    REQUIRE(wait() == 0s);
    run(issued());
  }
}

TEST_CASE_FIXTURE(Orders,
                  "Tries that never reach the authority spend nothing, and all hosts follow the first success") {
  for (int i = 1; i < 30; ++i) holdings.wanted.insert("h" + std::to_string(i));
  for (int i = 0; i < 200; ++i) {
    run(failure(Cause::kUnreachable));
    REQUIRE((wait() > 0s && wait() < 13min));
  }
  CHECK((book.recent_ms.empty() && planner->general_failure().cause == Cause::kUnreachable));
  SUBCASE("by themselves") {}
  SUBCASE("after SIGHUP") {
    hang_up();
    CHECK(wait() == 0s);
  }
  run(issued());
  for (int i = 1; i < 30; ++i) {
    REQUIRE(wait() == 0s);
    run(issued());
  }
  CHECK((holdings.stored.size() == 30 && planner->general_failure().text.empty()));
}

TEST_CASE_FIXTURE(Orders, "A name that alone makes the authority fail does not hold up the others") {
  holdings.wanted.insert("b.com");
  CHECK(run(failure(Cause::kServerError)).name == "a.com");
  CHECK(run(issued()).name == "b.com");
  holdings.wanted.insert({"c.com", "d.com", "e.com"});
  for (int i = 0; i < 20; ++i) run(failure(Cause::kServerError));
  now_ms += to_ms(55 * kDay);
  for (int i = 0; i < 20; ++i) run(failure(Cause::kServerError));
  now_ms += to_ms(6 * kDay);
  CHECK(next().name == "b.com");
}

TEST_CASE_FIXTURE(Orders, "The wait after a failure ends with SIGHUP or with new settings") {
  for (int i = 0; i < 4; ++i) run(failure(Cause::kNoConnection));
  SUBCASE("SIGHUP") { hang_up(); }
  SUBCASE("another challenge") {
    config.acme.dns = "exec";
    restart();
  }
  SUBCASE("another authority") {
    config.acme.server = kLetsEncrypt;
    restart();
  }
  CHECK(wait() == 0s);
}

TEST_CASE_FIXTURE(Orders, "After a rate limit the next try is when the authority says") {
  OrderOutcome limited = failure(Cause::kRateLimit);
  limited.retry_at_ms = now_ms + to_ms(3 * kDay);
  SUBCASE("in its message") {}
  SUBCASE("in Retry-After") {
    limited.retry_at_ms = 0;
    limited.retry_after = 3 * kDay;
  }
  run(limited);
  hang_up();
  CHECK(wait() == 3 * kDay);
  holdings.wanted.insert("b.com");
  CHECK(wait() == 0s);
}

TEST_CASE_FIXTURE(Orders, "An authority that is unavailable gets no request before the time that it names") {
  holdings.wanted.insert("b.com");
  OrderOutcome closed = failure(Cause::kServerError);
  closed.retry_after = 2h;
  run(closed);
  restart();
  hang_up();
  CHECK(waits_about(2h));
  closed.retry_after = 1000h;
  run(closed);
  CHECK(wait() == 12h);
  SUBCASE("unless an operator's order succeeds") {
    planner->request("a.com");
    run(issued());
  }
  SUBCASE("unless another authority takes its place") {
    config.acme.server = kLetsEncrypt;
    restart();
  }
  CHECK(wait() == 0s);
}

TEST_CASE_FIXTURE(Orders, "A new account is tried once an hour, until an order succeeds") {
  OrderOutcome refused = failure(Cause::kAccount);
  refused.has_new_account = true;
  CHECK(planner->may_replace_account(now_ms));
  run(refused);
  CHECK((!planner->may_replace_account(now_ms) && planner->may_replace_account(now_ms + to_ms(1h))));
  run(issued());
  CHECK(planner->may_replace_account(now_ms));
}

TEST_CASE_FIXTURE(Orders,
                  "A certificate of another authority is replaced, unless a proxy with newer settings chose it") {
  run(issued());
  const config::Config old_config = config;
  const OrderPlanner old_proxy(old_config, now_ms, false);
  config.acme.server = kLetsEncrypt;
  restart();
  const OrderStep step = run(issued());
  CHECK((step.kind == Kind::kOrder && step.reason == Reason::kOtherAuthority));
  CHECK(old_proxy.next_step(now_ms, holdings, book).at_ms > now_ms + to_ms(until_order()));
}

TEST_CASE_FIXTURE(Orders, "Without a record, a certificate's URL shows where it came from") {
  run(issued());
  const Certificate certificate = holdings.stored["a.com"].certificate;
  book.origins["a.com"] = planner->origin_from(certificate, "https://ca.test/cert/1");
  CHECK(until_order() == 60 * kDay);
  for (const char* url : {"https://staging.ca.test/cert/1", "https://ca.test:8443/cert/1", ""}) {
    book.origins["a.com"] = planner->origin_from(certificate, url);
    CHECK((wait() == 0s && next().reason == Reason::kOtherAuthority));
  }
}

TEST_CASE_FIXTURE(Orders, "A certificate that clients refuse is replaced only if they once accepted it") {
  run(issued());
  holdings.stored["a.com"].reception = Holdings::Reception::kRefused;
  CHECK(until_order() == 60 * kDay);
  book.origins["a.com"].was_accepted = true;
  CHECK(run(issued()).reason == Reason::kRefused);
  book.origins["a.com"].was_accepted = true;  // Another proxy trusts the CA.
  holdings.stored["a.com"].reception = Holdings::Reception::kRefused;
  CHECK(until_order() == 60 * kDay);
}

TEST_CASE_FIXTURE(Orders, "The authority is asked twice a day, and can bring a renewal forward or postpone it") {
  run(issued());
  CHECK((next().kind == Kind::kAsk && wait() == 12h));
  run({.advice = Advice::kWait});
  CHECK((wait() == 12h && book.recent_ms.empty()));
  CHECK(until_order() == 68 * kDay - 12h);
  run(failure(Cause::kUnreachable));
  CHECK((until_order() == 59 * kDay && planner->general_failure().text.empty()));
  OrderOutcome advised = failure(Cause::kNoConnection);
  advised.advice = Advice::kRenew;
  run(advised);
  CHECK(waits_about(1min));
  CHECK(run(issued()).reason == Reason::kAdvised);
  CHECK(until_order() == 60 * kDay);
}

TEST_CASE_FIXTURE(Orders, "A lego that cannot ask is looked at twice a day, and not for each host") {
  holdings.wanted.insert("b.com");
  run(issued());
  run(issued());
  run({.can_ask = false});
  CHECK(wait() == 12h);
}

TEST_CASE_FIXTURE(Orders, "A wildcard is ordered before the hosts that it covers, and in their place") {
  holdings.wanted = {"a.com", "x.a.com", "y.x.a.com", "*.a.com"};
  for (const char* name : {"*.a.com", "a.com", "y.x.a.com"}) CHECK(run(issued()).name == name);
  now_ms += to_ms(60 * kDay);
  for (const char* name : {"*.a.com", "a.com", "y.x.a.com"}) CHECK(run(issued()).name == name);
  CHECK(next().kind == Kind::kAsk);
}

TEST_CASE_FIXTURE(Orders, "Hosts stop waiting for a wildcard that keeps failing, and give way once it has come") {
  holdings.wanted = {"x.a.com", "*.a.com"};
  for (int i = 0; i < 3; ++i) CHECK(run(failure(Cause::kWrongRecord)).name == "*.a.com");
  holdings.wanted.insert("y.a.com");
  CHECK(run(issued()).name == "x.a.com");
  now_ms += 1000;
  CHECK(run(issued()).name == "*.a.com");
  const OrderStep last = planner->step_for(now_ms, holdings, book, "x.a.com");
  CHECK((last.kind == Kind::kRetire && last.at_ms == holdings.stored["x.a.com"].certificate.renew_at_ms()));
}

TEST_CASE_FIXTURE(Orders, "A wildcard of another authority covers nothing") {
  holdings.wanted = {"*.a.com"};
  run(issued());
  holdings.wanted = {"x.a.com"};
  CHECK_FALSE(planner->needs_order(now_ms, holdings, book, "x.a.com"));
  config.acme.server = kLetsEncrypt;
  restart();
  CHECK(planner->needs_order(now_ms, holdings, book, "x.a.com"));
}

TEST_CASE_FIXTURE(Orders, "The operator's own certificate postpones the order until it is due") {
  holdings.supplied["a.com"] = now_ms + to_ms(kDay);
  CHECK(wait() == kDay);
  holdings.damaged.insert("a.com");
  CHECK(begin().kind == Kind::kRetire);
}

TEST_CASE_FIXTURE(Orders, "The operator's wildcard covers a new host, but does not displace an ordered certificate") {
  holdings.wanted = {"x.a.com"};
  run(issued());
  holdings.supplied["*.a.com"] = now_ms + to_ms(3000 * kDay);
  holdings.wanted.insert("y.a.com");
  now_ms += to_ms(60 * kDay);
  CHECK((next().kind == Kind::kReplace && !planner->needs_order(now_ms, holdings, book, "y.a.com")));
}

TEST_CASE_FIXTURE(Orders, "Certificates that are issued but cannot be stored count as repeats") {
  config.acme.server = kLetsEncrypt;
  restart();
  OrderOutcome lost = failure(Cause::kStorage);
  lost.is_lost = true;
  for (int i = 0; i < 5; ++i) run(lost);
  CHECK(wait() > 33h);
}

TEST_CASE_FIXTURE(Orders, "Whatever the file holds, a failed order is followed by a wait") {
  for (int i = 0; i < 3; ++i) run(failure(Cause::kOther));
  const std::string text = book.to_json();
  for (int round = 0; round < 3000; ++round) {
    const std::string damaged = test::damaged(rng, text);
    CAPTURE(damaged);
    book = OrderBook::from_json(damaged);
    planner->prepare(now_ms, book);
    const OrderStep step{Kind::kOrder, "a.com"};
    planner->on_begin(now_ms, step, book, rng);
    planner->on_end(now_ms, step, failure(Cause::kOther), nullptr, book, rng);
    REQUIRE((wait() >= 45s && wait() <= 14 * kDay));
  }
}

}  // namespace shoal::certificates::order_planner_test
