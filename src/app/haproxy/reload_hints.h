// ReloadHints gives early warning of an HAProxy reload by watching the configuration files, because a new HAProxy
// process begins by opening them. While the files are watched, the sidecar need not poll HAProxy 20 times a second to
// detect a reload.
//
// Files are watched only if HAProxy's process is visible to us. Otherwise HAProxy may run in another container, where
// the same path refers to a different file.
#pragma once

#include <functional>
#include <memory>
#include <string>
#include <vector>

#include "reactor/fs/file_watch.h"
#include "sidecar/core.h"

namespace shoal::app {

class ReloadHints {
 public:
  /// Reports that a configuration file of the HAProxy with index `proxy` was opened or replaced, so a reload may
  /// follow.
  using Touched = std::function<void(std::size_t proxy)>;
  /// Reports whether the files of the HAProxy with index `proxy` are being watched.
  using Watched = std::function<void(std::size_t proxy, bool is_watched)>;
  ReloadHints(reactor::Loop& loop, std::size_t proxies, const Touched& touched, Watched watched);

  /// Updates the watches. Call this after each iteration of the event loop. `is_visible(proxy)` must return true if
  /// that HAProxy's process is visible to us.
  void follow(const sidecar::Core& core, const std::function<bool(std::size_t proxy)>& is_visible);

 private:
  struct Proxy {
    std::string files;  // This is the list of configuration files as HAProxy reports it.
    std::unique_ptr<reactor::FileWatch> watch;
    Instant looked_at{};
  };
  reactor::Loop& loop_;
  Watched watched_;
  std::vector<Proxy> proxies_;
};

}  // namespace shoal::app
