// Stores the traffic-splitting rules, and carries their history over when they change. A rule such as `version=v2 5%`
// gives a share of a backend's requests to the tasks with that tag.
#include "sidecar/policy/share_rules.h"

#include <algorithm>
#include <charconv>
#include <cmath>
#include <utility>

#include "base/hash.h"

namespace shoal::sidecar {
namespace {

// This is the time constant of the request rate's moving average. A larger value is steadier, but reacts later.
constexpr double kRateSeconds = 5;

/// Handles the end of a 100% share whose tasks were replaced by tasks of a new version (the successors). If three
/// successors have replaced five tasks, `next` remembers that two tasks are missing (`vacant`). Up to two idle tasks
/// may then be given requests if the successors are overloaded.
void pass_places_to_successors(BackendRule& next, const BackendRule& last) {
  const share::Share* const ended = last.rule.whole();
  if (ended == nullptr || next.rule.find(*ended) != nullptr) return;
  SideHistory history = last.history.sides[last.rule.position_of(*ended)];
  if (history.successors == 0 || history.vacant < history.places) return;
  history.vacant -= std::min(history.vacant, std::exchange(history.successors, 0U));
  history.is_counted = false;
  history.lapse = {};
  const share::Share* const heir = next.rule.whole();
  if (heir == nullptr) {
    if (next.rule.wanted(share::kOthers) > 0) next.history.sides[share::kOthers] = history;
  } else if (last.rule.find(*heir) == nullptr &&
             last.census.memory().is_new(share::version_id(heir->tag, heir->value))) {
    next.history.sides[next.rule.position_of(*heir)] = history;
  }
}

/// Copies the history of each side (a group of tasks, such as `version=v2`) that gets requests under both rules.
void inherit(BackendRule& next, const BackendRule& last) {
  const bool keeps_whole = next.rule.has_whole_of(last.rule);
  next.rate = last.rate;
  if (keeps_whole) next.previous = last.previous;
  if (!keeps_whole && last.rule.whole() != nullptr && next.rule.whole() != nullptr) next.previous = *last.rule.whole();
  const auto carry = [&](share::Side side, share::Side before) {
    if (next.rule.wanted(side) == 0 || last.rule.wanted(before) == 0) return;
    SideHistory& history = next.history.sides[side];
    history = last.history.sides[before];
    history.is_counted = false;
    history.lapse.reopen();
  };
  for (const share::Share& each : next.rule.shares) {
    if (last.rule.find(each) != nullptr) carry(next.rule.position_of(each), last.rule.position_of(each));
  }
  carry(share::kOthers, share::kOthers);
  // A share expires some time after its tasks are gone, and waits longer if another version has recently disappeared,
  // which suggests that the whole service is restarting. Reset that state when a share rises to 100%, so that versions
  // which came and went during its time as a canary do not delay its expiry.
  if (!keeps_whole && next.rule.whole() != nullptr)
    next.history.sides[next.rule.position_of(*next.rule.whole())].lapse = {};
  pass_places_to_successors(next, last);
}

/// `last` is null if the backend had no rule.
RuleCensus begin_census(const BackendRule* last, const share::Rule& rule, const RuleSource& source) {
  RuleCensus census = RuleCensus::of_found_rule(rule, source.version == 0);
  if (source.is_new && last != nullptr) {
    census = last->census.of_next_rule(last->rule, rule, last->history.has_successors());
  } else if (source.is_new) {
    census = RuleCensus().of_next_rule({}, rule, false);
  }
  if (source.memory) census.adopt(*source.memory);
  return census;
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

bool BackendRule::is_new_version(const TaskRecord& task) const {
  return task.group.side == share::kOthers && census.memory().is_new(task.version) && rule.wanted(share::kOthers) == 0;
}

std::uint64_t BackendRule::tasks_before_rollback(std::uint64_t serving, std::uint64_t rolled_back_tasks) const {
  std::uint64_t before = serving;
  for (const SideHistory& side : history.sides)
    before += side.vacant - std::min(side.vacant, side.successors + side.spilled);
  before = std::max(before, rolled_back_tasks);
  return serving > 0 && rolled_back_tasks > 0 && before >= 2 * serving ? before : 0;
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
  BackendRule* const known = find(backend);
  if (known == nullptr && (rule.empty() || rules_.full())) return false;
  if (known != nullptr && known->rule == rule) return renew_rule(*known, source);
  BackendRule next;
  if (!next.backend.assign(backend)) return false;
  next.rule = rule;
  next.version = source.version;
  next.history.sides.fill({.knows_size = source.is_new});
  if (!rule.empty()) next.census = begin_census(known, rule, source);
  // Inherit only if this sidecar saw the rule change. Otherwise `known` may be outdated (it may come from the state
  // file), and other rules may have been in force in between.
  if (known != nullptr && source.is_new) inherit(next, *known);
  if (known != nullptr) rules_.erase(position(backend));
  next.number = ++changes_;
  if (!rule.empty()) rules_.insert(position(backend), next);
  return true;
}

/// Handles a rule whose text equals the known rule's. The counters and the history are kept.
bool ShareRules::renew_rule(BackendRule& known, const RuleSource& source) {
  const bool is_set_again = std::exchange(known.version, source.version) != source.version;
  // The census records which versions were running when the rule was set, so setting the rule again starts a new
  // census. But let an unfinished census continue, because the revision (`version`) also changes when shoal merely
  // numbers a rule that was written into etcd by hand.
  if (is_set_again && known.census.memory().is_complete) known.census = begin_census(&known, known.rule, source);
  const bool has_learned = source.memory && known.census.adopt(*source.memory);
  if (!is_set_again && !has_learned) return false;
  ++changes_;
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
  if (is_known) task.version = share::version_id(rule->rule.version_tag(), value_of(rule->rule.version_tag()));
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

bool ShareRules::take_census(Instant now, const Registry& registry, std::string_view backend) {
  BackendRule* const rule = find(backend);
  if (rule == nullptr) return false;
  const bool is_taken = rule->census.take_if_due(now, registry, backend);
  const bool has_late_tasks = rule->census.add_late_tasks(registry, backend, rule->version);
  if (now >= all_heard_at_) rule->census.on_all_heard();
  if (!is_taken && !has_late_tasks) return false;
  ++changes_;
  return true;
}

bool ShareRules::add_stand_in(BackendRule& rule, share::VersionId version) {
  if (!rule.census.add_stand_in(version)) return false;
  ++changes_;
  return true;
}

void ShareRules::on_task_heard(Instant now, const TaskRecord& task) {
  if (has_heard_a_live_task_ || !task.announcement.exists()) return;
  has_heard_a_live_task_ = !task.is_remembered();
  if (has_heard_a_live_task_ || all_heard_at_ == kNever) all_heard_at_ = now + kAllHeardWithin;
}

}  // namespace shoal::sidecar
