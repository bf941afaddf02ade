#include "base/edited_text.h"

#include <algorithm>
#include <utility>

#include "base/check.h"

namespace shoal {
namespace {

constexpr std::size_t kContextLines = 3;

std::string_view line_ending_of(std::string_view line) {
  if (line.ends_with("\r\n")) return "\r\n";
  return line.ends_with('\n') ? "\n" : "";
}

void write_diff_line(char mark, std::string_view line, std::string& out) {
  out.append(1, mark).append(line);
  if (!line.ends_with('\n')) out += "\n\\ No newline at end of file\n";
}

/// Formats a range for a hunk header. In a unified diff, an empty range has the number of the preceding line.
std::string hunk_range(std::size_t begin, std::size_t end) {
  return std::to_string(begin == end ? begin : begin + 1) + ',' + std::to_string(end - begin);
}

}  // namespace

EditedText::EditedText(std::string_view original) {
  while (!original.empty()) {
    const std::size_t size = std::min(original.find('\n'), original.size() - 1) + 1;
    original_.emplace_back(original.substr(0, size));
    lines_.push_back({original_.back(), original_.size()});
    original.remove_prefix(size);
  }
}

std::string_view EditedText::line(std::size_t number) const {
  if (number == 0 || number > lines_.size()) return {};
  const std::string_view text = lines_[number - 1].text;
  return text.substr(0, text.size() - line_ending_of(text).size());
}

std::string_view EditedText::indentation(std::size_t number) const {
  return line(number).substr(0, line(number).find_first_not_of(" \t"));
}

std::string_view EditedText::ending_near(std::size_t number) const {
  for (const std::size_t near : {number, number - 1, std::size_t{1}}) {
    const std::string_view ending = near - 1 < lines_.size() ? line_ending_of(lines_[near - 1].text) : "";
    if (!ending.empty()) return ending;
  }
  return "\n";
}

void EditedText::replace(std::size_t number, std::string_view text) {
  std::string& whole = lines_.at(number - 1).text;
  whole = std::string(text).append(line_ending_of(whole));
}

void EditedText::remove(std::size_t number) { lines_.at(number - 1).text.clear(); }

void EditedText::insert_after(std::size_t number, std::string_view text) {
  SHOAL_ASSERT(number <= lines_.size());
  inserted_.emplace(number, std::string(text).append(ending_near(number)));
  if (number == lines_.size()) end_last_line();
}

void EditedText::end_last_line() {
  if (lines_.empty() || lines_.back().text.empty() || lines_.back().text.ends_with('\n')) return;
  lines_.back().text += ending_near(lines_.size());
}

void EditedText::commit() {
  std::vector<Line> all;
  auto next = inserted_.begin();
  for (std::size_t i = 0; i <= lines_.size(); ++i) {
    for (; next != inserted_.end() && next->first == i; ++next) all.push_back({std::move(next->second), 0});
    if (i < lines_.size() && !lines_[i].text.empty()) all.push_back(std::move(lines_[i]));
  }
  lines_ = std::move(all);
  inserted_.clear();
}

std::string EditedText::text() const {
  std::string out;
  for (const Line& one : lines_) out += one.text;
  return out;
}

std::vector<EditedText::Change> EditedText::changes() const {
  std::vector<Change> out;
  std::size_t old_at = 0;
  std::size_t new_at = 0;
  for (std::size_t i = 0; i <= lines_.size(); ++i) {
    const bool is_end = i == lines_.size();
    const std::size_t origin = is_end ? original_.size() + 1 : lines_[i].origin;
    if (!is_end && (origin == 0 || original_[origin - 1] != lines_[i].text)) continue;
    if (old_at != origin - 1 || new_at != i) out.push_back({old_at, origin - 1, new_at, i});
    old_at = origin;
    new_at = i + 1;
  }
  return out;
}

void EditedText::write_hunk(const Change* first, const Change* last, std::size_t context, std::string& out) const {
  const std::size_t before = std::min(context, first->old_begin);
  const std::size_t after = std::min(context, original_.size() - last->old_end);
  out.append("@@ -").append(hunk_range(first->old_begin - before, last->old_end + after));
  out.append(" +").append(hunk_range(first->new_begin - before, last->new_end + after)).append(" @@\n");
  std::size_t at = first->old_begin - before;
  for (const Change* change = first; change <= last; ++change) {
    for (; at < change->old_end; ++at) write_diff_line(at < change->old_begin ? ' ' : '-', original_[at], out);
    for (std::size_t i = change->new_begin; i < change->new_end; ++i) write_diff_line('+', lines_[i].text, out);
  }
  for (; at < last->old_end + after; ++at) write_diff_line(' ', original_[at], out);
}

std::string EditedText::hunks(bool (*is_secret)(std::string_view line)) const {
  const auto hides = [&](std::size_t index) { return index < original_.size() && is_secret(original_[index]); };
  const auto are_near = [&](const Change& one, const Change& next) {
    std::size_t at = one.old_end;
    while (at < next.old_begin && at - one.old_end < 2 * kContextLines && !hides(at)) ++at;
    return at == next.old_begin;
  };
  const std::vector<Change> all = changes();
  std::string out;
  for (std::size_t first = 0, last = 0; first < all.size(); first = ++last) {
    while (last + 1 < all.size() && are_near(all[last], all[last + 1])) ++last;
    // Use the same amount of context before and after the change. If the amounts differ, `patch` assumes that the hunk
    // is at the start or the end of the file.
    std::size_t context = 0;
    while (context < kContextLines && !hides(all[first].old_begin - context - 1) &&
           !hides(all[last].old_end + context)) {
      ++context;
    }
    write_hunk(&all[first], &all[last], context, out);
  }
  return out;
}

}  // namespace shoal
