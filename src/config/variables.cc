#include "config/variables.h"

#include <algorithm>

#include "base/ascii.h"
#include "config/limits.h"
#include "config/text.h"

namespace shoal::config {
namespace {

/// Returns the NAME in NAME=VALUE, or "" if `word` has another form. Dots and dashes are allowed because Java programs
/// use them in names.
std::string_view variable_name_in(std::string_view word) {
  const auto is_allowed = [](char c) {
    return is_ascii_letter(c) || is_ascii_digit(c) || c == '_' || c == '.' || c == '-';
  };
  const auto size = static_cast<std::size_t>(std::find_if_not(word.begin(), word.end(), is_allowed) - word.begin());
  return word.substr(size).starts_with('=') ? word.substr(0, size) : std::string_view();
}

bool describes_workers_socket(std::string_view name) {
  return name == "SHOAL_ADDR" || name == "SHOAL_PORT" || name.starts_with("SHOAL_PORT_") ||
         name.starts_with("SHOAL_LISTENER_FD") || name == "LISTEN_FDS" || name == "LISTEN_PID" ||
         name == "LISTEN_FDNAMES" || name == "NOTIFY_SOCKET";
}

}  // namespace

Words variables_from_text(std::string_view text) {
  text = unquoted(text);
  Words words;
  if (parse_json_strings(text, words)) return words;
  words.clear();
  for (const std::string_view part : split(text, ',')) {
    const std::string_view word = part.substr(std::min(part.find_first_not_of(' '), part.size()));
    if (words.empty() || !variable_name_in(word).empty()) {
      words.emplace_back(word);
    } else {
      words.back().append(",").append(part);
    }
  }
  return words;
}

std::string check_variables(const Words& words) {
  for (const std::string& word : words) {
    const std::string name(variable_name_in(word));
    if (name.empty()) return "has an entry that is not NAME=VALUE; a name consists of A-Z a-z 0-9 _ . -";
    if (word.find('\0') != std::string::npos) return "has a NUL in the value of " + name;
    if (describes_workers_socket(name)) return "sets " + name + ", which shoal gives to the worker itself; remove it";
  }
  return check_entry_count(words.size(), kListEntriesMax);
}

void merge_variables(const Words& stronger, Words& words) {
  for (const std::string& word : stronger) {
    const std::string_view start = std::string_view(word).substr(0, word.find('=') + 1);
    std::erase_if(words, [start](const std::string& known) { return known.starts_with(start); });
    words.push_back(word);
  }
}

Words without_values(const Words& words) {
  Words out;
  for (const std::string& word : words) {
    const std::string name(variable_name_in(word));
    out.push_back(name.empty() ? "(secret)" : name + "=(secret)");
  }
  return out;
}

}  // namespace shoal::config
