// Asks a HAProxy about itself, on a connection of its own: its process, its environment and its backends.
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
  /// Who opened the socket, in our numbering: HAProxy, its master or a relay. 0: a process in a pid namespace that we
  /// cannot see. Nothing: not known, as over TCP.
  std::optional<pid_t> listener;
};

class ReportQuery {
 public:
  using Done = std::function<void(std::optional<RunningHaproxy> haproxy)>;
  static constexpr Duration kTimeout = 2s;

  /// `socket` must outlive it.
  ReportQuery(reactor::Loop& loop, const config::RuntimeSocket& socket, Done done);

  /// `done` is called once, never inside this call, within kTimeout. A query that is under way is dropped.
  void start() { request_.start(); }

 private:
  void on_reply(HaproxyRequest::Reply& reply);

  Done done_;
  HaproxyRequest request_;
};

}  // namespace shoal::app
