// Whether a HAProxy is about to be reloaded: its next process begins with reading the configuration files. Where they
// can be watched, HAProxy is not asked twenty times a second whether it is still the one it was.
//
// Only of a HAProxy whose process we see: in another container the same path is another file.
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
  /// One of its files was opened or replaced: a reload may follow.
  using Touched = std::function<void(std::size_t proxy)>;
  /// Whether `Touched` will be called for it from now on.
  using Watched = std::function<void(std::size_t proxy, bool is_watched)>;
  ReloadHints(reactor::Loop& loop, std::size_t proxies, const Touched& touched, Watched watched);

  /// At the end of each turn. `is_visible(proxy)`: we see its process.
  void follow(const sidecar::Core& core, const std::function<bool(std::size_t proxy)>& is_visible);

 private:
  struct Proxy {
    std::string files;  // As HAProxy names them.
    std::unique_ptr<reactor::FileWatch> watch;
    Instant looked_at{};
  };
  reactor::Loop& loop_;
  Watched watched_;
  std::vector<Proxy> proxies_;
};

}  // namespace shoal::app
