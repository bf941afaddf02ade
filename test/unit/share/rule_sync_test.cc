#include "share/rule_sync.h"

#include <doctest/doctest.h>

#include <string>

namespace rule_sync_test {

using namespace shoal;
using namespace shoal::share;

namespace {

constexpr Instant kStart{};

struct Node final : RuleSync::Host {
  explicit Node(bool is_sidecar) : sync(book, *this, is_sidecar, Rng(1)) {}

  void merge(const VersionedRule& rule, std::string_view /*from*/) override { book.merge(rule); }
  [[nodiscard]] std::size_t members() const override { return 10; }
  [[nodiscard]] std::string pick_task(Rng& /*rng*/) const override { return task; }
  [[nodiscard]] DigestText tag() const { return digest_text(book.digest()); }
  /// Advances the clock until this node has a request to send, and returns the request, or nullopt if none is
  /// scheduled.
  std::optional<RuleSync::Request> next() {
    for (;;) {
      if (auto request = sync.poll(now)) return request;
      if (sync.next_deadline() == kNever) return std::nullopt;
      now = sync.next_deadline();
    }
  }
  /// Runs one complete exchange of rules with `other`. Returns the number of requests sent.
  int exchange_with(Node& other) {
    int requests = 0;
    for (auto request = next(); request; request = sync.poll(now), ++requests) {
      const RulePage answer = other.sync.answer("asker", request->page);
      sync.on_answer(now, request->node, &answer);
    }
    return requests;
  }

