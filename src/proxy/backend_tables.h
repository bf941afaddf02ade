// BackendTables checks the [haproxy.backend.NAME] tables in shoal's TOML settings, which can add haproxy.cfg lines
// (such as a password check) to a backend. Each `shoal task` process chooses the backend that its server joins. If a
// service is redeployed under another name, its table therefore stops matching, and the service could lose its password
// unnoticed.
//
// This class warns about tables that apply to no request, and about routes that bypass a password. It also gives each
// backend's lines to the router, so that a route does not move to a backend that lacks them.
#pragma once

#include <map>
#include <set>
#include <span>
#include <string>
#include <vector>

#include "admin/findings.h"
#include "base/log.h"
#include "config/config.h"
#include "haproxy/config/config_template.h"
#include "proxy/proxy_config.h"
#include "route/router.h"

namespace shoal::proxy {

class BackendTables {
 public:
  /// All arguments must outlive this object.
  BackendTables(const config::Config& config, Log& log, route::Router& router)
      : config_(config), log_(log), router_(router) {}

  /// Sets the user's haproxy.cfg lines. Pass the version that HAProxy has loaded, because newer edits are not in
  /// effect.
  void set_loaded_lines(const Lines& lines);
  /// Logs each problem once, after it has persisted for a few seconds. Call this after each event loop iteration.
  void poll(Instant now);
  void find_trouble(std::vector<admin::Finding>& out) const;
  /// Finds the backends that the lines refer to, and that have neither a route nor one of these servers.
  void find_empty_backends(std::span<const haproxy::FileServer> servers, std::vector<admin::Finding>& out) const;

 private:
  void find_unused(std::vector<admin::Finding>& out) const;
  /// Finds routes such as admin.example.com/api, whose backend lacks the password that admin.example.com has.
  void find_bypasses(std::vector<admin::Finding>& out) const;

  const config::Config& config_;
  Log& log_;
  route::Router& router_;
  Lines loaded_;
  std::set<std::string> restricted_;  // These backends have a rule such as `http-request auth` or `deny`.
  // Maps a problem (Finding::about) to the time when it should be logged, or to kNever once it has been logged.
  std::map<std::string, Instant> warn_at_;
  Instant check_at_{};
};

}  // namespace shoal::proxy
