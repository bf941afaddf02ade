#include "route/option_values.h"

#include <doctest/doctest.h>

#include <string>

#include "base/endpoint.h"
#include "base/rng.h"
#include "route/options.h"
#include "support/texts.h"

namespace shoal::route::option_values_test {
namespace {

/// Returns the normal form of the value, or the error message.
std::string normal_form(std::string_view name, std::string_view written) {
  Options options;
  const std::string wrong = options.set(*find_option(name), written);
  return wrong.empty() ? options.value_of(name) : wrong;
}

bool admits(const Values& ranges, const IpAddress& address) {
  return std::any_of(ranges.begin(), ranges.end(), [&](const std::string& text) {
    const std::optional<Cidr> range = Cidr::parse(text);
    return range && range->contains(address);
  });
}

}  // namespace

TEST_CASE("Values are accepted as people write them") {
  for (const char* size : {"10M", "10m", "10 MB", "10MiB", "10240k", "10485760"})
    CHECK(normal_form(kMaxBody, size) == "10M");
  CHECK(normal_form(kMaxBody, "0") == kOff);
  CHECK(normal_form(kTimeout, "300 seconds") == "5m");
  CHECK(normal_form(kAllow, "10.1.2.3/8, ::ffff:192.0.2.1 2001:DB8::1/32,") == "10.0.0.0/8,192.0.2.1,2001:db8::/32");
  CHECK(normal_form(kRedirectFrom, "https://WWW.example.com/") == "www.example.com");
  CHECK(normal_form(kRequestHeader, "X-A :  b, c: d ") == "X-A:b, c: d");
  CHECK(normal_form(kSticky, "Yes") == "true");
  CHECK(normal_form(kMatch, "prefix") == kOff);
  CHECK(normal_form(kRateLimit, "05/m") == "5/m");
  CHECK(normal_form(kCors, "HTTPS://App.test:443/, http://[::1]:3000 capacitor://localhost,http://a.test:443,*") ==
        "*,capacitor://localhost,http://[::1]:3000,http://a.test:443,https://app.test");
}

TEST_CASE("A rate or an origin that HAProxy could misread is refused") {
  for (const char* rate : {"5", "0/s", "-1/s", "1.5/s", "5/h", "5/m/1", "/m", "1000001/s", "4294967297/s"})
    CHECK(test::contains(normal_form(kRateLimit, rate), "as in 10/s or 5/m"));
  for (const char* origin : {"a.test", "null", "true", "https://", "https://a.test/x", "https://a|b", "https://a&b",
                             "https://u@a.test", "https://a.test:", "https://a.test:65536", "http://[", "://a.test"})
    CHECK(test::contains(normal_form(kCors, origin), "is not an origin"));
  CHECK(test::contains(normal_form(kCors, "https://*.a.test"), "list each origin"));
}

TEST_CASE("A wrong value is refused with a fix") {
  struct Row {
    std::string_view name;
    std::string_view written;
    std::string_view wanted;
  };
  const Row rows[] = {{kMaxBody, "1.5G", "whole number"},
                      {kMaxBody, "99999999T", "whole number"},
                      {kTimeout, "30", "30s or 5m"},
                      {kTimeout, "25d", "to 24d"},
                      {kAllow, "", "10.0.0.0/8"},
                      {kAllow, "none", "10.0.0.0/8"},
                      {kAllow, "off,10.0.0.1", "both off and on"},
                      {kAuth, "", "proxy.auth"},
                      {kAuth, "alice:secret", "proxy.auth"},
                      {kRedirectFrom, "a.com/x", "host alone"},
                      {kRequestHeader, "X-A=b", "NAME: VALUE"},
                      {kRequestHeader, "X A: b", "header name"},
                      {kRequestHeader, "Host:", "valid host"},
                      {kRequestHeader, "Shoal-Backend: admin", "only HAProxy"},
                      {kResponseHeader, "content-length: 0", "only HAProxy"},
                      {kResponseHeader, "X-A: b\r\nX-B: c", "control character"},
                      {kMatchHeader, "X-A:", "no value"}};
  for (const Row& row : rows)
    CHECK_MESSAGE(test::contains(normal_form(row.name, row.written), row.wanted), row.written);
}

TEST_CASE("Each option accepts its own normal form, whatever was written") {
  Rng rng(1);
  int accepted = 0;
  for (const char* sample :
       {"true", "10M", "1m30s", "10.0.0.0/8,fd00::/8", "X-A: b", "+X-A: b", "a.com", "301", "exact"}) {
    for (int round = 0; round < 200; ++round) {
      const std::string written = round == 0 ? sample : test::damaged(rng, sample);
      for (const OptionSpec& option : option_table()) {
        Options options;
        if (!options.set(option, written).empty()) continue;
        ++accepted;
        REQUIRE_MESSAGE(Options::from_text(options.text()).checked(option_table()) == options, options.text());
      }
    }
  }
  CHECK(accepted > 1000);
}

TEST_CASE("The common ranges of two lists admit exactly the addresses that both admit") {
  Rng rng(1);
  const auto any_ranges = [&rng] {
    Options options;
    for (std::uint64_t count = 1 + rng.below(3); count > 0; --count) {
      const std::string address = "10.0.0." + std::to_string(rng.below(256));
      REQUIRE(options.set(*find_option(kAllow), address + "/" + std::to_string(24 + rng.below(9))).empty());
    }
    return options.values_of(kAllow);
  };
  for (int round = 0; round < 100; ++round) {
    const Values one = any_ranges();
    const Values other = any_ranges();
    const Values common = common_ranges(one, other);
    REQUIRE_FALSE(common.empty());
    for (int last = 0; last < 256; ++last) {
      const IpAddress address = IpAddress::v4(10, 0, 0, static_cast<std::uint8_t>(last));
      REQUIRE(admits(common, address) == (admits(one, address) && admits(other, address)));
    }
  }
}

}  // namespace shoal::route::option_values_test
