// Admission decides which members of the gossip cluster may join which backend (the setting
// haproxy.backend.NAME.members). It uses the address and tags that gossip reports for a member, and never trusts what
// the member claims in its request to join the backend.
//
// A member's tags are matched against the rules when gossip delivers them, and only the result is stored (`TagMarks`).
#pragma once

#include <bitset>
#include <cstddef>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "base/endpoint.h"
#include "haproxy/runtime/runtime_codec.h"

namespace shoal::sidecar {

/// Limits the number of distinct tags in the rules of all backends together. Each tag costs one bit per task record.
inline constexpr std::size_t kRuleTagsMax = 256;
/// Has one bit for each tag that the rules mention. The bit is set if the member has that tag.
using TagMarks = std::bitset<kRuleTagsMax>;

struct RuleTag {
  std::string name;
  std::string value;
  friend bool operator==(const RuleTag&, const RuleTag&) = default;
};

/// Holds the rules of one backend. A member may join if it matches any range or any tag. If both lists are empty, no
/// member may join.
struct MemberRules {
  haproxy::BackendName pool;
  std::vector<Cidr> ranges;
  std::vector<RuleTag> tags;
  std::string text;  // Holds the rules as the operator wrote them, for error messages.
};

class Admission {
 public:
  /// REQUIRES: the backend has no rules yet, and the total number of distinct tags stays within `kRuleTagsMax`.
  void add(const MemberRules& rules);

  /// Matches a member's tags against the rules. `value_of(name)` must return the value of the member's tag, or an empty
  /// string if the member has no such tag.
  template <typename ValueOf>
  [[nodiscard]] TagMarks marks_of(ValueOf&& value_of) const {
    TagMarks marks;
    for (std::size_t i = 0; i < tags_.size(); ++i)
      marks[i] = value_of(std::string_view(tags_[i].name)) == tags_[i].value;
    return marks;
  }

  /// Returns true if the member may join the backend `pool`. `marks` is nullopt until gossip has delivered the member's
  /// tags. Until then, any backend with a tag rule admits the member, because the rule may turn out to match.
  [[nodiscard]] bool admits(std::string_view pool, const IpAddress& addr, const std::optional<TagMarks>& marks) const;
  /// Returns the backend's rules as the operator wrote them, or an empty string if the backend has no rules.
  [[nodiscard]] std::string_view rules_text(std::string_view pool) const;

 private:
  struct Pool {
    haproxy::BackendName name;
    std::vector<Cidr> ranges;
    TagMarks tags;
    std::string text;
  };
  [[nodiscard]] const Pool* find(std::string_view pool) const;

  std::vector<Pool> pools_;
  std::vector<RuleTag> tags_;  // The list has no duplicates.
};

}  // namespace shoal::sidecar
