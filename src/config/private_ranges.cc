#include "config/private_ranges.h"

#include <algorithm>
#include <array>
#include <string_view>

namespace shoal::config {

std::span<const Cidr> private_ranges() {
  constexpr std::array<std::string_view, 9> kTexts = {"10.0.0.0/8",    "172.16.0.0/12",  "192.168.0.0/16",
                                                      "100.64.0.0/10", "169.254.0.0/16", "127.0.0.0/8",
                                                      "fc00::/7",      "fe80::/10",      "::1/128"};
  static const auto ranges = [&kTexts] {
    std::array<Cidr, kTexts.size()> out;
    for (std::size_t i = 0; i < out.size(); ++i) out[i] = Cidr::parse(kTexts[i]).value_or(Cidr{});
    return out;
  }();
  return ranges;
}

bool is_public(const IpAddress& address) { return !address.is_unspecified() && !is_in(private_ranges(), address); }

bool is_in(std::span<const Cidr> ranges, const IpAddress& address) {
  return std::any_of(ranges.begin(), ranges.end(), [&address](const Cidr& range) { return range.contains(address); });
}

}  // namespace shoal::config
