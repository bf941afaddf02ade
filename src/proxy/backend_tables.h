// The settings under [haproxy.backend.NAME] follow a backend's name, which tasks may change. This tells the router
// which lines a route must not lose, and tells people of settings that apply to no request, and of routes that
// bypass a password.
#pragma once

#include <map>
#include <set>
#include <string>
#include <vector>

#include "admin/findings.h"
#include "base/log.h"
#include "config/config.h"
#include "proxy/proxy_config.h"
#include "route/router.h"

namespace shoal::proxy {

class BackendTables {
 public:
  /// All outlive this.
  BackendTables(const config::Config& config, Log& log, route::Router& router)
      : config_(config), log_(log), router_(router) {}

  /// Takes the lines that HAProxy has loaded. Newer ones in the settings protect nothing yet.
  void set_loaded_lines(const Lines& lines);
  /// Logs each finding once, after it has lasted for a few seconds. Call this at the end of each turn of the loop.
  void poll(Instant now);
  void find_trouble(std::vector<admin::Finding>& out) const;

 private:
  void find_unused(std::vector<admin::Finding>& out) const;
  /// Finds routes such as admin.example.com/api, whose backend lacks the password that admin.example.com has.
  void find_bypasses(std::vector<admin::Finding>& out) const;

  const config::Config& config_;
  Log& log_;
  route::Router& router_;
  Lines loaded_;
  std::set<std::string> restricted_;        // These backends have a rule such as `http-request auth` or `deny`.
  std::map<std::string, Instant> warn_at_;  // The key is a finding's `about`. The time is kNever once it is logged.
  Instant check_at_{};
};

}  // namespace shoal::proxy
