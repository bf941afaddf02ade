// KnownPeers keeps the last few sidecars that a proxy has met in a file in proxy.dir. A proxy that is the cluster's
// seed has nobody to join, and its snapshot is void after a clean stop. At its next start, only this file tells it whom
// to ask for the changes that it has missed.
#pragma once

#include <string>
#include <vector>

#include "base/endpoint.h"
#include "config/config.h"
#include "reactor/loop.h"
#include "reactor/process/background_job.h"

namespace shoal::app {

class KnownPeers {
 public:
  struct Peer {
    std::string name;
    Endpoint address;
  };

  /// Returns the saved sidecars. Returns none if gossip.join has changed since, because the operator may have moved the
  /// proxy to another cluster.
  [[nodiscard]] static std::vector<Peer> load(const config::Config& config);

  /// The arguments must outlive this object.
  KnownPeers(reactor::Loop& loop, const config::Config& config);

  /// Saves the sidecar in the background. If that fails, the next start merely does not ask this sidecar.
  void add(Peer peer);

 private:
  void save();

  const config::Config& config_;
  const std::string file_;
  std::vector<Peer> peers_;  // The sidecar that was met last is at the end.
  bool has_news_ = false;
  reactor::BackgroundJob saving_;
};

}  // namespace shoal::app
