#include "trust/ledger.h"

#include <doctest/doctest.h>

#include "base/rng.h"
#include "support/texts.h"
#include "unit/trust/fixtures.h"

namespace shoal::trust::ledger_test {
namespace {

using namespace fixtures;

// A proxy must keep its revocations when it is updated, so this text must never be changed.
const std::string first_file =
    "# shoal tokens 1\n"
    "token CauJZ0UjAQAAEAEaH2FwcC5leGFtcGxlLmNvbSBleGFtcGxlLmNvbS9hcGkiA3dlYiiApKfaBjCA5v6JBzoEc2hvcA 1800000060\n"
    "token CVR2mLrc_gAAEAIogKSn2gY 0\n"
    "proxy 10.0.0.2:7946\n"
    "proxy [fd00::2]:7946\n"
    "# end of shoal tokens\n";
constexpr TokenId kRevokedId = 0x0123456789ab;
constexpr TokenId kValidId = 0xfedcba987654;

/// Sends `to` all that has changed after `change`, as a proxy does, and returns the number of pages.
std::size_t copy_pages(const Ledger& from, Ledger& to, std::uint64_t change = 0) {
  for (std::size_t pages = 1; pages <= from.entries().size() + 1; ++pages) {
    const Ledger::Page page = from.page_after(change);
    const auto received = announce::decode_ledger_page(as_bytes(announce::encoded(page.message)));
    if (to.merge(received.value().lines, kToday) != 0) break;
    if (received->is_last) return pages;
    change = page.last_change;
  }
  FAIL_CHECK("a page is damaged, or the pages do not end");
  return 0;
}

}  // namespace

TEST_CASE("the ledger's file of the first release is read, however an editor has saved it") {
  std::vector<std::string> forms = test::saved_forms(first_file);
  forms.push_back(first_file);
  forms.push_back(first_file + first_file);
  for (const std::string& form : forms) {
    CAPTURE(form);
    Ledger ledger;
    CHECK(ledger.load(form, kToday).value() == 0);
    CHECK(ledger.is_revoked(kRevokedId));
    CHECK_FALSE(ledger.is_revoked(kValidId));
    CHECK(ledger.file_text() == first_file);
  }
}

TEST_CASE("a ledger's file in another form is an error, because its revocations would be lost") {
  for (const test::RefusedForm& form : test::refused_forms(first_file)) {
    CHECK(test::contains(test::message_of(Ledger().load(form.bytes, kToday)), form.cause));
  }
}

TEST_CASE("a damaged line of the ledger's file is counted, and costs no other line") {
  for (const std::string_view line :
       {"token", "token !!! 0", "token CVR2mLrc_gAAEAIogKSn2gY", "token CVR2mLrc_gAAEAIogKSn2gY -1",
        "token CVR2mLrc_gAAEAIogKSn2gY 5x", "token EAE 0", "proxy nowhere", "<<<<<<< HEAD"}) {
    CAPTURE(line);
    Ledger ledger;
    CHECK(ledger.load(std::string(first_file).insert(first_file.find("\ntoken"), "\n" + std::string(line)), kToday)
              .value() == 1);
    CHECK(ledger.file_text() == first_file);
  }
}

TEST_CASE("a ledger's file that is cut off anywhere does not pass for complete") {
  for (std::size_t size = 0; size + 1 < first_file.size(); ++size) {
    CAPTURE(size);
    CHECK(Ledger().load(first_file.substr(0, size), kToday).value() > 0);
  }
}

TEST_CASE("whatever a damaged file has left in the ledger can be saved and read again") {
  Rng rng(1);
  for (int i = 0; i < 300; ++i) {
    Ledger first;
    if (!first.load(test::damaged(rng, first_file), kToday).ok()) continue;
    Ledger second;
    CHECK(second.load(first.file_text(), kToday).value() == 0);
    CHECK(second.file_text() == first.file_text());
  }
}

TEST_CASE("a ledger's file in a later format is refused") {
  const Result<std::size_t> loaded = Ledger().load("# shoal tokens 2\n# end of shoal tokens\n", kToday);
  CHECK(test::contains(loaded.error().message, "update shoal"));
}

TEST_CASE("a revocation is final, and repeating an entry is no change") {
  const Grant grant = task_grant(1, "a.com");
  Ledger ledger;
  ledger.put(grant);
  ledger.put(grant);
  CHECK(ledger.changes() == 1);
  CHECK(ledger.revocations() == 0);
  for (const std::int64_t seconds : {kToday, std::int64_t{0}, kToday + 5}) ledger.put(grant, seconds);
  CHECK(ledger.is_revoked(1));
  CHECK(ledger.changes() == 2);
  CHECK(ledger.revocations() == 1);
}

TEST_CASE("ledgers agree on tokens and revocations in whatever order they merge") {
  for (std::uint64_t seed = 1; seed <= 20; ++seed) {
    CAPTURE(seed);
    Rng rng(seed);
    std::array<Ledger, 3> ledgers;
    std::map<TokenId, bool> is_revoked;
    const auto any = [&]() -> Ledger& { return ledgers[rng.below(std::uint64_t{ledgers.size()})]; };
    for (std::int64_t step = 0; step < 40; ++step) {
      const TokenId id = 1 + rng.below(std::uint64_t{20});
      const bool revokes = rng.one_in(4);
      any().put(task_grant(id, "a.com"), revokes ? kToday + step : 0);
      is_revoked[id] = is_revoked[id] || revokes;
      const Ledger from = any();
      if (rng.one_in(3)) copy_pages(from, any());
    }
    for (std::size_t i = 0; i < 4; ++i) copy_pages(ledgers[i % 3], ledgers[(i + 1) % 3]);
    const std::uint64_t changes = ledgers[2].changes();
    copy_pages(ledgers[1], ledgers[2]);
    CHECK(ledgers[2].changes() == changes);
    for (const Ledger& ledger : ledgers) {
      CHECK(ledger.entries().size() == is_revoked.size());
      for (const auto& [id, expected] : is_revoked) CHECK(ledger.is_revoked(id) == expected);
    }
  }
}

TEST_CASE("pages carry the largest grants, and a token that is revoked meanwhile comes again") {
  std::string routes(Grant::kBytesMax, 'r');
  while (task_grant(1, routes).encoded.empty()) routes.pop_back();
  Ledger from;
  for (TokenId id = 1; id <= 3; ++id) from.put(task_grant(id, routes));
  Ledger to;
  const Ledger::Page first = from.page_after(0);
  CHECK_FALSE(first.message.is_last);
  to.merge(first.message.lines, kToday);
  from.put(task_grant(1, routes), 4'000'000'000);
  CHECK(copy_pages(from, to, first.last_change) == 3);
  CHECK(to.file_text() == from.file_text());
  CHECK(from.page_after(from.changes()).message.lines.empty());
}

TEST_CASE("a ledger that is full of tokens still takes revocations, and is saved and copied whole") {
  Ledger full;
  TokenId last = 0;
  while (last <= Ledger::kTokensMax && full.put(task_grant(last + 1, "a.com"))) ++last;
  CHECK(last == Ledger::kTokensMax);
  CHECK(full.put(task_grant(1, "a.com"), kToday));
  while (last <= 2 * Ledger::kTokensMax && full.put(task_grant(last + 1, "a.com"), kToday)) ++last;
  CHECK(last == 2 * Ledger::kTokensMax);
  CHECK(full.put(task_grant(2, "a.com"), kToday));

  const std::string file = full.file_text();
  Ledger loaded;
  CHECK(loaded.load(file, kToday).value() == 0);
  Ledger copy;
  copy_pages(full, copy);
  for (const Ledger* const ledger : {&loaded, &copy}) {
    CHECK(ledger->entries().size() == last);
    CHECK(ledger->revocations() == full.revocations());
  }
}

TEST_CASE("a token is forgotten a month after its expiry, unless it is revoked") {
  Ledger old;
  old.put(expiring(task_grant(1, "a.com"), kToday - 29 * kDay));
  old.put(expiring(task_grant(2, "a.com"), kToday - 31 * kDay));
  old.put(expiring(task_grant(3, "a.com"), kToday - 1000 * kDay), kToday - 1001 * kDay);
  old.put(expiring(operator_grant(4), kToday - 31 * kDay), kToday - 40 * kDay);
  Ledger ledger;
  CHECK(ledger.load(old.file_text(), kToday).value() == 0);
  CHECK(ledger.entries().size() == 3);
  CHECK(ledger.find(1) != nullptr);
  CHECK(ledger.is_revoked(3));
  CHECK(ledger.is_revoked(4));  // The clock may be ahead, and the token good again once that is corrected.
}

TEST_CASE("the ids in trust.revoked are revoked only while the setting names them") {
  Ledger ledger;
  ledger.set_barred({7});
  CHECK(ledger.is_revoked(7));
  CHECK(ledger.revocations() > 0);
  CHECK(ledger.file_text() == Ledger().file_text());
  ledger.set_barred({});
  CHECK_FALSE(ledger.is_revoked(7));
}

TEST_CASE("the ledger remembers the newest proxies, each once, and does not send them to others") {
  Ledger ledger;
  for (std::uint8_t host = 1; host <= 160; ++host) ledger.remember_proxy(place(host));
  const std::uint64_t changes = ledger.file_changes();
  ledger.remember_proxy(place(160));
  CHECK(ledger.file_changes() == changes);
  CHECK(ledger.proxies().size() == 16);
  ledger.forget_proxy(place(160));
  CHECK(ledger.file_changes() > changes);
  CHECK(ledger.proxies().back() == place(159));
  CHECK(ledger.page_after(0).message.lines.empty());
}

}  // namespace shoal::trust::ledger_test
