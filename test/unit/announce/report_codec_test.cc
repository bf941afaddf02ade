#include "announce/report_codec.h"

#include <doctest/doctest.h>

#include <array>
#include <string>
#include <vector>

#include "announce/renew_codec.h"
#include "announce/rule_codec.h"
#include "base/rng.h"

namespace shoal::announce::report_codec_test {
namespace {

using Memory = std::array<std::uint8_t, kServersBytesMax>;

std::string random_text(Rng& rng, std::size_t size) {
  std::string out(size, '\0');
  for (char& c : out) c = static_cast<char>(rng.next());
  return out;
}

}  // namespace

TEST_CASE("Requests and answers for a report and for shares are told apart, although they share a query") {
  Memory memory{};
  const Bytes request = encode(ReportRequest{"findings", 7, 0}, memory);
  const SharesRequest understood = decode_shares_request(request).value_or(SharesRequest{});
  CHECK(understood.report == 7);
  CHECK_FALSE(understood.rule.has_value());
  SharesPart shares;
  shares.text.assign_cut(std::string(SharesPart::kBytesMost, 'x'));
  CHECK_FALSE(decode_report_part(encode(shares, memory)).value_or(ReportPart{}).is_report);
  CHECK_FALSE(parse_report_part("").value_or(ReportPart{}).is_report);
  CHECK_FALSE(decode_report_request(encode(SharesRequest{}, memory)).has_value());
}

TEST_CASE("The longest request for a report survives gossip and etcd") {
  Memory memory{};
  const ReportRequest sent{"remove:a.test/:" + std::string(285, 'x'), UINT64_MAX, UINT32_MAX};
  for (const auto& read : {decode_report_request(encode(sent, memory)), parse_report_request(to_text(sent))}) {
    CHECK(to_text(read.value_or(ReportRequest{})) == to_text(sent));
  }
  for (const char* text :
       {"servers", "report:", "report:1:2", "report:1:2:", "report:-1:2:x", "report:1:4294967296:x"}) {
    CHECK_FALSE(parse_report_request(text).has_value());
  }
}

TEST_CASE("A report of any bytes is assembled from parts that arrive in any order") {
  for (std::uint64_t seed = 0; seed < 200; ++seed) {
    CAPTURE(seed);
    Rng rng(seed);
    const std::size_t step = 1 + rng.next() % ReportPart::kGossipBytesMax;
    const std::string whole = random_text(rng, 1 + rng.next() % (20 * step));
    ReportAssembly assembly;
    std::vector<std::uint32_t> open;
    while (!assembly.is_complete()) {
      while (const auto offset = assembly.take_offset()) open.push_back(*offset);
      REQUIRE_FALSE(open.empty());
      std::swap(open.back(), open[rng.next() % open.size()]);
      const ReportPart sent{static_cast<std::uint32_t>(whole.size()), whole.substr(open.back(), step)};
      Memory memory{};
      const auto read = seed % 2 == 0 ? decode_report_part(encode(sent, memory)) : parse_report_part(to_text(sent));
      REQUIRE(assembly.add(open.back(), read.value_or(ReportPart{})));
      CHECK_FALSE(assembly.add(open.back(), sent));
      open.pop_back();
    }
    CHECK(assembly.text() == whole);
  }
}

TEST_CASE("A part that does not fit its report is refused") {
  ReportAssembly assembly;
  REQUIRE(assembly.take_offset() == 0);
  CHECK_FALSE(assembly.add(0, {0, ""}));
  CHECK_FALSE(assembly.add(0, {1, "ab"}));
  CHECK_FALSE(assembly.add(0, {ReportAssembly::kBytesMax + 1, "ab"}));
  REQUIRE(assembly.add(0, {3, "ab"}));
  REQUIRE(assembly.take_offset() == 2);
  CHECK_FALSE(assembly.add(2, {4, "c"}));
  CHECK_FALSE(assembly.add(2, {3, "cd"}));
  CHECK_FALSE(assembly.is_complete());
}

TEST_CASE("a request for a renewal survives the wire, and is never taken for another wish") {
  Rng rng(1);
  Memory memory{};
  for (std::uint32_t round = 0; round < 200; ++round) {
    const RenewQuery sent{round % 3, rng.next(), static_cast<std::uint32_t>(rng.next())};
    CHECK(decode_renew_query(encode(sent, memory)) == sent);
    CHECK_FALSE(decode_steering(encode(sent, memory)).has_value());
  }
  CHECK_FALSE(decode_renew_query(encode(Steering{}, memory)).has_value());
}

}  // namespace shoal::announce::report_codec_test
