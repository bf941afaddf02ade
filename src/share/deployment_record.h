// DeploymentRecord describes the latest `shoal deploy` of a backend, so that a later run can tell whether it repeats
// that deployment or is a new release under an old tag. The record travels with the backend's rule
// (share/rule_memory.h).
#pragma once

#include <cstdint>
#include <span>
#include <string>

#include "share/rule.h"

namespace shoal::share {

/// The record is packed into one number, which is stored and sent. Of two records, the greater number is the newer.
class DeploymentRecord {
 public:
  explicit DeploymentRecord(std::uint64_t packed = 0) : packed_(packed) {}

  /// Returns the record that follows this one, for a deployment that is about to start its tasks.
  [[nodiscard]] DeploymentRecord next(const Share& version, std::span<const std::string> command) const;
  /// Returns the record that follows this one, for the same deployment while it has yet to judge its version.
  [[nodiscard]] DeploymentRecord opened() const;
  /// Returns the record that follows this one, for the same deployment after its version has passed or failed.
  [[nodiscard]] DeploymentRecord ended() const;
  /// Returns the record that the backend's next rule inherits.
  [[nodiscard]] DeploymentRecord inherited() const;

  [[nodiscard]] bool is_of(const Share& version) const;
  [[nodiscard]] bool has_command(std::span<const std::string> command) const;
  /// Returns true if the deployment is still starting this version: it has not failed, and the rule has not changed.
  /// The version's tasks then belong to that deployment, even if earlier tasks with the same tag were rolled back.
  [[nodiscard]] bool is_starting(const Share& version) const;
  /// Returns true if the version has neither passed its probation nor failed. A change of the rule does not alter this.
  [[nodiscard]] bool is_unjudged(const Share& version) const;
  [[nodiscard]] std::uint64_t packed() const { return packed_; }

 private:
  std::uint64_t packed_;
};

}  // namespace shoal::share
