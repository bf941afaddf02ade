// ReportQuery opens a separate connection to HAProxy's socket, and fetches HAProxy's process information, environment
// and backends.
#pragma once

#include <sys/types.h>

#include <functional>
#include <optional>
#include <string>

#include "app/common/haproxy_request.h"
#include "config/config.h"
#include "haproxy/config/config_source.h"
#include "reactor/loop.h"

namespace shoal::app {

struct RunningHaproxy {
  haproxy::ProcessReport report;
  /// Holds the pid, in our pid namespace, of the process that listens on the socket: HAProxy, its master or a relay.
  /// The pid is 0 if that process is in a namespace that we cannot see, and nullopt if it is unknown, as over TCP.
  std::optional<pid_t> listener;
};

class ReportQuery {
 public:
  using Done = std::function<void(std::optional<RunningHaproxy> haproxy)>;
  // The timeout is short because `shoal doctor` waits this long for each HAProxy that hangs.
  static constexpr Duration kTimeout = 2s;

  /// `socket` must outlive this object.
  ReportQuery(reactor::Loop& loop, const config::RuntimeSocket& socket, Done done);

  /// Starts a query, cancelling any query in progress. Calls `done` once, asynchronously, within kTimeout.
  void start() { request_.start(); }

 private:
  void on_reply(HaproxyRequest::Reply& reply);

  Done done_;
  HaproxyRequest request_;
};

}  // namespace shoal::app
