#include "haproxy/config/config_edit.h"

#include <algorithm>
#include <map>
#include <set>
#include <utility>

#include "haproxy/config/config_words.h"
#include "haproxy/words.h"

namespace shoal::haproxy {
namespace {

using EditKind = ConfigEdit::Kind;

/// Splits a line into words, keeping their quotes. A leading `#` is skipped, so that the server options in a template's
/// `# shoal: servers OPTIONS` line can be edited too. No other comment line is ever edited.
std::vector<std::string_view> written_words(std::string_view line) {
  std::vector<std::string_view> words;
  for (std::size_t at = line.find_first_not_of(" \t#"); at < line.size() && line[at] != '#';
       at = line.find_first_not_of(" \t\r", at)) {
    const std::size_t begin = at;
    for (char quote = '\0'; at < line.size(); ++at) {
      const char c = line[at];
      if (quote == '\0' && (c == ' ' || c == '\t' || c == '\r' || c == '#')) break;
      if (c == '\\' && quote != '\'') ++at;
      if (c == quote || (quote == '\0' && (c == '"' || c == '\''))) quote = quote == '\0' ? c : '\0';
    }
    words.push_back(line.substr(begin, at - begin));
  }
  return words;
}

bool is_written_as(std::string_view written, std::string_view word) {
  ConfigVariables none;
  const ConfigWords split = split_config_line(written, none);
  return !split.words.empty() && split.words.front() == word;
}

std::string with_words_edited(std::string_view line, const ConfigEdit& edit) {
  const std::vector<std::string_view> words = written_words(line);
  std::string out(line);
  if (words.empty()) return out;
  const auto begin_of = [&](std::size_t i) { return static_cast<std::size_t>(words[i].data() - line.data()); };
  const auto end_of = [&](std::size_t i) { return begin_of(i) + words[i].size(); };
  const auto replace = [&](std::size_t begin, std::size_t end) { return out.replace(begin, end - begin, edit.text); };
  const std::size_t last = words.size() - 1;
  if (edit.kind == EditKind::kAppend) return out.insert(end_of(last), " " + edit.text);
  if (edit.kind == EditKind::kComment)
    return line.find('#', end_of(last)) == std::string_view::npos ? out.insert(end_of(last), "  # " + edit.text) : out;
  if (edit.kind == EditKind::kRewrite) {
    return edit.text.empty() ? out.insert(begin_of(0), "#") : replace(begin_of(0), end_of(last));
  }
  if (edit.kind == EditKind::kReplaceWord)
    return edit.values > last ? out : replace(begin_of(edit.values), end_of(edit.values));
  if (edit.kind == EditKind::kReplaceText) {
    for (std::size_t at = end_of(last); (at = line.substr(0, at).rfind(edit.old)) != std::string_view::npos;) {
      out.replace(at, edit.old.size(), edit.text);
    }
    return out;
  }
  for (std::size_t i = last; i > 0; --i) {
    if (i + edit.values > last || !is_written_as(words[i], edit.old)) continue;
    if (edit.text.empty() && last == 1 + edit.values) return out.insert(begin_of(0), "#");
    return replace(edit.text.empty() ? end_of(i - 1) : begin_of(i), end_of(i + edit.values));
  }
  return out;
}

/// Finds the position and the indentation for new lines.
class ConfigLayout {
 public:
  explicit ConfigLayout(const EditedText& text) : text_(text), opened_by_(text.lines() + 2) {
    std::size_t open = 0;
    for (std::size_t number = 1; number <= text.lines(); ++number) {
      const std::string_view line = content(number);
      opened_by_[number] = open;
      if (line.starts_with(".if")) open = number;
      if (line.starts_with(".endif")) closed_at_[std::exchange(open, opened_by_[open])] = number;
      if (usual_indentation_.empty() && !line.empty() && line[0] != '#') usual_indentation_ = text.indentation(number);
    }
    if (usual_indentation_.empty()) usual_indentation_ = "    ";
  }

