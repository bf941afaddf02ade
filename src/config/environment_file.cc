#include "config/environment_file.h"

#include <algorithm>
#include <utility>

#include "base/ascii.h"
#include "base/saved_text.h"
#include "base/utf8.h"

namespace shoal::config {
namespace {

constexpr std::string_view kLineEnds = "\n\r";
constexpr std::string_view kInlineBlanks = " \t";

bool is_variable_letter(char c) { return is_ascii_letter(c) || is_ascii_digit(c) || c == '_'; }

bool is_variable_name(std::string_view name) {
  return !name.empty() && !is_ascii_digit(name[0]) && std::all_of(name.begin(), name.end(), is_variable_letter);
}

std::string_view slip_of_name(std::string_view name) {
  if (name.starts_with("export ")) return "systemd ignores this line; remove the word `export`";
  if (name.starts_with(kByteOrderMark)) return "systemd ignores this line; save the file without a byte-order mark";
  return "systemd ignores this line; write NAME=VALUE, with only letters, digits and _ in the name";
}

class EnvironmentReader {
 public:
  explicit EnvironmentReader(std::string_view bytes) : rest_(bytes) {}

  EnvironmentFile read() {
    bool is_loadable = rest_.find('\0') == std::string_view::npos;
    while (is_loadable) {
      skip(" \t\n\r");
      start_line_ = line_;
      if (rest_.empty()) return std::move(file_);
      if (is_at("#;")) {
        skip_comment();
      } else {
        is_loadable = read_assignment();
      }
    }
    return {{}, {{start_line_, "systemd ignores the whole file, because it is not UTF-8; save it in that encoding"}}};
  }

 private:
  [[nodiscard]] bool is_at(std::string_view letters) const {
    return !rest_.empty() && letters.find(rest_[0]) != std::string_view::npos;
  }
  [[nodiscard]] bool is_at_line_end() const { return rest_.empty() || is_at(kLineEnds); }
  char take() {
    const char c = rest_[0];
    rest_.remove_prefix(1);
    if (c == '\n' || (c == '\r' && !rest_.starts_with('\n'))) ++line_;
    return c;
  }
  void skip(std::string_view letters) {
    while (is_at(letters)) take();
  }
  void note(std::string_view text) {
    if (file_.slips.size() < EnvironmentFile::kSlipsMax) file_.slips.push_back({start_line_, text});
  }

  void skip_comment() {
    bool is_escaped = false;
    while (!is_at_line_end()) is_escaped = take() == '\\' && !is_escaped;
    if (is_escaped && rest_.starts_with('\n'))
      note("systemd before version 254 continues this comment on the next line; remove the final backslash");
  }

  /// Returns false if systemd gives up on the file.
  bool read_assignment() {
    std::string name(1, take());
    while (!is_at_line_end() && !is_at("=")) name += take();
    if (is_at_line_end()) {
      if (!without_byte_order_mark(name).starts_with('#')) note(slip_of_name({}));
      return true;
    }
    take();
    name.erase(name.find_last_not_of(kInlineBlanks) + 1);
    std::string value;
    for (skip(kInlineBlanks); is_at("'\""); skip(kInlineBlanks)) read_quoted(value);
    read_bare(value);
    if (!is_utf8(name) || !is_utf8(value)) return false;
    if (is_variable_name(name)) {
      file_.variables[name] = {std::move(value), start_line_};
    } else {
      note(slip_of_name(name));
    }
    return true;
  }

  void read_quoted(std::string& value) {
    const char quote = take();
    while (!rest_.empty()) {
      const char c = take();
      if (c == quote) return;
      if (c != '\\' || quote == '\'') {
        value += c;
      } else if (is_at("\n")) {
        take();
      } else if (!rest_.empty()) {
        value += is_at("\"\\`$") ? take() : c;
      }
    }
    note("the quotation mark is never closed, so the value takes the rest of the file; close it");
  }

  /// Reads up to the end of the line. Quotation marks are ordinary letters here, and final blanks are dropped.
  void read_bare(std::string& value) {
    std::size_t size = value.size();
    while (!is_at_line_end()) {
      const bool is_blank = is_at(kInlineBlanks);
      const char c = take();
      if (c != '\\') {
        value += c;
      } else if (!rest_.empty()) {
        const bool continues = is_at(kLineEnds);
        const char escaped = take();
        if (!continues) value += escaped;
      }
      if (!is_blank) size = value.size();
    }
    value.resize(size);
  }

  std::string_view rest_;
  std::size_t line_ = 1;
  std::size_t start_line_ = 1;
  EnvironmentFile file_;
};

}  // namespace

EnvironmentFile parse_environment_file(std::string_view bytes) { return EnvironmentReader(bytes).read(); }

bool holds_assignment(std::string_view value) {
  if (value.find_first_of(kLineEnds) != std::string_view::npos) return true;
  // A tag or an option, such as version=2, has neither blanks nor capitals before its equals sign.
  const std::string_view names = value.substr(0, value.rfind('=') + 1);
  return std::any_of(names.begin(), names.end(),
                     [](char c) { return c == ' ' || c == '\t' || (c >= 'A' && c <= 'Z'); });
}

}  // namespace shoal::config
