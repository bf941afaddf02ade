// AwaitedSidecars keeps a command from overlooking an older sidecar that has frozen before it applied a rule. Such a
// sidecar writes no key for its HAProxy, so it vanishes from etcd when its lease expires, after 10 s. A command would
// then see only the remaining sidecars, and conclude that all have the rule.
#pragma once

#include <string>
#include <string_view>
#include <vector>

#include "admin/haproxies.h"
#include "admin/shares.h"
#include "base/time.h"

namespace shoal::app {

class AwaitedSidecars {
 public:
  /// Adds an error entry to a survey's `sidecars` for each sidecar that fell silent and then vanished. A sidecar is
  /// awaited until it applies the backend's rule, a new rule is set, or ten minutes have passed.
  void on_survey(Instant now, const std::string& backend, bool sets_rule, std::vector<admin::SidecarShares>& sidecars);
  /// Takes etcd's list of HAProxies. Their sidecars are not awaited here, because the list reports them.
  void on_haproxies(const admin::Haproxies& haproxies);
  /// Stops waiting for a sidecar. Returns true if it was awaited.
  bool dismiss(std::string_view sidecar);

 private:
  struct Awaited {
    std::string backend;
    std::string name;
    Instant since;
    bool is_silent = false;  // True if the sidecar did not answer in the last survey that listed it.
  };

  std::vector<Awaited> awaited_;
  admin::Haproxies haproxies_;
};

}  // namespace shoal::app