  /// Returns the number of the line after which the new lines go.
  [[nodiscard]] std::size_t place_of(const ConfigEdit& edit) const {
    std::size_t at = edit.line;
    while (opened_by_[at] > edit.header) at = opened_by_[at];
    // If the edit refers to a comment line, that line is the marker `# shoal: servers`. The lines below the marker are
    // reserved for shoal's generated `server` lines, so even kInsertBelow inserts above it.
    if (edit.kind == EditKind::kInsertBelow && !content(at).starts_with('#')) {
      const auto end = closed_at_.find(at);
      return end == closed_at_.end() ? at : end->second;
    }
    while (content(at - 1).starts_with('#')) --at;
    return at - 1;
  }

  [[nodiscard]] std::string indentation_of(const ConfigEdit& edit) const {
    return edit.first_line == 0 ? usual_indentation_ : std::string(text_.indentation(edit.first_line));
  }

  [[nodiscard]] std::string_view content(std::size_t number) const {
    return text_.line(number).substr(text_.indentation(number).size());
  }

 private:
  const EditedText& text_;
  std::vector<std::size_t> opened_by_;  // Maps each line number to that of the enclosing `.if`, or to 0.
  std::map<std::size_t, std::size_t> closed_at_;
  std::string usual_indentation_;
};

void insert_lines(const ConfigEdit& edit, const ConfigLayout& layout, EditedText& text) {
  const std::size_t place = layout.place_of(edit);
  const bool is_section = edit.kind == EditKind::kAddSection;
  const std::string indentation = layout.indentation_of(edit);
  bool is_above_header = is_section;
  for (const std::string& line : split_list(edit.text, '\n')) {
    text.insert_after(place, is_above_header ? line : indentation + line);
    is_above_header = is_above_header && line[0] == '#';
  }
  if (is_section) text.insert_after(place, "");
}

/// Returns the first line of a new section that is not a comment.
std::string header_of(std::string_view section) {
  for (const std::string& line : split_list(section, '\n')) {
    if (line[0] != '#') return line;
  }
  return {};
}

/// Merges two versions of the same new section by appending `more` to `section`, without the leading lines that they
/// have in common.
void add_further_lines(std::string_view more, std::string& section) {
  const auto differs = std::mismatch(more.begin(), more.end(), section.begin(), section.end()).first;
  if (differs != more.end()) section += more.substr(more.rfind('\n', differs - more.begin()));
}

}  // namespace

std::string toml_key(std::string_view name) {
  const bool is_bare = std::all_of(name.begin(), name.end(), [](char c) { return is_in_variable_name(c) || c == '-'; });
  return is_bare ? std::string(name) : '"' + std::string(name) + '"';
}

void apply_edits(std::vector<ConfigEdit> edits, EditedText& text) {
  if (edits.empty()) return;
  std::set<std::pair<std::uint32_t, std::string>> seen;
  std::erase_if(edits, [&](const ConfigEdit& edit) {
    const std::size_t last = text.lines() + (edit.kind == EditKind::kAddSection ? 1 : 0);
    return edit.line > last || !seen.emplace(edit.line, edit.old + '\n' + edit.text).second;
  });
  const auto inserts = [](const ConfigEdit& edit) { return edit.kind <= EditKind::kAddSection; };
  std::multimap<int, const ConfigEdit*> insertions;
  std::map<std::string, ConfigEdit*> new_sections;  // Edits that add sections with the same header are merged.
  for (ConfigEdit& edit : edits) {
    if (edit.kind == EditKind::kAddSection && edit.text.find('\n') != std::string::npos) {
      const auto [first, is_first] = new_sections.try_emplace(header_of(edit.text), &edit);
      if (!is_first) {
        add_further_lines(edit.text, first->second->text);
        continue;
      }
    }
    if (inserts(edit)) insertions.emplace(edit.rank, &edit);
  }
  const ConfigLayout layout(text);
  for (const auto& insertion : insertions) insert_lines(*insertion.second, layout, text);
  for (const ConfigEdit& edit : edits) {
    if (edit.kind == EditKind::kRemove) {
      text.remove(edit.line);
    } else if (!inserts(edit)) {
      text.replace(edit.line, with_words_edited(text.line(edit.line), edit));
    }
  }
  text.end_last_line();  // HAProxy considers a file truncated if it lacks the final newline.
  text.commit();
}

}  // namespace shoal::haproxy
