#include "haproxy/config/config_words.h"

#include <algorithm>
#include <charconv>
#include <utility>

namespace shoal::haproxy {
namespace {

bool separates_words(char c) { return c == ' ' || (c >= '\t' && c <= '\r'); }

class LineSplitter {
 public:
  LineSplitter(std::string_view line, ConfigVariables& variables) : rest_(line), variables_(variables) {}

  ConfigWords split() {
    while (!rest_.empty()) {
      const char c = rest_.front();
      rest_.remove_prefix(1);
      if (c == '\0' || c == '\r' || (c == '#' && quote_ == '\0')) break;
      if (quote_ == '\0' && (c == '"' || c == '\'')) {
        quote_ = c;
        may_be_no_word_ = false;
      } else if (c == quote_) {
        quote_ = '\0';
        is_in_word_ = is_in_word_ || !may_be_no_word_;  // An empty pair of quotes still counts as a word.
      } else if (c == '\\' && quote_ != '\'') {
        add(escaped());
      } else if (c == '$' && quote_ == '"') {
        expand();
      } else if (quote_ == '\0' && separates_words(c)) {
        end_word();
      } else {
        add(c);
      }
    }
    end_word();
    return std::move(out_);
  }

 private:
  void add(char c) {
    word_ += c;
    is_in_word_ = true;
  }

  void end_word() {
    if (is_in_word_ && out_.words.size() < ConfigWords::kMaxWords) {
      out_.words.emplace_back(word_.c_str());  // c_str() truncates the word at an escaped \x00, as HAProxy does.
    }
    word_.clear();
    is_in_word_ = false;
  }

  bool skip(std::string_view text) {
    if (!rest_.starts_with(text)) return false;
    rest_.remove_prefix(text.size());
    return true;
  }

  /// Consumes the escape sequence after a backslash and returns the character that it stands for. If the sequence is
  /// not valid, this consumes nothing and returns the backslash.
  char escaped() {
    constexpr std::string_view kWritten = " \\#'\"tnr$";
    constexpr std::string_view kMeant = " \\#'\"\t\n\r$";
    if (rest_.size() >= 3 && rest_.front() == 'x') {
      unsigned char byte = 0;
      const char* const end = rest_.data() + 3;
      if (std::from_chars(rest_.data() + 1, end, byte, 16).ptr != end) return '\\';
      rest_.remove_prefix(3);
      return static_cast<char>(byte);
    }
    const std::size_t index = rest_.empty() ? std::string_view::npos : kWritten.find(rest_.front());
    if (index == std::string_view::npos || (rest_.front() == '$' && quote_ == '\0')) return '\\';
    rest_.remove_prefix(1);
    return kMeant[index];
  }

  /// Expands the variable reference after a `$`: NAME, {NAME}, {NAME-default}, {NAME[*]} or {NAME[*]-default}.
  void expand() {
    const bool has_braces = skip("{");
    std::size_t length = rest_.starts_with('.') ? 1 : 0;
    while (length < rest_.size() && is_in_variable_name(rest_[length])) ++length;
    const std::string_view name = rest_.substr(0, length);
    rest_.remove_prefix(length);
    const bool is_word_list = has_braces && skip("[*]");

    const ConfigVariable& variable = variables_.read(name);
    std::optional<std::string_view> value = variable.value;
    if (has_braces && skip("-")) {
      const std::string_view fallback = rest_.substr(0, rest_.find('}'));
      rest_.remove_prefix(fallback.size());
      if (!value) value = fallback;
    }
    if (has_braces) skip("}");
    if (is_word_list && (value ? variables_.skips_empty_list : variables_.skips_unset_list)) may_be_no_word_ = true;

    const bool fits = !value || value->size() <= variables_.bytes_left;
    out_.is_certain = out_.is_certain && variable.is_certain && fits;
    if (value && fits) {
      variables_.bytes_left -= value->size();
      for (const char c : *value) is_word_list&& separates_words(c) ? end_word() : add(c);
    } else if (!(variable.is_certain && fits) && !is_directive()) {
      // If the value is unknown, keep the text `$NAME`. Directives such as `.if` get an empty string instead, so that
      // their condition can still be evaluated.
      add('$');
      word_ += name;
    }
  }

  [[nodiscard]] bool is_directive() const { return !out_.words.empty() && out_.words.front().starts_with('.'); }

  std::string_view rest_;
  ConfigVariables& variables_;
  ConfigWords out_;
  std::string word_;
  char quote_ = '\0';
  bool is_in_word_ = false;
  // This is true if the current quoted string contains a "${NAME[*]}" that may expand to zero words.
  bool may_be_no_word_ = false;
};

}  // namespace

ConfigVariable& ConfigVariables::entry(std::string_view name) {
  const auto [found, is_new] = by_name.try_emplace(std::string(name));
  if (is_new) found->second.is_certain = others_are_unset;
  return found->second;
}

const ConfigVariable& ConfigVariables::read(std::string_view name) {
  ConfigVariable& variable = entry(name);
  variable.was_read = true;
  return variable;
}

ConfigWords split_config_line(std::string_view line, ConfigVariables& variables) {
  return LineSplitter(line, variables).split();
}

}  // namespace shoal::haproxy
