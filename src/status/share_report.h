// What a sidecar says of a backend's shares: what is wanted, what HAProxy's weights give, and what was counted.
#pragma once

#include <span>
#include <string>
#include <string_view>

#include "admin/shares.h"
#include "haproxy/config/config_template.h"
#include "sidecar/core.h"

namespace shoal::status {

/// What the haproxy.cfg that shoal writes says about a backend. The defaults suit a sidecar that writes no file.
struct WrittenBackend {
  std::span<const haproxy::FileServer> servers{};  // This may include the servers of other backends.
  bool may_exist = true;
  std::string why_without_shares{};  // This is empty if HAProxy has loaded the present rule's weights.
};

/// Without `version` and `is_from_settings`. `start_id` tells this start of the sidecar from others.
[[nodiscard]] admin::BackendShares report_shares(Instant now, const sidecar::Core& core, const WrittenBackend& file,
                                                 std::string_view backend, std::uint64_t start_id);

}  // namespace shoal::status
