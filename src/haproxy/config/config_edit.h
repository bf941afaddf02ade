// Applies edits to the text of haproxy.cfg, preserving comments, indentation and line endings.
#pragma once

#include <cstdint>
#include <string>
#include <string_view>
#include <vector>

#include "base/edited_text.h"

namespace shoal::haproxy {

struct ConfigEdit {
  enum class Kind : std::uint8_t {
    // Inserts `text` above the line and the comments that precede it. If the line is in an `.if` block within its
    // section, both kInsertAbove and kInsertBelow insert outside that block.
    kInsertAbove,
    kInsertBelow,
    kAddSection,  // Inserts a section above the line, which is a section header or one past the file's end.
    kAppend,      // Appends `text` after the line's last word.
    // Replaces the last occurrence of the keyword `old` and its arguments with `text`. `values` is the number of
    // arguments.
    kReplace,
    kReplaceWord,  // Replaces the word whose index is `values`.
    kReplaceText,  // Replaces every occurrence of the substring `old`, except in the line's comment.
    kRewrite,      // Replaces all words of the line, or comments the line out if `text` is empty.
    kComment,      // Appends `text` as a comment, unless the line already has one.
    kRemove,       // Deletes the whole line.
  };
  Kind kind = Kind::kAppend;
  std::uint32_t file = 0;
  std::uint32_t line = 0;
  std::string text;  // For an insertion, this holds unindented lines separated by newlines.
  std::string old{};
  std::uint32_t values = 0;
  // Only insertions use the remaining fields.
  std::uint32_t header = 0;  // This is the line number of the section's header.
  // Inserted lines copy the indentation of the section's first line. This is its line number, or 0 if the section is
  // empty.
  std::uint32_t first_line = 0;
  int rank = 0;  // Insertions at the same position appear in ascending order of rank.
};

/// Sets a value in shoal's own TOML file, under [haproxy.backend.NAME], or under [haproxy] if `backend` is empty.
struct SettingEdit {
  std::string backend;
  std::string key;
  std::string value;
};

/// Returns a backend's name for use in a TOML key, quoted if necessary.
[[nodiscard]] std::string toml_key(std::string_view name);

/// Applies `edits`, which must all be for the same file. Duplicates are applied only once. A replacement does nothing
/// if the line does not contain the text to replace.
void apply_edits(std::vector<ConfigEdit> edits, EditedText& text);

}  // namespace shoal::haproxy
