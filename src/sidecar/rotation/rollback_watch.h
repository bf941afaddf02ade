// Warns when a rollback does not protect the clients of one HAProxy: the rolled-back version serves as the last resort,
// or the other tasks are too few.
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

  /// Looks at the backend's new decisions. `rule` is null if the backend has none.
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
