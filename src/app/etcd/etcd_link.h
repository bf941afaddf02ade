// EtcdLink runs an etcd client on the event loop, for the cluster in the [etcd] settings. It handles DNS, TCP and TLS,
// and reconnects indefinitely.
#pragma once

#include <cstddef>
#include <memory>
#include <string_view>

#include "base/log.h"
#include "base/result.h"
#include "base/rng.h"
#include "config/config.h"
#include "etcd/calls.h"
#include "reactor/loop.h"

namespace shoal::app {

class EtcdLink {
 public:
  EtcdLink(reactor::Loop& loop, const config::Config& config, Log& log, Rng rng);
  ~EtcdLink();

  /// Reads the password and the certificates. An error is fatal, and its message names the setting, the file and the
  /// fix. `more_calls` is added to the client's default limit on concurrent calls.
  [[nodiscard]] Result<void> open(std::size_t more_calls = 0);
  void start();
  /// Closes the connection. No callbacks run afterwards.
  void close();

  /// Returns the interface for calls to etcd. The event loop sends requests promptly, so the caller need not flush.
  [[nodiscard]] etcd::Calls& calls();
  [[nodiscard]] bool is_up() const;
  /// Returns a human-readable reason why the connection is down. EtcdLink logs such reasons itself.
  [[nodiscard]] std::string_view trouble() const;

 private:
  struct Impl;
  std::unique_ptr<Impl> impl_;
};

}  // namespace shoal::app
