#include "certificates/acme/wildcard_advice.h"

#include <doctest/doctest.h>

#include "base/time.h"

namespace shoal::certificates::wildcard_advice_test {
namespace {

constexpr std::int64_t kNowMs = 1'800'000'000'000;

std::vector<std::string> hosts_below(const std::string& domain, int count) {
  std::vector<std::string> out;
  out.reserve(count);
  for (int i = 0; i < count; ++i) out.push_back("h" + std::to_string(i) + "." + domain);
  return out;
}

}  // namespace

TEST_CASE("The week's new names and the waiting ones together bring the advice of a wildcard") {
  OrderBook book;
  for (const std::string& host : hosts_below("pr.example.com", 20)) book.attempts[host].first_ms = kNowMs;
  CHECK(crowded_domains(kNowMs, book, hosts_below("example.com", 9)).empty());
  const std::vector<CrowdedDomain> crowded = crowded_domains(kNowMs, book, hosts_below("example.com", 10));
  REQUIRE(crowded.size() == 1);
  CHECK((crowded[0].domain == "example.com" && crowded[0].names == 30 && crowded[0].wildcard == "*.pr.example.com"));
  CHECK(crowded_domains(kNowMs + to_ms(7 * 24h), book, hosts_below("example.com", 10)).empty());
}

TEST_CASE("No wildcard is advised where it would not help") {
  OrderBook book;
  CHECK(crowded_domains(kNowMs, book, hosts_below("com", 60)).empty());
  CHECK(crowded_domains(kNowMs, book, hosts_below("co.uk", 60)).empty());
  CHECK(crowded_domains(kNowMs, book, hosts_below("example.co.uk", 60)).at(0).domain == "example.co.uk");
  book.origins["*.example.com"] = {};
  CHECK(crowded_domains(kNowMs, book, hosts_below("example.com", 60)).empty());
}

}  // namespace shoal::certificates::wildcard_advice_test
