// The operator of the sidecar's swarm, who releases versions and changes the rules for their shares.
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

  /// Draws the version and role of a new task. Without rules and backups this takes nothing from the generator.
  [[nodiscard]] TaskKind draw_kind();
  /// Returns the living active tasks of one version in one backend, or sometimes those of all its versions.
  [[nodiscard]] std::vector<std::size_t> draw_group();
  /// Returns the last version, which no task has before the first call. A rule may thus never have seen it.
  [[nodiscard]] std::size_t release_last_version();

  void set_first_rules();
  void set_partial_share();
  void switch_version() { switch_version_of(draw_backend()); }
  /// Sets 0%, which is a rollback or plain standby, depending on the version's past.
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
