// Parses the values of command-line flags. The functions that return a string return an empty string on success. On
// failure they return the rest of an error message that begins with `--flag "value"`.
#pragma once

#include <cstdint>
#include <string>
#include <string_view>
#include <vector>

#include "base/time.h"

namespace shoal::cli {

[[nodiscard]] bool read_whole_number(std::string_view text, std::uint32_t least, std::uint32_t most,
                                     std::uint32_t& out);
/// Returns false unless `text` is a duration from 1 ms to `most`.
[[nodiscard]] bool read_time(const std::string& text, Duration most, Duration& out);

[[nodiscard]] std::string read_text(const std::string& value, std::string& out);
[[nodiscard]] std::string read_up_to_a_minute(const std::string& value, Duration& out);
[[nodiscard]] std::string read_up_to_a_day(const std::string& value, Duration& out);
/// Stores the value of --backend, and fails if the flag is given twice.
[[nodiscard]] std::string read_one_backend(const std::string& value, std::string& out);
/// Appends the filter NAME=VALUE to `tags`, for read-only commands. An empty VALUE is allowed, and matches members or
/// servers that lack the tag.
[[nodiscard]] std::string read_tag_filter(const std::string& value, std::vector<std::string>& tags);
/// Appends NAME=VALUE to `tags`, but rejects an empty VALUE. Otherwise `--tag version=$VERSION` with the variable unset
/// would select all tasks that lack the tag.
[[nodiscard]] std::string read_tag_choice(const std::string& value, std::vector<std::string>& tags);

/// Stores the backend argument of `shoal share` and `shoal rollout`. On failure, this returns a complete error message.
[[nodiscard]] std::string read_backend_operand(const std::string& word, std::string& out);
/// Adds a note if a percentage may have been meant as a fraction. For example, 0.5 means 0.5%, not 50%.
void note_fraction(std::string_view amount, std::vector<std::string>& notes);

}  // namespace shoal::cli
