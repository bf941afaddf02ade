// Describes the lines that the fixes of `shoal doctor` add to haproxy.cfg. For each line, a table says whether it can
// move into a shared `defaults` section, and which comment explains it to the operator.
#pragma once

#include <cstddef>
#include <cstdint>
#include <functional>
#include <string_view>
#include <vector>

#include "haproxy/config/config_edit.h"
#include "haproxy/config/config_reader.h"

namespace shoal::haproxy {

/// Returns true if a fix added the line.
using IsAdded = std::function<bool(const ConfigLine&)>;

struct AddedLine {
  /// Says whether the line can move into `defaults`, and how it would affect other backends that inherit it from there.
  enum class Sharing : std::uint8_t {
    kNever,
    kOption,    // The line affects other backends, unless they set the same keyword themselves.
    kWeight,    // The line affects other backends, unless all their servers have a `weight`.
    kRule,      // The line always affects other backends.
    kHarmless,  // The line is a rule that is safe in any backend.
    // The line is `http-request allow`. It keeps a backend's rules from running a second time on requests that an old
    // HAProxy process forwards to the new process after a reload.
    kAllow,
  };

  std::string_view beginning;
  Sharing sharing = Sharing::kNever;
  std::string_view comment;  // This is empty if the comment of an earlier table entry also covers this line.
  std::string_view keyword;  // The keyword is set only for Sharing::kOption.
};

/// Returns the table entry for a line, or null. All entries are in one array, so comparing the pointers gives the order
/// that the lines must have in `defaults`.
[[nodiscard]] const AddedLine* find_added_line(std::string_view text);

/// Returns edits that append the table's comment, if any, to each added line outside the `defaults` sections.
[[nodiscard]] std::vector<ConfigEdit> explain_added_lines(const Configuration& config, const IsAdded& is_added);

}  // namespace shoal::haproxy
