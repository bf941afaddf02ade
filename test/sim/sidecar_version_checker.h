// Checks the sixth law of docs/concepts.md, and what docs/releases.md promises of a rule:
//
//   A standby version gets no request while enough chosen tasks are healthy, and with `move-clients` no bound client.
//   A version that the rule has never seen replaces the chosen tasks that leave, but only one for one.
//   A rolled-back version gets no request while any other task is healthy.
//   Every healthy task of a chosen version gets requests, and a rule never empties a backend.
//   A share lapses only without tasks, and one of 100% only in favour of a version that the rule has never seen.
//
// The model's workers are never overloaded, so no group has a reason to spill over.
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

/// Names a server whose weight does not give it its part of its group's share. Returns nothing if there is none, or if
/// other servers than the healthy chosen ones take part in the shares.
[[nodiscard]] std::string find_wrong_share(const World& world, const ModelPool& pool);

}  // namespace shoal::test
