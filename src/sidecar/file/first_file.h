// The servers of a configuration file that is written from haproxy.state_file alone. That happens before a supervised
// HAProxy starts, if no earlier file exists. This is pure.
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
  /// Returns the rule that the settings give a backend, or an empty text.
  std::function<std::string_view(std::string_view backend)> configured_rule;
};

/// Returns the saved servers, with the weights and states that their backends' rules give to healthy servers.
[[nodiscard]] std::vector<haproxy::FileServer> first_file_servers(const LastPool& pool,
                                                                  const FirstFileOptions& options);

}  // namespace shoal::sidecar
