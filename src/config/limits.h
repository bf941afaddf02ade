// Defines limits on the size of the settings (see docs/reference/settings.md). They bound the stack, memory and time
// needed for parsing, which matters because each reload parses the settings on the event loop.
#pragma once

#include <cstddef>
#include <string>
#include <string_view>

#include "base/time.h"

namespace shoal::config {

inline constexpr std::size_t kFileBytesMax = std::size_t{1024} * 1024;
// This limits the parts of a dotted key or table header. No real setting has more than 4.
inline constexpr std::size_t kKeyPartsMax = 16;
inline constexpr std::size_t kNestingMax = 16;        // This limits the depth of arrays and inline tables.
inline constexpr std::size_t kFileItemsMax = 50'000;  // Each part of a key and each array element counts as an item.
inline constexpr std::size_t kBackendTablesMax = 4096;
// Gossip allows 512 bytes for all of a node's tags, so no valid configuration reaches this limit.
inline constexpr std::size_t kNodeTagsMax = 256;
// This applies to any list or command that has no stricter limit.
inline constexpr std::size_t kListEntriesMax = 10'000;
// We report at most this many problems for the file, and as many for the environment.
inline constexpr std::size_t kProblemsMax = 100;
// If the settings file is a pipe, we wait this long at startup for EOF. The timeout gives the writing program time to
// run, but keeps a stuck writer from hanging shoal.
inline constexpr Duration kPipeWaitMax = 10s;

/// Returns an error message if the TOML text is nested too deeply or has too many items, and sets `position` to the
/// offending offset. Returns "" otherwise. Call this before the TOML parser, which recurses for each part of a dotted
/// key without limiting the depth.
[[nodiscard]] std::string exceeded_toml_limit(std::string_view text, std::size_t& position);

/// Returns the error "has N entries; at most ...", or "" if `count` is within the limit.
[[nodiscard]] std::string check_entry_count(std::size_t count, std::size_t most);

/// Cuts the middle out of a very long text, so that a message can quote it.
[[nodiscard]] std::string abridged(std::string_view text);

/// Applies abridged() to each overlong line. Use this for messages that quote another program's output.
[[nodiscard]] std::string with_bounded_lines(std::string_view message);

}  // namespace shoal::config
