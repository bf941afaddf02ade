// AuthWatch finds out which authentication servers fail, for the log, `shoal doctor` and `shoal explain`.
//
// A server may count a request without credentials as a failed login, so the servers are probed only for a reason: a
// client's request has got 503, a command asks, or the last probe has failed.
//
// HAProxy reads /etc/resolv.conf only when it loads, so AuthWatch also has it reloaded when the name servers change.
#pragma once

#include <cstddef>
#include <functional>
#include <map>
#include <memory>
#include <optional>
#include <set>
#include <string>
#include <vector>

#include "admin/findings.h"
#include "admin/route_list.h"
#include "app/common/haproxy_request.h"
#include "app/proxy/haproxy/loader_driver.h"
#include "app/proxy/routes/route_service.h"
#include "base/log.h"
#include "proxy/auth_probe.h"

namespace shoal::app {

class AuthWatch {
 public:
  /// All arguments must outlive this object.
  AuthWatch(reactor::Loop& loop, const config::Config& config, Log& log, const RouteService& route_service,
            LoaderDriver& reloads);

  /// Call this after SIGHUP has reloaded the settings.
  void on_hangup() { timer_.at(loop_.now()); }
  /// Probes the servers unless that has just been done. Calls `done` when all have answered, or after a few seconds.
  void check_now(std::function<void()> done);
  /// Marks the routes whose authentication server is down.
  void amend(admin::RouteList& list) const;
  /// Reports the servers that are not down, but are slow, fail some requests, or do not know their URL.
  void find_trouble(std::vector<admin::Finding>& out) const;
  void close();

 private:
  /// A Server holds what is known about one name in proxy.auth that a route uses.
  struct Server {
    config::AuthServer settings;
    std::string probe_text{};
    std::unique_ptr<HaproxyRequest> probe{};
    bool is_probed = false;  // True while the probe awaits its answer.
    Instant probed_at{};
    proxy::AuthVerdict verdict{};
    // A client's request has got 503 for this name, and is reported until then.
    Instant failure_counts_until = Instant::min();
    // After an outage, the failures that HAProxy reports until then still belong to it.
    Instant outage_counts_until = Instant::min();
  };

  void on_timer();
  void follow_name_servers();
  [[nodiscard]] bool needs_dns(const std::string& name) const;
  void on_last_failure(const std::string& reply);
  void start_probes();
  void on_answer(const std::string& name, Server& server, const HaproxyRequest::Reply& reply);
  void release_commands();

  reactor::Loop& loop_;
  const config::Config& config_;
  Log& log_;
  const RouteService& route_service_;
  LoaderDriver& reloads_;
  const config::RuntimeSocket auth_socket_;
  HaproxyRequest failure_request_;
  reactor::Timer timer_;
  reactor::Timer command_timer_;
  std::string last_failure_;  // This is HAProxy's last reply to proxy::kAuthFailureCommand.
  std::map<std::string, Server, std::less<>> servers_;
  std::optional<std::set<std::string>> name_servers_;  // This is empty while proxy.auth has no server.
  Instant probed_at_ = Instant::min();
  std::vector<std::function<void()>> waiting_;
  bool is_closed_ = false;
};

}  // namespace shoal::app
