// Readers for the values of flags. Those that return a text return nothing for a good value, and otherwise the words
// that follow `--flag "value"` in the error.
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
/// Refuses a second --backend.
[[nodiscard]] std::string read_one_backend(const std::string& value, std::string& out);
/// Adds NAME=VALUE for a command that only lists. An empty VALUE matches whatever lacks the tag.
[[nodiscard]] std::string read_tag_filter(const std::string& value, std::vector<std::string>& tags);
/// Adds NAME=VALUE, and refuses an empty VALUE: `--tag version=$VERSION` with the variable unset would choose all tasks
/// without that tag.
[[nodiscard]] std::string read_tag_choice(const std::string& value, std::vector<std::string>& tags);

/// Stores the first operand of `share` and `rollout`. Returns a whole error text, or nothing.
[[nodiscard]] std::string read_backend_operand(const std::string& word, std::string& out);
/// Adds a note if an amount such as 0.5, which means 0.5%, may have been meant as a fraction.
void note_fraction(std::string_view amount, std::vector<std::string>& notes);

}  // namespace shoal::cli
