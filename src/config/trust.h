// Parses and checks the settings of the section `trust`.
#pragma once

#include <cstdint>
#include <string>
#include <string_view>

#include "config/load.h"

namespace shoal::config {

/// Returns an error message, or an empty string on success.
[[nodiscard]] std::string read_token_id(std::string_view text, std::uint64_t& out);
/// Stores the text of trust.token as it is. app/common/trust_settings parses it.
[[nodiscard]] std::string set_token(const Setting& setting, const Words& words, const Destination& to);
/// Reads the words of trust.secret. The error message does not quote them.
[[nodiscard]] std::string set_trust_secrets(const Setting& setting, const Words& words, const Destination& to);
/// Fills in the defaults that depend on other settings, and refuses settings that contradict each other.
void settle_trust(const Sources& sources, Loaded& loaded);

}  // namespace shoal::config
