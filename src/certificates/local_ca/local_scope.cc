#include "certificates/local_ca/local_scope.h"

#include <algorithm>
#include <set>

#include "base/endpoint.h"
#include "base/words.h"

namespace shoal::certificates {

LocalScope::LocalScope(const std::vector<std::string>& domains) {
  const std::set<std::string> sorted(domains.begin(), domains.end());
  names_.assign(sorted.begin(), sorted.end());
  if (names_.empty()) names_.emplace_back("localhost");
}

bool LocalScope::covers(std::string_view host) const {
  const auto is_named = [this](std::string_view name) {
    return std::binary_search(names_.begin(), names_.end(), name);
  };
  if (IpAddress::parse(host)) return is_named(host);
  // Clients do not accept a wildcard directly below a top-level name, such as *.localhost.
  if (host.starts_with("*.") && host.find('.', 2) == std::string_view::npos) return false;
  for (; !host.empty(); static_cast<void>(take_until(host, '.'))) {
    if (is_named(host) && !IpAddress::parse(host)) return true;
  }
  return false;
}

}  // namespace shoal::certificates
