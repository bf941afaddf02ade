// VersionChecker checks that requests go to the right versions (docs/reference/precedence.md and
// docs/reference/shares.md).
//
// A rule gives each version of a backend a share of the traffic. Versions with a share above 0% are *chosen*, and the
// others are on *standby*. A version is *new* if its tasks first appeared after the rule was set. The checks are:
//
//   - A standby version gets no request while enough chosen tasks are healthy. Clients with a sticky cookie are an
//     exception, unless the rule has `--move-clients`.
//   - At most one task of a new version enters rotation for each chosen task that leaves.
//   - A rolled-back version gets no request while any other task is healthy.
//   - Every healthy task of a chosen version gets requests, and a rule never leaves a backend without servers.
//   - A share expires only when its version has no tasks. A 100% share also needs a new version to take over.
//
// The simulated workers are never overloaded, so overload never justifies sending requests to another version.
#pragma once

#include <array>
#include <cstddef>
#include <map>
#include <string>

#include "sim/sidecar_backend_watch.h"

namespace shoal::test {

class VersionChecker final : public BackendChecker, public WorldObserver {
 public:
  void check(World& world, const BackendView& backend) override;
  void on_share_lapses(World& world, const std::string& backend, const share::Rule& next) override;

 private:
  struct VersionConditions {
    Condition is_needless;
    Condition is_barred;
    Condition keeps_clients;
    Condition is_left_idle;
  };
  struct Conditions {
    std::array<VersionConditions, kTaskVersions.size()> versions{};
    Condition has_surplus_successor;
    Instant empty_since = kNever;
    Condition is_empty;
  };

  void check_emptiness(World& world, const BackendView& backend);
  void check_version(World& world, const BackendView& backend, std::size_t version, bool has_enough);

  std::map<BackendKey, Conditions> conditions_;
};

/// Describes a server whose weight is wrong for its version's share, or returns an empty string if there is none. The
/// weights are checked only if all active servers in rotation are healthy and belong to chosen versions.
[[nodiscard]] std::string find_wrong_share(const World& world, const ModelPool& pool);

}  // namespace shoal::test
