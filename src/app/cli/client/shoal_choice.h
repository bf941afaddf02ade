// Chooses which of the shoals on this host a command talks to.
#pragma once

#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "app/cli/client/client.h"

namespace shoal::app {

/// ControlChoice holds either the chosen control socket or the reason why no socket was chosen.
struct ControlChoice {
  std::string socket;
  std::optional<cli::Outcome> failure;
  std::vector<ControlPlace> candidates{};  // If the choice failed because several shoals match, this lists them.
};
/// Several matches are an error unless `any_member_will_do` is set. With that flag:
/// - If the matches form one cluster, any of them is chosen, preferably a sidecar.
/// - If they run without gossip, the shoal named `task` is chosen, or else the only sidecar.
[[nodiscard]] ControlChoice choose_control_socket(Client& client, bool any_member_will_do, std::string_view task = {});

/// Returns the control socket that the settings name, or else the sockets of all local shoals that match the settings.
[[nodiscard]] std::vector<std::string> control_sockets_here(Host& host, const config::Loaded& loaded);

/// Returns the entries of `sockets` that match the role and port in the settings, judging by the role and port in each
/// socket's name. It does not connect to them.
[[nodiscard]] std::vector<ControlPlace> fitting_places(const std::vector<std::string>& sockets,
                                                       const config::Loaded& loaded);

}  // namespace shoal::app
