#include "config/settings_edit.h"

#include <algorithm>
#include <map>
#include <string>
#include <vector>

#include "base/saved_text.h"
#include "config/text.h"

namespace shoal::config {
namespace {

/// A KeyPath holds the parts of a dotted key, each followed by a NUL.
using KeyPath = std::string;

KeyPath below(KeyPath path, std::string_view part) { return std::move(path.append(part).append(1, '\0')); }

/// Formats a KeyPath as a dotted TOML key.
std::string dotted(std::string_view path) {
  std::string out;
  for (const std::string_view part : split(path, '\0')) {
    if (!part.empty()) out.append(out.empty() ? "" : ".").append(haproxy::toml_key(part));
  }
  return out;
}

/// TomlLayout finds the byte offsets of the keys, values and tables in a TOML text.
class TomlLayout {
 public:
  struct Span {
    std::size_t begin = 0;
    std::size_t end = 0;
  };
  struct Value {
    Span last_key;
    Span value;
  };
  /// A Table records where a new key can be inserted into a TOML table.
  struct Table {
    Span last_entry;  // If the table has no entries, this is the span of its header.
    // This is the length of the KeyPath prefix that the enclosing [header] or braces already imply. A key that we
    // insert into this table is written without that prefix.
    std::size_t scope = 0;
    bool is_inline = false;
  };

  explicit TomlLayout(std::string_view text) : text_(text), at_(text.size() - without_byte_order_mark(text).size()) {
    KeyPath table;
    for (skip_blanks(); at_ < text_.size(); skip_blanks()) {
      const std::size_t begin = at_;
      if (next() != '[') {
        read_entry(table, 0);
        continue;
      }
      while (next() == '[') ++at_;
      Span unused;
      table = read_key({}, unused);
      while (next() == ']') ++at_;
      tables[table] = {{begin, at_}, table.size(), false};
    }
  }

  std::map<KeyPath, Value> values;
  std::map<KeyPath, Table> tables;

 private:
  static constexpr int kDepthMax = 32;

  [[nodiscard]] char next() const { return at_ < text_.size() ? text_[at_] : '\0'; }
  void skip_to(std::string_view marks) { at_ = std::min(text_.find_first_of(marks, at_), text_.size()); }
  void skip(std::string_view marks) { at_ = std::min(text_.find_first_not_of(marks, at_), text_.size()); }
  void advance(std::size_t count) { at_ = std::min(at_ + count, text_.size()); }

  void skip_blanks() {
    for (skip(" \t\r\n,"); next() == '#'; skip(" \t\r\n,")) skip_to("\n");
  }

  void skip_string() {
    const char quote = next();
    const std::string marks(text_.substr(at_, 3) == std::string(3, quote) ? 3 : 1, quote);
    advance(marks.size());
    while (at_ < text_.size() && !text_.substr(at_).starts_with(marks)) advance(quote == '"' && next() == '\\' ? 2 : 1);
    skip(marks);
  }

  KeyPath read_key(KeyPath path, Span& last) {
    for (;; ++at_) {
      skip(" \t");
      last.begin = at_;
      next() == '"' || next() == '\'' ? skip_string() : skip_to(" \t\r\n.=]");
      last.end = at_;
      path = below(std::move(path), unquoted(text_.substr(last.begin, last.end - last.begin)));
      skip(" \t");
      if (next() != '.') return path;
    }
  }

  void read_entry(const KeyPath& table, int depth) {
    const std::size_t begin = at_;
    Value entry;
    const KeyPath path = read_key(table, entry.last_key);
    advance(1);
    skip(" \t");
    entry.value.begin = at_;
    read_value(path, depth + 1);
    entry.value.end = at_;
    values[path] = entry;
    for (std::size_t end = path.size() - 1; end > 0 && end >= table.size(); --end) {
      if (path[end - 1] == '\0') tables[path.substr(0, end)] = {{begin, at_}, table.size(), depth > 0};
    }
  }

  void read_value(const KeyPath& path, int depth) {
    const char first = next();
    if (first == '"' || first == '\'') return skip_string();
    advance(1);
    if ((first != '[' && first != '{') || depth > kDepthMax) return skip_to(" \t\r\n,#]}");
    if (first == '{') tables[path] = {{at_, at_}, path.size(), true};
    for (skip_blanks(); at_ < text_.size() && next() != ']' && next() != '}'; skip_blanks()) {
      first == '{' ? read_entry(path, depth) : read_value(path, depth + 1);
    }
    advance(1);
  }

