// Translates a proxy's ledger of tokens into the terms of the router (route/permit.h).
#pragma once

#include "config/config.h"
#include "route/permit.h"
#include "trust/ledger.h"

namespace shoal::app {

/// Returns the revoked tokens that may have claimed routes.
[[nodiscard]] route::RevokedTokens revoked_tokens(const trust::Ledger& ledger, const config::Trust& settings);
/// Is like revoked_tokens(), but reads the ledger's file. The result is empty unless tokens are enforced.
[[nodiscard]] route::RevokedTokens saved_revoked_tokens(const config::Trust& settings);

}  // namespace shoal::app
