// VersionChecker checks that requests go to the right versions of a service (test/sim/laws/README.md and
// docs/reference/releases.md).
//
// A rule gives each version of a backend a share of the traffic. Versions with a share above 0% are *chosen*, and the
// others are on *standby*. A standby version is *new* if the rule does not name it and its tasks first appeared after
// the rule was set. The checks are:
//
//   - While enough chosen tasks are healthy, a standby version that is not new gets no new clients. If the rule was set
//     with `--move-clients`, clients with a sticky cookie must not reach that version either.
//   - While enough chosen tasks are healthy, at most one task of a new version serves per chosen task that is lost.
//   - A rolled-back version gets no request while a task that is not rolled back is healthy.
//   - Every healthy non-backup task of a chosen version gets requests, and a rule never empties a backend.
//   - The sidecar ends a share by itself only if that version has no ready task. To end a 100% share, it also needs a
//     new version to take over.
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
    Instant sidecar_started = kNever;
    // If the present sidecar has started while a new version served alone, this is how many of its tasks served.
    std::size_t assumed_size = 0;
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
