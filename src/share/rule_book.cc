#include "share/rule_book.h"

#include <algorithm>
#include <tuple>

#include "base/hash.h"
#include "base/safe_text.h"

namespace shoal::share {
namespace {

bool is_given_up_before(const VersionedRule& a, const VersionedRule& b) {
  return std::tuple(!a.text.empty(), a.version, a.backend.view()) <
         std::tuple(!b.text.empty(), b.version, b.backend.view());
}

bool merge_memory(std::optional<RuleMemory>& own, const std::optional<RuleMemory>& other) {
  if (!other) return false;
  if (own) return own->merge(*other);
  own = other;
  return true;
}

}  // namespace

std::size_t RuleBook::position(std::string_view backend) const {
  const auto is_before = [backend](const VersionedRule& rule) { return rule.backend.view() < backend; };
  return static_cast<std::size_t>(std::partition_point(rules_.begin(), rules_.end(), is_before) - rules_.begin());
}

const VersionedRule* RuleBook::find(std::string_view backend) const {
  const std::size_t at = position(backend);
  return at < rules_.size() && rules_[at].backend == backend ? &rules_[at] : nullptr;
}

bool RuleBook::make_room_for(const VersionedRule& rule) {
  if (!rules_.full()) return true;
  const VersionedRule* const first = std::min_element(rules_.begin(), rules_.end(), is_given_up_before);
  if (!is_given_up_before(*first, rule)) return false;
  rules_.erase(static_cast<std::size_t>(first - rules_.begin()));
  return true;
}

bool RuleBook::merge(const VersionedRule& rule) {
  const VersionedRule* const known = find(rule.backend);
  if (known != nullptr && !rule.is_newer_than(*known)) {
    if (known->is_newer_than(rule)) return false;
    VersionedRule& same = rules_[position(rule.backend)];
    if (!rule.seal.empty()) same.seal = rule.seal;
    if (!merge_memory(same.memory, rule.memory)) return false;
    ++changes_;
    return true;
  }
  Rule parsed;
  if (rule.backend.empty() || rule.version == 0 || rule.version > kVersionMax) return false;
  if (plain_text(rule.backend) != rule.backend.view()) return false;
  if (!parse_rule(rule.text, parsed).empty() || parsed.empty() != rule.text.empty()) return false;
  if (known != nullptr) {
    rules_[position(rule.backend)] = rule;
  } else if (make_room_for(rule)) {
    rules_.insert(position(rule.backend), rule);
  } else {
    return false;
  }
  std::uint64_t hash = 0;
  for (const VersionedRule& each : rules_) {
    hash = hash64(each.text.bytes(), hash64(each.backend.bytes(), hash) + each.version);
  }
  digest_ = std::max<std::uint64_t>(hash, 1);
  ++changes_;
  return true;
}

std::size_t RuleBook::in_force() const {
  return static_cast<std::size_t>(
      std::count_if(rules_.begin(), rules_.end(), [](const VersionedRule& rule) { return !rule.text.empty(); }));
}

}  // namespace shoal::share
