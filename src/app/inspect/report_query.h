// Asks a HAProxy about itself, on a connection of its own: its process, its environment and its backends.
#pragma once

#include <sys/types.h>

#include <functional>
#include <optional>
#include <string>

#include "config/config.h"
#include "haproxy/config/config_source.h"
#include "reactor/loop.h"
#include "reactor/net/client_stream.h"

namespace shoal::app {

struct RunningHaproxy {
  haproxy::ProcessReport report;
  /// Who opened the socket, in our numbering: HAProxy, its master or a relay. 0: a process in a pid namespace that we
  /// cannot see. Nothing: not known, as over TCP.
  std::optional<pid_t> listener;
};

class ReportQuery final : private reactor::ClientStreamHandler {
 public:
  using Done = std::function<void(std::optional<RunningHaproxy> haproxy)>;
  static constexpr Duration kTimeout = 2s;

  /// `socket` must outlive it.
  ReportQuery(reactor::Loop& loop, const config::RuntimeSocket& socket, Done done);

  /// `done` is called once, never inside this call, within kTimeout. A query that is under way is dropped.
  void start();

 private:
  void on_opened() override;
  void on_bytes(Bytes bytes) override;
  void on_closed(const Error&) override { finish(); }
  void finish();

  reactor::Loop& loop_;
  const config::RuntimeSocket& socket_;
  Done done_;
  reactor::ClientStream stream_;
  reactor::Timer timer_;
  std::string answer_;
  std::optional<pid_t> listener_;
};

}  // namespace shoal::app
