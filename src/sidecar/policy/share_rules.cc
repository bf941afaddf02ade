#include "sidecar/policy/share_rules.h"

#include <algorithm>
#include <utility>

#include "base/hash.h"

namespace shoal::sidecar {

void SideCounters::add(Instant now, const Tally& tally) {
  const std::uint64_t bucket = ServerTraffic::bucket_number(now);
  if (bucket != bucket_) {
    previous_ = bucket == bucket_ + 1 ? newest_ : Tally{};
    newest_ = {};
    bucket_ = bucket;
  }
  newest_ += tally;
  requests_ += tally.requests;
  failures_ += tally.failures();
}

Tally SideCounters::recent(Instant now) const {
  const std::uint64_t age = ServerTraffic::bucket_number(now) - bucket_;
  Tally sum = age <= 1 ? newest_ : Tally{};
  if (age == 0) sum += previous_;
  return sum;
}

std::size_t ShareRules::position(std::string_view backend) const {
  const auto is_before = [backend](const BackendRule& rule) { return rule.backend.view() < backend; };
  return static_cast<std::size_t>(std::partition_point(rules_.begin(), rules_.end(), is_before) - rules_.begin());
}

const BackendRule* ShareRules::find(std::string_view backend) const {
  const std::size_t at = position(backend);
  return at < rules_.size() && rules_[at].backend == backend ? &rules_[at] : nullptr;
}

BackendRule* ShareRules::find(std::string_view backend) {
  return std::as_const(*this).find(backend) == nullptr ? nullptr : &rules_[position(backend)];
}

bool ShareRules::set_rule(std::string_view backend, const share::Rule& rule) {
  const BackendRule* const known = find(backend);
  if (known != nullptr ? known->rule == rule : rule.empty() || rules_.full()) return false;
  BackendRule next;
  if (!next.backend.assign(backend)) return false;
  if (known != nullptr) rules_.erase(position(backend));
  next.rule = rule;
  next.number = ++changes_;
  if (!rule.empty()) rules_.insert(position(backend), next);
  return true;
}

bool ShareRules::set_zone(std::string_view tag, std::string_view value) {
  const std::uint64_t hash = tag.empty() ? 0 : hash64(as_bytes(value));
  if (zone_tag_ == tag && zone_hash_ == hash) return false;
  zone_tag_.assign_cut(tag);
  zone_hash_ = hash;
  ++changes_;
  return true;
}

bool ShareRules::set_awaited(bool is_awaited) {
  if (std::exchange(is_awaited_, is_awaited) == is_awaited) return false;
  ++changes_;
  return true;
}

bool ShareRules::assign_group(TaskRecord& task, bool is_rule_new) const {
  const BackendRule* const rule = find(task.announcement->pool);
  bool is_known = true;
  const auto value_of = [&](std::string_view name) {
    const auto value = tags_ == nullptr ? std::nullopt : tags_->find(task, name);
    is_known = is_known && value.has_value();
    return value.value_or(std::string_view());
  };
  share::Group group;
  if (rule != nullptr) group.side = rule->rule.side_of(value_of);
  if (has_zones()) {
    const std::uint64_t hash = hash64(as_bytes(value_of(zone_tag_)));
    group.is_local = hash == zone_hash_;
    group.zone = static_cast<std::uint32_t>(hash);
  }
  return (is_known || is_rule_new) && std::exchange(task.group, group) != group;
}

void ShareRules::on_task_heard(Instant now, const TaskRecord& task) {
  if (has_heard_a_live_task_ || !task.announcement.exists()) return;
  has_heard_a_live_task_ = !task.is_remembered();
  if (has_heard_a_live_task_ || all_heard_at_ == kNever) all_heard_at_ = now + kAllHeardWithin;
}

}  // namespace shoal::sidecar
