// StandIns chooses among several versions on standby, and keeps a version that stands in from binding clients. A
// version "stands in" if it gets requests although the backend's rule gives it 0%.
//
// HAProxy gives every client the cookie of the server that answered, and honours that cookie at weight 0 too. So once a
// version has stood in, its servers rest in maintenance instead, and the next request of such a client goes to the
// chosen version. The rule's memory records these versions, so that they stay closed after any restart.
#pragma once

#include <cstdint>
#include <span>

#include "sidecar/policy/decide.h"
#include "sidecar/policy/share_rules.h"
#include "sidecar/table/backend_catalog.h"
#include "sidecar/table/reporter.h"
#include "sidecar/table/server_task.h"

namespace shoal::sidecar {

/// In both methods, `rows` are the table's rows of one backend without its backups, and `servers[i]` describes
/// `rows[i]`.
class StandIns {
 public:
  StandIns(const Registry& registry, ShareRules& rules, const ServerTable& table, const BackendCatalog& catalog)
      : registry_(registry), rules_(rules), table_(table), catalog_(catalog) {}

  /// Marks the servers that have stood in, and moves the version that served last ahead of the others on standby. Call
  /// this between Succession::fill() and decide().
  void prepare(std::span<const std::uint32_t> rows, std::span<Candidate> servers) const;
  /// Records the versions that `decisions` let stand in.
  void on_decided(std::span<const std::uint32_t> rows, std::span<const Candidate> servers,
                  std::span<const Decision> decisions, Reporter& report);

 private:
  /// Returns null if the backend has no rule.
  [[nodiscard]] BackendRule* rule_of(std::span<const std::uint32_t> rows) const;

  const Registry& registry_;
  ShareRules& rules_;
  const ServerTable& table_;
  const BackendCatalog& catalog_;
};

}  // namespace shoal::sidecar
