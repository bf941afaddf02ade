// What is printed from the table of settings: the reference, and the values in force.
#pragma once

#include <span>
#include <span>
#include <string>
#include <string_view>

#include "config/load.h"

namespace shoal::config {

/// The help and the reference both explain with these lines where settings come from.
inline constexpr std::string_view kSourcesHelp =
    "Flags override the environment (SHOAL_GOSSIP_JOIN for gossip.join), which overrides the file.\n"
    "A short flag has a short variable too: SHOAL_JOIN for --join. `shoal config reference` lists all settings.\n";

/// Returns what holds for a setting without a value. That depends on the role, and on node.local.
[[nodiscard]] std::string unset_text(const Setting& setting, const Loaded& loaded);

/// Every setting with key, flag, variable, unit, default and meaning: Markdown, or a JSON array.
[[nodiscard]] std::string reference_markdown();
[[nodiscard]] std::string reference_json();

/// Each value and where it came from. The text is itself a settings file with the same meaning: what is not set stands
/// there as a comment. Secrets are shown as "(secret)", and as a comment.
[[nodiscard]] std::string values_text(const Loaded& loaded);
[[nodiscard]] std::string values_json(const Loaded& loaded);

/// {"ok": ..., "errors": [...], "warnings": [...]}, and "environment_files" if there are any.
[[nodiscard]] std::string check_json(const Loaded& loaded, std::span<const std::string> environment_files = {});

}  // namespace shoal::config
