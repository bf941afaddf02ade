#include "haproxy/advice/retry_guard.h"

#include <algorithm>
#include <cstdint>
#include <map>

#include "base/ascii.h"

namespace shoal::haproxy {
namespace {

/// The values are ordered so that std::min computes AND and std::max computes OR.
enum class Truth : std::uint8_t { kNo, kMaybe, kYes };
using RuleWords = std::span<const std::string>;
using AclValues = std::map<std::string_view, Truth>;

Truth truth_of(bool value) { return value ? Truth::kYes : Truth::kNo; }
Truth negated(Truth value) { return value == Truth::kMaybe ? value : truth_of(value == Truth::kNo); }

/// Evaluates an ACL expression, such as `method -i get head`, for a request with the given method.
Truth match_acl(RuleWords words, std::string_view method) {
  if (words.empty() || words[0] != "method") return Truth::kMaybe;
  bool ignores_case = false;
  const auto same = [&](char a, char b) { return ignores_case ? ascii_lower(a) == ascii_lower(b) : a == b; };
  for (std::size_t i = 1; i < words.size(); ++i) {
    const std::string_view word = words[i];
    if (word == "--" || (word == "-m" && i + 1 < words.size() && words[i + 1] == "str")) continue;
    if (word == "-i") {
      ignores_case = true;
    } else if (word.starts_with('-') || word.starts_with('$')) {
      return Truth::kMaybe;  // We do not evaluate pattern files, other match types or variables.
    } else if (std::equal(word.begin(), word.end(), method.begin(), method.end(), same)) {
      return Truth::kYes;
    }
  }
  return Truth::kNo;
}

Truth match_named_acl(std::string_view name, const AclValues& acls, std::string_view method) {
  if (const auto found = acls.find(name); found != acls.end()) return found->second;
  if (name == "TRUE" || name == "FALSE") return truth_of(name == "TRUE");
  if (name == "METH_GET" && method == "HEAD") return Truth::kYes;
  return name.starts_with("METH_") ? truth_of(name.substr(5) == method) : Truth::kMaybe;
}

/// Evaluates a rule's condition, such as `if a !b || { method POST }` or `unless a`. An empty condition is true.
Truth match_condition(RuleWords words, const AclValues& acls, std::string_view method) {
  if (words.empty()) return Truth::kYes;
  Truth any = Truth::kNo;
  Truth all = Truth::kYes;
  bool negates = false;
  for (auto at = words.begin() + 1; at != words.end(); ++at) {
    std::string_view word = *at;
    for (; word.starts_with('!'); word.remove_prefix(1)) negates = !negates;
    if (word.empty()) continue;
    if (word == "||" || word == "or" || word == "OR") {
      any = std::max(any, all);
      all = Truth::kYes;
      continue;
    }
    const auto last = word == "{" ? std::find(at, words.end(), "}") : at;
    if (last == words.end()) return Truth::kMaybe;
    const Truth term = last == at ? match_named_acl(word, acls, method) : match_acl({at + 1, last}, method);
    all = std::min(all, negates ? negated(term) : term);
    negates = false;
    at = last;
  }
  any = std::max(any, all);
  return words[0] == "unless" ? negated(any) : any;
}

}  // namespace

bool repeats_sent_requests(const ConfigLine& retry_on) {
  return std::any_of(retry_on.words.begin() + 1, retry_on.words.end(), [](std::string_view word) {
    return word != "none" && word != "conn-failure" && word != "0rtt-rejected";
  });
}

bool disables_retry(std::span<const ConfigLine* const> lines, std::string_view method) {
  AclValues acls;
  for (const ConfigLine* line : lines) {
    const RuleWords words = line->words;
    if (words.size() < 3 || words[0] != "acl") continue;
    acls[words[1]] = std::max(acls[words[1]], match_acl(words.subspan(2), method));
  }
  for (const ConfigLine* line : lines) {
    const RuleWords words = line->words;
    if (words.size() < 2 || words[0] != "http-request") continue;
    const auto applies = [&] { return match_condition(words.subspan(2), acls, method); };
    if (words[1] == "allow" && applies() != Truth::kNo) return false;  // `allow` skips all later rules.
    if (words[1] == "disable-l7-retry" && applies() == Truth::kYes) return true;
  }
  return false;
}

}  // namespace shoal::haproxy
