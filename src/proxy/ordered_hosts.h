// OrderedHosts says for which hosts the proxy orders certificates by ACME. Their HTTP requests are redirected to HTTPS
// even while they have no certificate, so that a failed order never leaves a site to be used in plain HTTP.
#pragma once

#include <algorithm>
#include <string>
#include <string_view>
#include <vector>

#include "config/config.h"
#include "route/route.h"

namespace shoal::proxy {

struct OrderedHosts {
  std::vector<std::string> domains{};    // This is empty if ACME is off.
  std::vector<std::string> wildcards{};  // These are ordered whatever the routes are.
  bool has_wildcard_routes = false;      // Only a DNS challenge can get a certificate for a wildcard route.

  [[nodiscard]] static OrderedHosts of(const config::Config& config) {
    if (config.acme.email.empty()) return {};
    return {config.proxy.domains, config.acme.wildcards, !config.acme.dns.empty()};
  }

  /// `route` is the route that a request for `host` takes, or empty if there is none.
  [[nodiscard]] bool covers(std::string_view host, std::string_view route) const {
    const std::string wildcard = route::wildcard_of(host);
    if (std::find(wildcards.begin(), wildcards.end(), wildcard) != wildcards.end()) return true;
    const std::string_view name = route::certificate_host_of(route);
    return route::is_under(host, domains) && (name == host || (has_wildcard_routes && name == wildcard));
  }
};

}  // namespace shoal::proxy
