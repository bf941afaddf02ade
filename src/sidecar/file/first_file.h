// Computes the servers for an initial haproxy.cfg from the saved state in haproxy.state_file. This is needed when shoal
// is about to start HAProxy and no configuration file exists yet. It does no I/O.
#pragma once

#include <functional>
#include <string_view>
#include <vector>

#include "haproxy/config/config_template.h"
#include "sidecar/tasks/last_pool.h"

namespace shoal::sidecar {

struct FirstFileOptions {
  std::string_view server_prefix;
  bool accepts_saved_rules = true;
  /// Returns the backend's traffic-splitting rule from the settings, or an empty string if it has none.
  std::function<std::string_view(std::string_view backend)> configured_rule;
};

/// Returns the saved servers. Their weights and states follow each backend's rule, assuming that all servers are
/// healthy.
[[nodiscard]] std::vector<haproxy::FileServer> first_file_servers(const LastPool& pool,
                                                                  const FirstFileOptions& options);

/// Removes from `lines`, the servers in haproxy.cfg, each enabled server that is missing from `saved`, the servers in
/// the state file. Only the state file records tokens, so a missing server may belong to a task with a revoked token.
void remove_unsaved_servers(std::vector<haproxy::FileServer>& lines, const std::vector<haproxy::FileServer>& saved);

}  // namespace shoal::sidecar
