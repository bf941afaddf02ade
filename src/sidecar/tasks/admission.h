// Who may join which backend (haproxy.backend.NAME.members). Judged is what gossip says of a member, its address and
// its tags, and never what its announcement claims.
//
// Tags are compared when gossip tells them; of each member only the outcome is kept (`TagMarks`).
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

/// Different tags that the rules of all backends may name together.
inline constexpr std::size_t kRuleTagsMax = 256;
/// Which of those a member has.
using TagMarks = std::bitset<kRuleTagsMax>;

struct RuleTag {
  std::string name;
  std::string value;
  friend bool operator==(const RuleTag&, const RuleTag&) = default;
};

/// The rules of one backend. One that is met is enough; without any nobody may join.
struct MemberRules {
  haproxy::BackendName pool;
  std::vector<Cidr> ranges;
  std::vector<RuleTag> tags;
  std::string text;  // As the operator has written them, for the words of a refusal.
};

class Admission {
 public:
  /// REQUIRES: this backend has no rules yet, and `kRuleTagsMax` is kept.
  void add(const MemberRules& rules);

  /// `value_of(name)` gives a tag's value, empty where the member has no such tag.
  template <typename ValueOf>
  [[nodiscard]] TagMarks marks_of(ValueOf&& value_of) const {
    TagMarks marks;
    for (std::size_t i = 0; i < tags_.size(); ++i)
      marks[i] = value_of(std::string_view(tags_[i].name)) == tags_[i].value;
    return marks;
  }

  /// `marks` are missing while gossip has not told of the member: then a tag may still let it in, and does.
  [[nodiscard]] bool admits(std::string_view pool, const IpAddress& addr, const std::optional<TagMarks>& marks) const;
  /// Of a backend, as written; empty where it has none.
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
  std::vector<RuleTag> tags_;  // Each once.
};

}  // namespace shoal::sidecar
