// Describes the HAProxies that may be serving. Each is known by the name of its sidecar, the shoal process beside it. A
// HAProxy whose sidecar is absent keeps the servers and weights that it has, and no command can reach it.
#pragma once

#include <string>
#include <string_view>
#include <vector>

#include "admin/findings.h"

namespace shoal::admin {

struct ListedHaproxy {
  std::string sidecar;
  bool is_absent = false;   // This is true if the sidecar is known to have stopped or failed.
  bool has_failed = false;  // This is true if gossip has declared the sidecar failed.
};

struct Haproxies {
  std::vector<ListedHaproxy> listed;
  // If etcd is the only source of the list and cannot be read, this gives the reason.
  std::string error{};

  /// Returns null if the name is not listed.
  [[nodiscard]] const ListedHaproxy* find(std::string_view sidecar) const;
  /// Returns the listed sidecars that have no entry in `rows`, which are the results of a question to all sidecars.
  template <typename Row>
  [[nodiscard]] std::vector<std::string> missing_from(const std::vector<Row>& rows) const {
    std::vector<std::string> names;
    for (const ListedHaproxy& haproxy : listed) names.push_back(haproxy.sidecar);
    for (const Row& row : rows) std::erase(names, row.name);
    return names;
  }
};

/// Returns the problem and the fix for an absent sidecar, as they follow "NAME: " in a message.
[[nodiscard]] std::string absence_text(std::string_view sidecar);
/// Returns what `shoal doctor` reports about an absent sidecar.
[[nodiscard]] Finding absence_finding(const ListedHaproxy& haproxy);

}  // namespace shoal::admin
