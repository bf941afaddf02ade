#include "config/misspelt_variables.h"

#include <algorithm>
#include <cstdint>
#include <optional>

#include "config/text.h"
#include "config/words.h"

namespace shoal::config {
namespace {

constexpr std::string_view kOwnPrefix = "shoal_";
constexpr std::size_t kVariableNameBytesMax = 128;
/// A name shorter than this is one slip away from many words, as `bind` is from `bin`.
constexpr std::size_t kDistinctNameSize = 5;

/// Returns the name in lower case, without `export` in front, and without what is not ASCII, such as a byte order mark.
std::string plain_name(std::string_view name) {
  constexpr std::string_view kExport = "export ";
  std::string ascii = lowered(name);
  std::erase_if(ascii, [](char c) { return static_cast<unsigned char>(c) >= 0x80; });
  name = trimmed(ascii);
  return std::string(name.starts_with(kExport) ? trimmed(name.substr(kExport.size())) : name);
}

std::string_view after_first_word(std::string_view name) { return name.substr(name.find('_') + 1); }

/// Returns the number of slips that turn `known` into `name`, unless they are too many for a misspelling.
std::optional<std::size_t> slips_between(std::string_view name, std::string_view known) {
  const std::size_t slips = edit_distance(name, known);
  if (slips <= 1) return slips;
  // WORKER_ID is as close to WORKER_DIR as ROUTE_OPTS is to ROUTE_OPTION, but its last word is another word.
  const auto last_initial = [](std::string_view text) { return text.substr(text.rfind('_') + 1, 1); };
  const bool is_near = slips <= std::max(name.size(), known.size()) / 4 && last_initial(name) == last_initial(known);
  return is_near ? std::optional(slips) : std::nullopt;
}

/// Returns true if `name` has the setting's last part, but no section or the wrong one, like `proxy_require_token`.
bool is_misplaced(std::string_view name, const Setting& setting) {
  const std::string_view last = last_part(setting.key);
  if (last.size() < kDistinctNameSize && !setting.secret) return false;
  if (name == last) return true;
  const std::string section = std::string(name.substr(0, name.find('_'))) + ".";
  const auto is_in_section = [&section](const Setting& other) { return other.key.starts_with(section); };
  return after_first_word(name) == last && std::any_of(settings().begin(), settings().end(), is_in_section);
}

}  // namespace

std::string meant_variable(std::string_view name, std::string_view value) {
  if (name.size() > kVariableNameBytesMax) return {};
  const std::string plain = plain_name(name);
  const bool has_prefix = plain.starts_with(kOwnPrefix);
  // People switch a variable off by putting a letter in front of it.
  if (!plain.starts_with('s') || edit_distance(plain.substr(0, kOwnPrefix.size()), kOwnPrefix) > 2) return {};
  std::string meant;
  std::size_t fewest = SIZE_MAX;
  for (const Setting& setting : settings()) {
    for (const std::string& variable : {short_variable_of(setting), variable_of(setting)}) {
      if (variable.empty()) continue;
      const std::string known = lowered(variable);
      // A slip in the prefix leaves room for no other, or the variable is more likely another program's.
      if (!has_prefix && edit_distance(plain, known) == 1) return variable;
      const auto slips = has_prefix ? slips_between(after_first_word(plain), after_first_word(known)) : std::nullopt;
      if (!slips || *slips >= fewest) continue;
      // A short name counts only if the value suits the setting too, which SHOAL_BIN=/usr/bin/shoal does not.
      if (*slips > 0 && after_first_word(known).size() < kDistinctNameSize && !takes_text(setting, value)) continue;
      fewest = *slips;
      meant = variable;
    }
  }
  if (!meant.empty() || !has_prefix) return meant;
  for (const Setting& setting : settings()) {
    if (variable_of(setting).empty() || !is_misplaced(after_first_word(plain), setting)) continue;
    if (takes_text(setting, value)) return variable_of(setting);
  }
  return {};
}

bool is_injected(std::string_view name, std::string_view value) {
  const auto has = [name](std::string_view part) { return name.find(part) != std::string_view::npos; };
  const bool is_url = value.starts_with("tcp://") || value.starts_with("udp://") || value.starts_with("sctp://");
  const bool is_of_port = has("_PORT_") && (has("_TCP") || has("_UDP") || has("_SCTP"));
  return (name.ends_with("_PORT") && is_url) || is_of_port || name.ends_with("_SERVICE_HOST") || has("_SERVICE_PORT") ||
         (name.ends_with("_NAME") && value.starts_with('/'));
}

bool takes_text(const Setting& setting, std::string_view text) {
  Words words;
  Config config;
  return words_from_text(setting, text, words).empty() && !words.empty() && tidy_words(setting, words).empty() &&
         setting.apply(setting, words, {config}).empty();
}

}  // namespace shoal::config
