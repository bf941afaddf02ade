#include "certificates/acme/wildcard_advice.h"

#include <algorithm>
#include <map>
#include <set>

#include "base/endpoint.h"
#include "base/time.h"
#include "route/route.h"

namespace shoal::certificates {
namespace {

// The advice comes when this many names are counted, which leaves room for 20 more while the operator sets up DNS.
constexpr std::size_t kAdviceFromNames = 30;

/// Returns "example.com" for "a.b.example.com", and "example.co.uk" for "a.example.co.uk". The exact answer needs the
/// Public Suffix List, but a guess is enough for advice.
std::string_view registered_domain_of(std::string_view name) {
  const auto last_labels = [name](int count) {
    std::size_t dot = name.size();
    for (; count > 0 && dot != std::string_view::npos && dot > 0; --count) dot = name.rfind('.', dot - 1);
    return name.substr(dot + 1);
  };
  const bool has_long_suffix = last_labels(1).size() == 2 && last_labels(2).size() <= std::string_view("com.au").size();
  return last_labels(has_long_suffix ? 3 : 2);
}

}  // namespace

std::vector<CrowdedDomain> crowded_domains(std::int64_t now_ms, const OrderBook& book,
                                           std::span<const std::string> waiting) {
  std::set<std::string_view> names(waiting.begin(), waiting.end());
  for (const auto& [name, attempt] : book.attempts) {
    if (attempt.first_ms > now_ms - to_ms(7 * 24h)) names.insert(name);
  }
  std::map<std::string, CrowdedDomain> domains;
  std::map<std::string, std::size_t> covered;
  for (const std::string_view name : names) {
    if (IpAddress::parse(name)) continue;
    CrowdedDomain& domain = domains[std::string(registered_domain_of(name))];
    ++domain.names;
    if (name.starts_with('*') || name == registered_domain_of(name)) continue;
    const std::string wildcard = route::wildcard_of(name);
    // Once the wildcard has been ordered, further hosts below it no longer count against the limit.
    if (book.origins.contains(wildcard)) continue;
    if (const std::size_t count = ++covered[wildcard]; count > std::max<std::size_t>(covered[domain.wildcard], 1)) {
      domain.wildcard = wildcard;
    }
  }
  std::vector<CrowdedDomain> out;
  for (const auto& [name, domain] : domains) {
    if (domain.names >= kAdviceFromNames && !domain.wildcard.empty())
      out.push_back({name, domain.names, domain.wildcard});
  }
  return out;
}

}  // namespace shoal::certificates
