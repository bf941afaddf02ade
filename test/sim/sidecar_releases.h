// Releases acts as the operator in the sidecar's randomized simulation. It releases new versions of the service and
// changes the rules that split traffic between versions.
#pragma once

#include <cstddef>
#include <cstdint>
#include <string>
#include <vector>

#include "share/rule.h"
#include "sim/sidecar_world.h"

namespace shoal::test {

class Releases {
 public:
  explicit Releases(World& world) : world_(world) {}

  /// Randomly picks a new task's version and whether the task is a backup. Consumes no random numbers if the run uses
  /// neither rules nor backups.
  [[nodiscard]] TaskKind draw_kind();
  /// Picks a random backend and version, and returns their running non-backup tasks. About one call in four returns the
  /// tasks of all versions in that backend.
  [[nodiscard]] std::vector<std::size_t> draw_group();
  /// Makes the newest version available to new tasks, and returns its index. That version may be withheld until this
  /// call, in order to test a version that first appears after a rule was set.
  [[nodiscard]] std::size_t release_last_version();

  void set_first_rules();
  void set_partial_share();
  void switch_version() { switch_version_of(draw_backend()); }
  /// Gives a random version 0% of the traffic. This counts as a rollback if the version already had tasks or a share.
  void set_zero_share();
  void clear_rule();

 private:
  [[nodiscard]] std::string draw_backend();
  [[nodiscard]] share::Rule draw_change(std::size_t versions, std::uint16_t amount);
  void switch_version_of(const std::string& backend);

  World& world_;
  std::size_t released_ = kTaskVersions.size() - 1;
};

}  // namespace shoal::test
