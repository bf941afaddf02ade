#include "haproxy/advice/server_counts.h"

#include <algorithm>

#include "haproxy/words.h"

namespace shoal::haproxy {
namespace {

// At most this many ServerCounts are kept per line and per ACL. This bounds memory, because an ACL's ServerCounts are
// copied for every rule that uses the ACL.
constexpr std::size_t kCountsOfAclMax = 32;

/// Returns the name of the backend that the fetch or converter at `word[at]` refers to, or an empty string if the name
/// is computed at run time. On entry `text` is the keyword ("nbsrv"), and on return the whole expression
/// ("nbsrv(web)").
std::string_view counted_backend(std::string_view word, std::size_t at, std::string_view own, std::string_view& text) {
  const std::size_t end = at + text.size();
  if (at > 0 && word[at - 1] == ',') {
    const std::size_t begin = word.rfind('[', at) + 1;
    const std::string_view input = word.substr(begin, at - begin);
    if (input.size() < 6 || !input.starts_with("str(") || input.find(')') != input.size() - 2) {
      // Keep the leading comma, which distinguishes the converter from the fetch of the same name.
      text = word.substr(at - 1, end - at + 1);
      return {};
    }
    text = word.substr(begin, end - begin);
    return input.substr(4, input.size() - 6);
  }
  const std::size_t close = word.find(')', end);
  if (word.substr(end, 1) != "(" || close == std::string_view::npos) return own;
  text = word.substr(at, close + 1 - at);
  return close == end + 1 ? own : word.substr(end + 1, close - end - 1);
}

bool is_rule_of_shoal(const ConfigLine& line) {
  return line.mentions("lua.shoal_hold") || line.word(1) == "pause" || line.mentions("txn.shoal_backend),nbsrv") ||
         line.mentions("set-var(txn.shoal_") || (line.word(0) == "use-server" && line.mentions("stopping"));
}

}  // namespace

std::vector<ServerCount> counts_in(ConfigReview& review, const ConfigSection& section, const ConfigLine& line) {
  std::vector<ServerCount> out;
  for (std::size_t i = 2; i <= line.words.size(); ++i) {
    const std::string_view word = line.word(i - 1);
    const bool asks_if_it_exists = line.word(i) == "-m" && line.word(i + 1) == "found";
    if (asks_if_it_exists || (i == 2 && line.word(0) == "acl")) continue;
    for (const std::string_view fetch : {"nbsrv", "connslots", "be_conn_free"}) {
      for (std::size_t at = 0; out.size() < kCountsOfAclMax && (at = word.find(fetch, at)) != std::string_view::npos;
           ++at) {
        const std::string_view after = word.substr(at + fetch.size(), 1);
        if ((at > 0 && word[at - 1] != '[' && word[at - 1] != ',') || !(after.empty() || is_one_of(after, "( , ]")))
          continue;
        ServerCount count{fetch, nullptr, &line, fetch};
        const std::string_view name = counted_backend(word, at, section.name, count.text);
        if (!name.empty()) count.backend = review.backend(name);
        if (name.empty() || count.backend != nullptr) out.push_back(count);
      }
    }
  }
  return out;
}

std::vector<CountingRule> counting_rules(ConfigReview& review, const ConfigSection& section,
                                         const std::vector<const ConfigLine*>& lines) {
  // Collect all ACLs first, because an `acl` line below a rule can still extend an ACL that the rule uses.
  std::map<std::string_view, std::vector<ServerCount>> acls;
  for (const ConfigLine* line : lines) {
    if (line->word(0) != "acl") continue;
    for (const ServerCount& count : counts_in(review, section, *line)) {
      if (acls[line->word(1)].size() < kCountsOfAclMax) acls[line->word(1)].push_back(count);
    }
  }
  std::vector<CountingRule> out;
  for (std::size_t i = 0; i < lines.size(); ++i) {
    const ConfigLine& line = *lines[i];
    if (stage_of(line) == Stage::kOption || stage_of(line) > Stage::kUseServer || is_rule_of_shoal(line)) continue;
    for (const ServerCount& count : counts_in(review, section, line)) out.push_back({i, count});
    bool is_condition = false;
    for (const std::string_view word : line.words) {
      const auto acl = acls.find(word.substr(word.starts_with('!') ? 1 : 0));
      if (is_condition && acl != acls.end()) {
        for (const ServerCount& count : acl->second) out.push_back({i, count});
      }
      is_condition |= word == "if" || word == "unless";
    }
  }
  return out;
}

}  // namespace shoal::haproxy
