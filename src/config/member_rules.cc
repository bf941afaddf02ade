#include "config/member_rules.h"

#include <algorithm>
#include <utility>

#include "config/text.h"
#include "config/values.h"

namespace shoal::config {
namespace {

/// Returns true if a tag's value looks like a regular expression. Users may expect those to work because the `serf`
/// tool accepts them, but we compare values literally, so the rule would match no task.
bool looks_like_pattern(std::string_view value) {
  return value.find_first_of("*|") != std::string_view::npos || value.front() == '^' || value.back() == '$';
}

std::string read_tag_rule(std::string_view text, PoolMembers& out) {
  const std::size_t equals = std::min(text.find('='), text.size());
  const std::string_view name = trimmed(text.substr(0, equals));
  const std::string_view value = equals == text.size() ? std::string_view() : unquoted(text.substr(equals + 1));
  if (name.empty() || value.empty()) return "names no tag with a value; write tag team=web";
  if (looks_like_pattern(value))
    return "looks like a pattern, but tag values are compared literally; write one rule for each value";
  return read_tag_name_and_value(name, value, out.tags.emplace_back());
}

}  // namespace

bool is_tag_rule(std::string_view text) {
  return text.size() > 3 && lowered(text.substr(0, 3)) == "tag" && (text[3] == ' ' || text[3] == '\t');
}

std::string read_member_rules(const Words& words, PoolMembers& out) {
  for (const std::string& word : words) {
    std::string wrong;
    if (is_tag_rule(word)) {
      wrong = read_tag_rule(trimmed(std::string_view(word).substr(3)), out);
    } else if (const auto range = Cidr::parse(word)) {
      out.ranges.push_back(*range);
    } else {
      wrong = "is neither an address range nor a tag; write 10.1.0.0/16, 10.1.0.7 or tag team=web";
    }
    if (!wrong.empty()) return in_quotes(word) + " " + wrong;
    out.text += (out.text.empty() ? "" : ", ") + word;
  }
  return {};
}

}  // namespace shoal::config
