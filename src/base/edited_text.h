// EditedText edits a file's text line by line, and produces a unified diff against the original. Each line records its
// original position, so the diff takes linear time. Line numbers start at 1, and insertions and removals do not change
// them until commit().
#pragma once

#include <cstddef>
#include <map>
#include <string>
#include <string_view>
#include <vector>

namespace shoal {

class EditedText {
 public:
  explicit EditedText(std::string_view original = {});

  [[nodiscard]] std::size_t lines() const { return lines_.size(); }
  /// Returns the line without its line ending, or an empty string if there is no such line.
  [[nodiscard]] std::string_view line(std::size_t number) const;
  [[nodiscard]] std::string_view indentation(std::size_t number) const;

  /// Returns true if the line was not in the original text.
  [[nodiscard]] bool is_inserted(std::size_t number) const { return lines_.at(number - 1).origin == 0; }

  void replace(std::size_t number, std::string_view text);
  void remove(std::size_t number);
  /// Inserts a line after line `number`, or at the top if `number` is 0. Lines inserted at the same position appear in
  /// the order of the calls. The new line uses the same line ending as its neighbours.
  void insert_after(std::size_t number, std::string_view text);
  /// Gives the last line a line ending if it has none.
  void end_last_line();
  void commit();

  [[nodiscard]] std::string text() const;
  /// Returns the hunks of a unified diff, or an empty string if nothing has changed. Lines for which `is_secret`
  /// returns true are never shown as context.
  [[nodiscard]] std::string hunks(bool (*is_secret)(std::string_view line)) const;

 private:
  struct Line {
    std::string text;        // The text includes the line ending. It is empty for a removed line.
    std::size_t origin = 0;  // This is the original line number, or 0 for an inserted line.
  };
  /// The original's lines [old_begin, old_end) have become [new_begin, new_end), counted from 0.
  struct Change {
    std::size_t old_begin, old_end, new_begin, new_end;
  };

  [[nodiscard]] std::string_view ending_near(std::size_t number) const;
  [[nodiscard]] std::vector<Change> changes() const;
  void write_hunk(const Change* first, const Change* last, std::size_t context, std::string& out) const;

  std::vector<std::string> original_;
  std::vector<Line> lines_;
  std::multimap<std::size_t, std::string> inserted_;
};

}  // namespace shoal
