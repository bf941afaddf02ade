// Splits the raw text of a setting into a list of strings (its "words") and normalizes them. People and tools add noise
// such as quotes, whitespace and capital letters, which is removed here where it cannot be part of the value. Ambiguous
// text is left unchanged, so that the setting's own parser can report it.
#pragma once

#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "config/settings.h"

namespace shoal::config {

/// Splits the text of an environment variable or a default into words, according to the setting's type. Returns an
/// error message, or "" on success.
[[nodiscard]] std::string words_from_text(const Setting& setting, std::string_view text, Words& words);

/// Normalizes the words in place: `" INFO"` becomes `info`, `30 sec` becomes `30s`, and `a, b` in a list becomes two
/// words. A command's arguments are left unchanged. Returns an error message, or "" on success.
[[nodiscard]] std::string tidy_words(const Setting& setting, Words& words);

/// Returns warnings about values that are valid, but probably not what the user meant.
[[nodiscard]] std::vector<std::string_view> warnings_about_words(const Setting& setting, const Words& words);

/// Converts an integer as a spreadsheet or template may write it ("100.0", "1e+05", "+7", "10_000") to plain digits.
/// Returns nullopt for "10,000" and "10.000", which mean ten or ten thousand depending on the locale.
[[nodiscard]] std::optional<std::string> whole_number(std::string_view text);

}  // namespace shoal::config
