// RouteWatch follows what a deployment does to its backend's routes. It reports changes of their protection, and
// notices if a stricter option turns most clients away.
#pragma once

#include <cstdint>
#include <optional>
#include <set>
#include <string>
#include <vector>

#include "base/time.h"
#include "cli/deploy/deploy_options.h"
#include "cli/deploy/deploy_tasks.h"
#include "cli/share/refusal_watch.h"

namespace shoal::cli {

class RouteWatch {
 public:
  /// `options` must outlive this object.
  explicit RouteWatch(const DeployOptions& options) : options_(options), refusals_(options.backend) {}

  /// Returns the notes for the user that are new.
  [[nodiscard]] std::vector<std::string> on_snapshot(Instant now, const DeploySnapshot& snapshot);
  /// Returns why the old tasks must keep running so that a rollback stays possible, or an empty string.
  [[nodiscard]] std::string why_keep_old() const;

 private:
  const DeployOptions& options_;
  std::optional<std::uint64_t> first_revision_;
  std::set<std::string> told_;
  RefusalWatch refusals_;
  bool has_warned_ = false;
};

}  // namespace shoal::cli
