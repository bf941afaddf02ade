// A client of the cluster that [etcd] names, on the loop: names resolved, TCP and TLS, connections made anew for ever.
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

  /// Reads the password and the certificates. The error names setting, file and fix: the program ends with it.
  /// `more_calls`: room for so many open calls beyond the client's default.
  [[nodiscard]] Result<void> open(std::size_t more_calls = 0);
  /// Connects from now on.
  void start();
  /// No callback follows.
  void close();

  /// What is started or sent there leaves by the end of the loop's turn, without another word from the caller.
  [[nodiscard]] etcd::Calls& calls();
  [[nodiscard]] bool is_up() const;
  /// Why it is not up, for people; logged by this class already, once for each time.
  [[nodiscard]] std::string_view trouble() const;

 private:
  struct Impl;
  std::unique_ptr<Impl> impl_;
};

}  // namespace shoal::app
