#include "announce/rule_codec.h"

#include <doctest/doctest.h>

#include <array>
#include <string>
#include <vector>

#include "base/rng.h"

namespace rule_codec_test {

using namespace shoal;
using namespace shoal::announce;

namespace {

using Memory = std::array<std::uint8_t, kPayloadBytesMax>;

share::VersionedRule any_rule(Rng& rng) {
  const std::string backend = std::string(rng.one_in(3) ? 60 : 1, 'w') + std::to_string(rng.below(1000));
  const std::string value(rng.one_in(3) ? 127 : 1, 'v');
  const std::string text = rng.one_in(3) ? "" : "a=" + value + " 5% b=" + value + " 0%";
  share::VersionedRule rule{std::string_view(backend), share::kVersionMax - rng.below(100), std::string_view(text)};
  if (rng.one_in(3)) return rule;
  rule.memory = share::RuleMemory{.is_complete = true, .rolled_back = 255, .previous = 7};
  for (auto count = rng.below(12); count > 0; --count) rule.memory->add_seen(static_cast<share::VersionId>(rng.next()));
  return rule;
}

Announcement longest_announcement() {
  Announcement out;
  out.port = out.bound_port = out.backends = 65535;
  out.pool.assign_cut(std::string(64, 'p'));
  out.state = TaskState::kDeparting;
  out.weight = 256;
  out.generation = {~std::uint64_t{0}, ~std::uint64_t{0}};
  out.nonce = ~std::uint64_t{0};
  out.further = true;
  return out;
}

void check_same(const share::RulePage& a, const share::RulePage& b) {
  CHECK(a.digest == b.digest);
  CHECK(a.position == b.position);
  REQUIRE(a.rules.size() == b.rules.size());
  for (std::size_t i = 0; i < a.rules.size(); ++i) {
    CHECK(a.rules[i].backend == b.rules[i].backend);
    CHECK(a.rules[i].version == b.rules[i].version);
    CHECK(a.rules[i].text == b.rules[i].text);
    CHECK(a.rules[i].memory == b.rules[i].memory);
  }
}

}  // namespace

TEST_CASE("Any page comes back as it was, also behind the longest announcement, and fits beside the longest name") {
  // The payload may use serf's message size limit, minus the longest node name and the message's other fields.
  constexpr std::size_t kRoom = 1024 - 255 - 140;
  for (std::uint64_t seed = 1; seed <= 200; ++seed) {
    CAPTURE(seed);
    Rng rng(seed);
    share::RuleBook book;
    for (std::uint64_t i = rng.below(30); i > 0; --i) book.merge(any_rule(rng));
    share::RulePage page = share::page_of(book, rng.below(5));
    page.position = static_cast<std::uint32_t>(rng.below(256));
    Memory memory;
    Memory more;
    check_same(decode_rule_page(encode(page, memory)).value(), page);
    const Bytes both = with_rules(encode(longest_announcement(), memory), page, more);
    CHECK(both.size() <= kRoom);
    check_same(decode_announced_rules(both).value(), page);
    CHECK(decode_announcement(both).value().nonce == ~std::uint64_t{0});

    std::vector<std::uint8_t> damaged(both.begin(), both.end());
    damaged[rng.below(damaged.size())] = static_cast<std::uint8_t>(rng.next());
    if (const auto read = decode_announced_rules(damaged)) CHECK(read->rules.size() <= page.rules.size() + 1);
    CHECK_FALSE(decode_announced_rules(both.first(both.size() - 1)).has_value());
  }
}

TEST_CASE("An announcement without rules has none") {
  Memory memory;
  CHECK_FALSE(decode_announced_rules(encode(longest_announcement(), memory)).has_value());
}

TEST_CASE("A backend that is not plain text is not taken") {
  Memory memory;
  share::RulePage page;
  page.rules.push_back({std::string_view("we\x1b[b"), 1, {}});
  page.rules.push_back({std::string_view("web"), 1, {}});
  CHECK(decode_rule_page(encode(page, memory)).value().rules.size() == 1);
  SharesRequest request;
  request.backend = page.rules[0].backend;
  CHECK_FALSE(decode_shares_request(encode(request, memory)).has_value());
}

TEST_CASE("A request for a report, and a part of it, come back as they were") {
  Memory memory;
  Rng rng(1);
  const SharesRequest request{std::string_view("web"), any_rule(rng), true, 77, 690};
  const SharesRequest back = decode_shares_request(encode(request, memory)).value();
  CHECK(back.backend == "web");
  CHECK(back.rule.value().version == request.rule.value().version);
  CHECK((back.waits && back.report == 77 && back.offset == 690));
  CHECK_FALSE(decode_shares_request(encode(SharesRequest{}, memory)).value().rule.has_value());

  std::array<std::uint8_t, kServersBytesMax> larger;
  SharesPart part;
  part.size = 5000;
  part.text.assign_cut(std::string(5000, '\xff'));
  const Bytes bytes = encode(part, larger);
  CHECK(decode_shares_part(bytes).value().text == part.text);
  CHECK(decode_shares_part(bytes).value().size == 5000);
  const Bytes cut = bytes.first(10);
  CHECK_FALSE(decode_shares_part(cut).has_value());
  CHECK_FALSE(decode_shares_request(cut).has_value());
  CHECK_FALSE(decode_rule_page(cut).has_value());
}

}  // namespace rule_codec_test
