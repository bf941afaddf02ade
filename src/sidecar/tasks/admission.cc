#include "sidecar/tasks/admission.h"

#include <algorithm>

#include "base/check.h"

namespace shoal::sidecar {

void Admission::add(const MemberRules& rules) {
  SHOAL_ASSERT(find(rules.pool.view()) == nullptr);
  Pool& pool = pools_.emplace_back(Pool{rules.pool, rules.ranges, {}, rules.text});
  for (const RuleTag& tag : rules.tags) {
    const auto known = std::find(tags_.begin(), tags_.end(), tag);
    const auto index = static_cast<std::size_t>(known - tags_.begin());
    if (known == tags_.end()) tags_.push_back(tag);
    SHOAL_ASSERT(index < kRuleTagsMax);
    pool.tags.set(index);
  }
}

const Admission::Pool* Admission::find(std::string_view pool) const {
  const auto found = std::find_if(pools_.begin(), pools_.end(), [pool](const Pool& p) { return p.name == pool; });
  return found == pools_.end() ? nullptr : &*found;
}

bool Admission::admits(std::string_view pool, const IpAddress& addr, const std::optional<TagMarks>& marks) const {
  const Pool* const rules = find(pool);
  if (rules == nullptr) return true;
  if (marks ? (*marks & rules->tags).any() : rules->tags.any()) return true;
  return std::any_of(rules->ranges.begin(), rules->ranges.end(),
                     [&](const Cidr& range) { return range.contains(addr); });
}

std::string_view Admission::rules_text(std::string_view pool) const {
  const Pool* const rules = find(pool);
  return rules == nullptr ? std::string_view() : rules->text;
}

}  // namespace shoal::sidecar