  RuleBook book;
  RuleSync sync;
  std::string task;
  Instant now = kStart;
};

VersionedRule rule_of(std::string_view backend, std::uint64_t version, std::string_view text = "version=v2 5%") {
  return {backend, version, text};
}

}  // namespace

TEST_CASE("A digest's tag fits into 14 bytes, and an empty book has none") {
  CHECK(digest_text(0).empty());
  CHECK(digest_text(1) == "BAAAAA");
  CHECK(digest_text(~std::uint64_t{0}) == "______");
  CHECK(kDigestTag.size() + DigestText::capacity() + 2 == 14);
}

TEST_CASE("A version is the clock's, but above all that were seen") {
  RuleBook book;
  CHECK(next_version(book, "web", 1000, 0) == 1000);
  CHECK(next_version(book, "web", 1000, 2000) == 2001);
  CHECK(next_version(book, "web", -5, 0) == 1);
  CHECK(next_version(book, "web", 1000, ~std::uint64_t{0}) == kVersionMax + 1);
  book.merge(rule_of("web", 3000));
  CHECK(next_version(book, "web", 1000, 2000) == 3001);
  CHECK(next_version(book, "api", 1000, 0) == 1000);
}

TEST_CASE("Pages have the newest rules first, and an announcement has its backend's") {
  RuleBook book;
  for (std::uint64_t i = 1; i <= 40; ++i) book.merge(rule_of("web-" + std::to_string(i), i));
  CHECK(page_of(book, 0).rules[0].version == 40);
  CHECK(page_of(book, 0).rules.size() == 12);
  CHECK(page_of(book, 39).rules[0].version == 1);
  CHECK(page_of(book, 4000).rules.empty());
  CHECK(page_for(book, "web-3").rules[0].version == 3);
  CHECK(page_for(book, "").rules[0].version == 40);
  CHECK(page_for(book, "api").rules.empty());
  CHECK(page_for(book, "api").digest == book.digest());
}

TEST_CASE("One exchange makes two full books of the longest rules equal, and the next command takes one request") {
  const std::string text = "a=" + std::string(127, 'x') + " 5% b=" + std::string(127, 'y') + " 5%";
  Node task(false);
  Node sidecar(true);
  for (std::uint64_t i = 0; i < RuleBook::kCapacity; ++i) {
    REQUIRE(task.book.merge(rule_of("web-" + std::to_string(i), 1 + i * 7 % 101, text)));
    REQUIRE(sidecar.book.merge(rule_of("web-" + std::to_string(i + 20), 1 + i * 5 % 103, text)));
  }
  task.sync.on_sidecar(task.now, "proxy", sidecar.tag());
  CHECK(task.exchange_with(sidecar) > 100);
  CHECK(task.book.digest() == sidecar.book.digest());
  sidecar.book.merge(rule_of("web-30", 1000));
  task.sync.on_sidecar(task.now, "proxy", sidecar.tag());
  CHECK(task.exchange_with(sidecar) == 1);
  CHECK(task.book.digest() == sidecar.book.digest());
  CHECK_FALSE(task.next().has_value());
}

TEST_CASE("A silent sidecar is asked less and less often, and no more once it has gone") {
  Node task(false);
  task.sync.on_sidecar(task.now, "proxy", "AAAAAB");
  Duration pause{};
  for (int i = 0; i < 10; ++i) {
    const Instant before = task.now;
    REQUIRE(task.next().has_value());
    pause = task.now - before;
    // Seeing the same digest (a hash of the sidecar's rules) again must not reset the backoff.
    task.sync.on_sidecar(task.now, "proxy", "AAAAAB");
    task.sync.on_answer(task.now, "proxy", nullptr);
  }
  CHECK(pause > RuleSync::kRetryMost / 2);
  CHECK(pause < RuleSync::kRetryMost * 2);
  task.sync.on_other(task.now, "proxy");
  task.sync.on_answer(task.now, "proxy", nullptr);
  CHECK_FALSE(task.next().has_value());
}

TEST_CASE("An exchange ends although the other side never agrees") {
  Node task(false);
  task.sync.on_sidecar(task.now, "proxy", "AAAAAB");
  RulePage answer;
  answer.digest = 7;
  std::uint32_t step = 0;
  SUBCASE("it has no more pages") {}
  SUBCASE("it has pages without end") { step = 1; }
  std::size_t requests = 0;
  for (auto request = task.next(); request && requests < 10'000; request = task.sync.poll(task.now), ++requests) {
    answer.position += step;
    task.sync.on_answer(task.now, "proxy", &answer);
  }
  CHECK(requests == (step == 0 ? 1 : 2 * RuleBook::kCapacity + 1));
}

TEST_CASE("Only a few exchanges are under way at once") {
  Node sidecar(true);
  for (int i = 0; i < 20; ++i) sidecar.sync.on_sidecar(sidecar.now, "proxy-" + std::to_string(i), "AAAAAB");
  std::size_t open = 0;
  while (sidecar.next()) ++open;
  CHECK(open == RuleSync::kExchangesMax);
}

TEST_CASE("Without a sidecar a task asks three tasks, and gives up on silent ones") {
  Node task(false);
  Node other(false);
  task.task = "other";
  task.sync.on_other(task.now, "other");
  int requests = 0;
  SUBCASE("they answer") {
    while (task.exchange_with(other) > 0) ++requests;
    CHECK(requests == 3);
  }
  SUBCASE("they do not") {
    for (; task.next(); ++requests) task.sync.on_answer(task.now, "other", nullptr);
    CHECK(requests == 6);
  }
  task.book.merge(rule_of("web", 1));
  task.exchange_with(other);
  CHECK(other.book.find("web") != nullptr);
}

TEST_CASE("A new sidecar waits for rules that others have, but not for long") {
  Node fresh(true);
  Node other(true);
  fresh.sync.on_sidecar(kStart, "empty", "");
  CHECK_FALSE(fresh.sync.awaits_rules());
  other.book.merge(rule_of("web", 1));
  fresh.sync.on_sidecar(kStart, "other", other.tag());
  CHECK(fresh.sync.awaits_rules());
  SUBCASE("until it has them") { fresh.exchange_with(other); }
  SUBCASE("until the time is up") {
    while (fresh.next()) continue;
    CHECK(fresh.now == kStart + RuleSync::kAwaitMost);
  }
  CHECK_FALSE(fresh.sync.awaits_rules());
  fresh.sync.on_sidecar(fresh.now, "other", "AAAAAB");
  CHECK_FALSE(fresh.sync.awaits_rules());
}

TEST_CASE("A new sidecar fetches the rules that an announcement has no room for") {
  Node fresh(true);
  Node task(false);
  for (std::uint64_t i = 1; i <= 40; ++i) task.book.merge(rule_of("web-" + std::to_string(i), i));
  fresh.sync.on_announced(kStart, "task", page_for(task.book, ""));
  // Gossip may report the task as a member only after the task's announcement has arrived.
  fresh.sync.on_other(kStart, "task");
  CHECK(fresh.book.find("web-40") != nullptr);
  CHECK(fresh.sync.awaits_rules());
  fresh.exchange_with(task);
  CHECK(fresh.book.digest() == task.book.digest());
  CHECK_FALSE(fresh.sync.awaits_rules());
  // The task's rules may be stale, so `fresh` also waits for the rules of any sidecar whose digest (a hash of its
  // rules) differs.
  fresh.sync.on_sidecar(kStart, "other", "AAAAAB");
  CHECK(fresh.sync.awaits_rules());
}

}  // namespace rule_sync_test
