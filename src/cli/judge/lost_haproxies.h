// LostHaproxies notices that a sidecar shows fewer HAProxies than it did earlier in a renewal or deployment. The
// missing one may be the one that gets the clients' requests, so a probation must not pass meanwhile. A HAProxy that
// has been missing from the start does not count, or it would hold up every change.
#pragma once

#include <cstdint>
#include <map>
#include <string>

#include "admin/servers.h"
#include "base/time.h"

namespace shoal::cli {

class LostHaproxies {
 public:
  void on_list(Instant now, const admin::SidecarServers& list);
  /// Returns true if the sidecar's lists have lacked a HAProxy for longer than a reload takes.
  [[nodiscard]] bool has_lost_one(const std::string& sidecar) const;

 private:
  struct Reach {
    std::uint32_t most = 0;
    Instant fewer_since = kNever;
    bool has_lost_one = false;
  };
  std::map<std::string, Reach> sidecars_;
};

}  // namespace shoal::cli
