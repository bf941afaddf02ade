// The settings under [haproxy.backend.NAME] follow a backend's name, which tasks may change. This tells the router
// which lines a route must not lose, and tells people of settings that apply to no request.
#pragma once

#include <map>
#include <string>
#include <vector>

#include "admin/findings.h"
#include "base/log.h"
#include "config/config.h"
#include "proxy/proxy_config.h"
#include "route/router.h"

namespace shoal::app {

class BackendTables {
 public:
  /// All outlive this.
  BackendTables(const config::Config& config, Log& log, route::Router& router)
      : config_(config), log_(log), router_(router) {}

  /// Takes the lines that HAProxy has loaded. Newer ones in the settings protect nothing yet.
  void set_loaded_lines(const proxy::Lines& lines);
  /// Warns once of each table that has been unused for a few seconds. Call it at the end of each turn.
  void poll(Instant now);
  void find_trouble(std::vector<admin::Finding>& out) const;

 private:
  const config::Config& config_;
  Log& log_;
  route::Router& router_;
  proxy::Lines loaded_;
  std::map<std::string, Instant> warn_at_;  // By backend; kNever once the warning is logged.
  Instant check_at_{};
};

}  // namespace shoal::app
