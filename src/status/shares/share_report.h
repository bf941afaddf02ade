// Reports how a backend's requests are split between groups of tasks: the shares that the traffic-splitting rule asks
// for, the shares that HAProxy's weights produce, and the measured request counts.
#pragma once

#include <span>
#include <string>
#include <string_view>

#include "admin/shares.h"
#include "haproxy/config/config_template.h"
#include "sidecar/core.h"

namespace shoal::status {

/// Describes a backend in the haproxy.cfg that shoal writes. If shoal writes no such file, pass a default-constructed
/// value.
struct WrittenBackend {
  std::span<const haproxy::FileServer> servers{};  // This may include the servers of other backends.
  bool may_exist = true;
  // Explains why HAProxy has not loaded the current rule's weights, or is empty if it has loaded them.
  std::string why_without_shares{};
};

/// Builds the report, except for the rule's `version` and `is_from_settings`, which the caller sets. `start_id`
/// identifies this run of the sidecar, so that readers of the report can tell when its request counts were reset.
[[nodiscard]] admin::BackendShares report_shares(Instant now, const sidecar::Core& core, const WrittenBackend& file,
                                                 std::string_view backend, std::uint64_t start_id);

}  // namespace shoal::status