  std::string_view text_;
  std::size_t at_;
};

class SettingsEditor {
 public:
  explicit SettingsEditor(EditedText& text) : text_(text), source_(text.text()), layout_(source_) {
    for (std::size_t at = 0; at < source_.size(); ++at) {
      if (at == 0 || source_[at - 1] == '\n') line_starts_.push_back(at);
    }
  }

  void set(const haproxy::SettingEdit& edit) {
    const KeyPath table = table_of(edit.backend);
    const KeyPath path = below(table, edit.key);
    const std::string value = in_quotes(edit.value);
    if (const auto old = layout_.values.find(path); old != layout_.values.end()) {
      replacements_[old->second.value.begin] = {old->second.value.end, value};
      return;
    }
    for (std::size_t size = table.size(); size > 0; --size) {
      const auto found = layout_.tables.find(table.substr(0, size));
      // If the key's own table is missing, we normally append a new [header] for it. TOML forbids that for a child of
      // an inline table, so in that case we add a dotted key to the inline table.
      if (found == layout_.tables.end() || (size < table.size() && !found->second.is_inline)) continue;
      return add_entry(found->second, dotted(std::string_view(path).substr(found->second.scope)) + " = " + value);
    }
    new_tables_[table].push_back(edit.key + " = " + value);
  }

  void finish() {
    // Apply the replacements from last to first, so that the remaining offsets stay valid.
    for (auto one = replacements_.rbegin(); one != replacements_.rend(); ++one) {
      const std::size_t first = line_of(one->first);
      const std::size_t last = line_of(one->second.end);
      const std::string_view tail = text_.line(last);
      std::string line(text_.line(first).substr(0, one->first - line_starts_[first - 1]));
      line.append(one->second.text)
          .append(tail.substr(std::min(one->second.end - line_starts_[last - 1], tail.size())));
      text_.replace(first, line);
      for (std::size_t number = first + 1; number <= last; ++number) text_.remove(number);
    }
    bool needs_gap = !text_.line(text_.lines()).empty();
    for (const auto& [table, entries] : new_tables_) {
      if (needs_gap) text_.insert_after(text_.lines(), "");
      needs_gap = true;
      text_.insert_after(text_.lines(), "[" + dotted(table) + "]");
      for (const std::string& entry : entries) text_.insert_after(text_.lines(), entry);
    }
    text_.commit();
  }

 private:
  struct Replacement {
    std::size_t end = 0;
    std::string text;
  };

  [[nodiscard]] std::size_t line_of(std::size_t offset) const {
    return std::upper_bound(line_starts_.begin(), line_starts_.end(), offset) - line_starts_.begin();
  }

  KeyPath table_of(std::string_view backend) {
    KeyPath haproxy = below({}, "haproxy");
    if (backend.empty()) return haproxy;
    if (KeyPath alias = below(below(haproxy, "pool"), backend); layout_.tables.contains(alias)) return alias;
    // In TOML, haproxy.backend cannot be both a string and a table. We need the table, so we rename an existing string
    // to its alias, default_backend.
    const KeyPath backends = below(haproxy, "backend");
    if (const auto value = layout_.values.find(backends);
        value != layout_.values.end() && !layout_.tables.contains(backends)) {
      replacements_[value->second.last_key.begin] = {value->second.last_key.end, "default_backend"};
    }
    return below(backends, backend);
  }

  void add_entry(const TomlLayout::Table& table, const std::string& entry) {
    const TomlLayout::Span last = table.last_entry;
    if (!table.is_inline) {
      return text_.insert_after(line_of(last.end), std::string(text_.indentation(line_of(last.begin))) + entry);
    }
    Replacement& added = replacements_[last.end];
    added.end = last.end;
    added.text.append(last.begin == last.end && added.text.empty() ? " " : ", ").append(entry);
  }

  EditedText& text_;
  const std::string source_;
  const TomlLayout layout_;
  std::vector<std::size_t> line_starts_;
  std::map<std::size_t, Replacement> replacements_;  // The key is the offset at which the replacement starts.
  std::map<KeyPath, std::vector<std::string>> new_tables_;
};

}  // namespace

void edit_settings(std::span<const haproxy::SettingEdit> edits, EditedText& text) {
  SettingsEditor editor(text);
  for (const haproxy::SettingEdit& edit : edits) editor.set(edit);
  editor.finish();
}

}  // namespace shoal::config
