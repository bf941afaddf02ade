#include "sidecar/policy/share_rules.h"

#include <algorithm>
#include <charconv>
#include <cmath>
#include <utility>

#include "base/hash.h"

namespace shoal::sidecar {
namespace {

constexpr double kRateSeconds = 5;

bool has_same_whole(const share::Rule& a, const share::Rule& b) {
  return a.whole() != nullptr && b.whole() != nullptr ? *a.whole() == *b.whole() : a.whole() == b.whole();
}

/// Takes over what is known of the sides that `next` treats as `last` did.
void inherit(BackendRule& next, const BackendRule& last) {
  const bool keeps_whole = has_same_whole(next.rule, last.rule);
  next.rate = last.rate;
  if (keeps_whole) next.previous = last.previous;
  if (!keeps_whole && last.rule.whole() != nullptr && next.rule.whole() != nullptr) next.previous = *last.rule.whole();
  const auto carry = [&](share::Side side, share::Side before) {
    SideHistory& history = next.history.sides[side];
    const bool has_share = next.rule.wanted(side) > 0;
    if (has_share == (last.rule.wanted(before) > 0)) {
      history = last.history.sides[before];
      history.is_counted = history.has_lapsed = false;
      history.empty_since = kNever;
    } else {
      history.is_rolled_back = !has_share && side != share::kOthers;
    }
  };
  for (std::size_t side = 0; side < next.rule.shares.size(); ++side) {
    const share::Share* const before = last.rule.find(next.rule.shares[side]);
    if (before != nullptr)
      carry(static_cast<share::Side>(side), static_cast<share::Side>(before - last.rule.shares.begin()));
  }
  if (keeps_whole) carry(share::kOthers, share::kOthers);
}

}  // namespace

void RequestRate::add(Instant now, double requests) {
  rate_ = at(now) + requests / kRateSeconds;
  added_at_ = now;
}

double RequestRate::at(Instant now) const {
  return rate_ * std::exp(share::seconds_of(added_at_ - now) / kRateSeconds);
}

void SideCounters::add_ejection(bool may_be_cold) {
  ++counts_.ejections;
  counts_.cold_ejections += may_be_cold ? 1 : 0;
}

void SideCounters::add(Instant now, const LedgerEntry& entry) {
  recent_.add(now, entry);
  counts_ += {entry.requests,
              entry.failures(),
              entry.aborts,
              entry.status_4xx,
              entry.status_3xx,
              entry.timed,
              std::uint64_t{entry.timed} * entry.mean_ms};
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

bool ShareRules::set_rule(std::string_view backend, const share::Rule& rule, const RuleSource& source) {
  const BackendRule* const known = find(backend);
  if (known != nullptr ? known->rule == rule : rule.empty() || rules_.full()) return false;
  BackendRule next;
  if (!next.backend.assign(backend)) return false;
  next.rule = rule;
  next.history.sides.fill({.since_order = last_order_, .since_ms = source.version, .was_witnessed = source.is_new});
  // An older rule, as from the state file, says nothing of the changes that this sidecar has missed.
  if (known != nullptr && source.is_new) inherit(next, *known);
  if (known != nullptr) rules_.erase(position(backend));
  if (rule.moves_clients && !rule.empty() && rule.shares[rule.shares.size() - 1].amount == 0) {
    next.history.sides[rule.shares.size() - 1].is_rolled_back = true;
  }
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

bool ShareRules::assign_group(TaskRecord& task, bool is_rule_new) {
  BackendRule* const rule = find(task.announcement->pool);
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
  const bool has_changed = (is_known || is_rule_new) && std::exchange(task.group, group) != group;
  if (rule == nullptr) return has_changed;
  if (is_known) task.version = static_cast<std::uint32_t>(hash64(as_bytes(value_of(rule->version_tag()))));
  count_crashes(task, *rule, is_rule_new);
  return has_changed;
}

std::string_view ShareRules::tag_of(const TaskRecord& task, std::string_view name) const {
  return tags_ == nullptr ? std::string_view() : tags_->find(task, name).value_or(std::string_view());
}

void ShareRules::count_crashes(TaskRecord& task, BackendRule& rule, bool is_rule_new) const {
  const std::string_view text = tag_of(task, share::kCrashesTag);
  std::uint32_t said = 0;
  std::from_chars(text.data(), text.data() + text.size(), said);
  CrashCount& seen = task.crashes;
  std::uint32_t count = said - std::min(said, std::exchange(seen.of_worker, said).value_or(said));
  if (task.is_remembered()) seen.of_worker.reset();
  if (!std::exchange(seen.is_death_counted, seen.has_died) && seen.has_died) ++count;
  if (!is_rule_new && !task.announcement->role.is_backup) rule.counters[task.group.side].add_crashes(count);
}

void ShareRules::on_refused(TaskRecord& task) {
  if (task.departs() || task.is_withdrawn || (task.cut_since == kNever && !task.membership.has_failed())) return;
  task.crashes.has_died = true;
  if (BackendRule* const rule = find(task.announcement->pool)) count_crashes(task, *rule, false);
}

void ShareRules::learn_revisions(BackendRule& rule) const {
  for (SideHistory& side : rule.history.sides) {
    if (tags_ != nullptr && side.since_ms != 0 && side.since_revision == 0)
      side.since_revision = tags_->revision_of_rule(rule.backend, side.since_ms);
  }
}

TaskOrigin ShareRules::origin_of(const TaskRecord& task, const BackendRule& rule) const {
  const SideHistory& side = rule.history.sides[task.group.side];
  const auto came = [&task](bool is_after) {
    return TaskOrigin{is_after ? Arrival::kAfter : Arrival::kBefore, task.version};
  };
  const bool saw_it_come = task.order > found_order_;
  if (side.was_witnessed && (saw_it_come || task.order <= side.since_order)) return came(task.order > side.since_order);
  // What this sidecar has not seen happen, etcd's revisions tell, or else the clocks of two machines.
  const std::int64_t created = task.by_key && side.since_revision != 0 ? tags_->revision_of_key(task) : 0;
  if (created != 0) return came(created > side.since_revision);
  const std::uint64_t started_ms = task.announcement->generation.start_id;
  if (side.since_ms != 0 && started_ms != 0) return came(started_ms > side.since_ms);
  return {side.was_witnessed || saw_it_come ? Arrival::kAfter : Arrival::kUnknown, task.version};
}

void ShareRules::on_task_heard(Instant now, const TaskRecord& task) {
  last_order_ = std::max(last_order_, task.order);
  if (now < all_heard_at_ || !has_heard_a_live_task_) found_order_ = last_order_;
  if (has_heard_a_live_task_ || !task.announcement.exists()) return;
  has_heard_a_live_task_ = !task.is_remembered();
  if (has_heard_a_live_task_ || all_heard_at_ == kNever) all_heard_at_ = now + kAllHeardWithin;
}

}  // namespace shoal::sidecar
