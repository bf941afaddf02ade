// Carries out `shoal token`.
#pragma once

#include <string>

#include "admin/tokens.h"
#include "app/cli/client/client.h"

namespace shoal::app {

/// Asks the proxy on this host for a token. If none runs here, the token is made from the secret in the settings.
[[nodiscard]] cli::Outcome make_token(const admin::TokenRequest& request, Client& client);
/// `subject` is a token's id, or the token itself.
[[nodiscard]] cli::Outcome revoke_token(const std::string& subject, Client& client);

}  // namespace shoal::app
