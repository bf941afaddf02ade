// AuthWatch finds out which authentication servers fail, for the log, `shoal doctor` and `shoal explain`.
//
// A server may count a request without credentials as a failed login, so the servers are probed only for a reason: a
// client's request has got 503, a command asks, or the last probe has failed.
#pragma once

#include <functional>
#include <map>
#include <memory>
#include <string>
#include <vector>

#include "admin/route_list.h"
#include "app/common/haproxy_request.h"
#include "app/proxy/proxy_reloads.h"
#include "app/proxy/route_desk.h"
#include "base/log.h"

namespace shoal::app {

class AuthWatch {
 public:
  /// All arguments must outlive this object.
  AuthWatch(reactor::Loop& loop, const config::Config& config, Log& log, const RouteDesk& desk,
            const ProxyReloads& reloads);

  /// Call this after SIGHUP has reloaded the settings.
  void on_hangup() { timer_.at(loop_.now()); }
  /// Probes the servers unless that has just been done, and then calls `done`.
  void check_now(std::function<void()> done);
  /// Marks the routes whose authentication server fails.
  void amend(admin::RouteList& list) const;
  void close();

 private:
  struct Probe {
    std::string name;
    config::AuthServer server;
    std::string text;
    std::unique_ptr<HaproxyRequest> request{};
  };

  void on_timer();
  void on_failure_count(const std::string& reply);
  void start_probes();
  void on_answer(const Probe& probe, const HaproxyRequest::Reply& reply);
  void end_probes();

  reactor::Loop& loop_;
  const config::Config& config_;
  Log& log_;
  const RouteDesk& desk_;
  const ProxyReloads& reloads_;
  const config::RuntimeSocket auth_socket_;
  HaproxyRequest count_request_;
  reactor::Timer timer_;
  std::string failure_count_;  // This is HAProxy's last reply about the requests that have got 503.
  std::vector<std::unique_ptr<Probe>> probes_;
  std::size_t unanswered_ = 0;
  Instant fresh_until_ = Instant::min();
  std::vector<std::function<void()>> waiting_;
  std::map<std::string, std::string, std::less<>> faults_;  // The key is a name in proxy.auth.
  bool is_closed_ = false;
};

}  // namespace shoal::app
