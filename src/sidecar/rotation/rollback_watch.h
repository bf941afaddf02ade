// RollbackWatch logs a warning when the rollback of a release does not protect the clients of one HAProxy. Either the
// rolled-back version still serves because nothing else can, or too few other tasks (instances of the user's server)
// remain to carry the load.
#pragma once

#include <cstdint>

#include "base/containers.h"
#include "sidecar/policy/share_rules.h"
#include "sidecar/table/reporter.h"
#include "sidecar/table/server_task.h"

namespace shoal::sidecar {

/// Returns a text such as "only 1 task serves in place of 4, and it may be overloaded".
[[nodiscard]] announce::ReasonText few_tasks_text(std::uint64_t serving, std::uint64_t before);

class RollbackWatch {
 public:
  RollbackWatch(const Registry& registry, const ServerTable& table) : registry_(registry), table_(table) {}

  /// Call this after new decisions about the backend's servers. `rule` is the backend's traffic-splitting rule, or
  /// null.
  void on_decided(std::uint32_t backend, const BackendRule* rule, Reporter& report);

 private:
  struct Logged {
    std::uint64_t rule_number;
    std::uint8_t serving_sides;
    bool has_too_few;
  };

  const Registry& registry_;
  const ServerTable& table_;
  ZeroedArray<Logged> logged_{ServerTable::kBackendsMax + 1};
};

}  // namespace shoal::sidecar
