#include "sidecar/policy/rule_census.h"

#include <algorithm>
#include <utility>

#include "share/deployment_record.h"
#include "sidecar/tasks/registry.h"

namespace shoal::sidecar {
namespace {

// A task that failed less than this long ago may be restarting or cut off, so its version still counts as running.
// Otherwise the version would be mistaken for a new release when the task returns.
constexpr Duration kFailedVersionExists = 1min;

/// A rule lists "shares", each of which gives one version a percentage of the requests. Returns the mask bit of the
/// last (most recently set) share if it is a rollback, and otherwise 0. Only a rollback sets 0% together with
/// `move-clients`, the option that moves sticky clients off such a version.
std::uint8_t rollback_in_text(const share::Rule& rule) {
  const auto last = static_cast<share::Side>(rule.shares.size() - 1);
  return rule.moves_clients && rule.shares[last].amount == 0 ? share::side_bit(last) : std::uint8_t{0};
}

/// Returns the version that served most recently before the rule's previous 100% share, and is on standby under `next`.
share::VersionId earlier_version(const share::RuleMemory& last, const share::Rule& next) {
  const auto is_previous = [&last](const share::Share& each) { return id_of_share(each) == last.previous; };
  return std::any_of(next.shares.begin(), next.shares.end(), is_previous) ? last.earlier : last.previous;
}

/// Copies the versions that have stood in, except for those to which `next` gives a share.
void carry_stand_ins(const share::RuleMemory& last, const share::Rule& next, share::RuleMemory& into) {
  into.stood_in.clear();
  for (const share::VersionId version : last.stood_in) {
    if (next.wanted(side_of_version(next, version)) == 0) into.add_stand_in(version);
  }
}

}  // namespace

share::VersionId id_of_share(const share::Share& named) { return share::version_id(named.tag, named.value); }

share::Side side_of_version(const share::Rule& rule, share::VersionId version) {
  for (const share::Share& each : rule.shares) {
    if (id_of_share(each) == version) return rule.position_of(each);
  }
  return share::kOthers;
}

RuleCensus RuleCensus::of_found_rule(const share::Rule& rule, bool is_from_settings) {
  RuleCensus census;
  census.memory_.rolled_back = rollback_in_text(rule);
  for (const share::Share& each : rule.shares) {
    if (each.amount == 0 && !is_from_settings) census.undecided_ |= share::side_bit(rule.position_of(each));
  }
  return census;
}

RuleCensus RuleCensus::of_next_rule(const share::Rule& last, const share::Rule& next, bool has_successors) const {
  RuleCensus census;
  census.due_at_ = {};
  if (last.wanted(share::kOthers) == 0 && last.has_whole_of(next) && last.version_tag() == next.version_tag()) {
    census.memory_ = memory_;
    census.found_.seen = found_.seen;
    census.keeps_seen_ = has_successors;
  } else if (last.whole() != nullptr && next.whole() != nullptr) {
    census.memory_.previous = id_of_share(*last.whole());
    census.memory_.earlier = earlier_version(memory_, next);
  }
  carry_stand_ins(memory_, next, census.memory_);
  for (const share::Share& each : last.shares) {
    if (each.amount > 0 && next.find(each) == nullptr) census.memory_.add_seen(id_of_share(each));
  }

  census.memory_.deployment = share::DeploymentRecord(memory_.deployment).inherited().packed();
  census.memory_.rolled_back = rollback_in_text(next);
  for (const share::Share& each : next.shares) {
    if (each.amount > 0) continue;
    const std::uint8_t bit = share::side_bit(next.position_of(each));
    const share::Side before = last.position_of(each);
    const bool was_named = before != share::kOthers;
    if (was_named && (last.shares[before].amount > 0 || (memory_.rolled_back & share::side_bit(before)) != 0)) {
      census.memory_.rolled_back |= bit;
    } else if (!was_named || (undecided_ & share::side_bit(before)) != 0) {
      census.undecided_ |= bit;
    }
  }
  census.awaits_late_tasks_ = true;
  census.newly_at_zero_ = census.undecided_;
  return census;
}

bool RuleCensus::adopt(const share::RuleMemory& remembered) {
  const bool was_decided = is_decided();
  // Accept the other sidecar's record of which versions were rolled back, with one exception. If that sidecar saw no
  // tasks (its record is incomplete) and we have just seen the rule being set (`due_at_` is zero), we still decide from
  // the tasks that we know.
  if (remembered.is_complete || due_at_ != Instant{}) undecided_ = 0;
  if (remembered.is_complete) {
    due_at_ = kNever;
    found_ = {};
  }
  return memory_.merge(remembered) || is_decided() != was_decided;
}

void RuleCensus::count_task(const TaskRecord& task, std::uint8_t at_zero, share::RuleMemory& into) const {
  if (task.group.side == share::kOthers && !keeps_seen_) into.add_seen(task.version);
  const std::uint8_t bit = share::side_bit(task.group.side);
  if (task.is_present() && !task.announcement.has_departed() && (at_zero & bit) != 0) into.rolled_back |= bit;
}

void RuleCensus::on_task_seen(const TaskRecord& task, Instant all_heard_at) {
  if (memory_.is_complete) return;
  due_at_ = earlier(due_at_, all_heard_at);
  count_task(task, undecided_, found_);
}

bool RuleCensus::take_if_due(Instant now, const Registry& registry, std::string_view backend) {
  if (now < due_at_) return false;
  for (std::uint32_t i = 0; i < registry.size(); ++i) {
    const TaskRecord& task = registry[i];
    if (!task.has_server() || task.announcement->pool != backend) continue;
    const bool has_just_failed =
        task.membership.has_failed() && now - task.membership.gone_since() < kFailedVersionExists;
    if (!task.is_present() && !has_just_failed) continue;
    found_.is_complete = true;
    count_task(task, undecided_, found_);
  }
  // If another sidecar has meanwhile reported which 0% shares are rollbacks, `undecided_` is 0 and our findings are
  // dropped.
  found_.rolled_back &= undecided_;
  memory_.merge(std::exchange(found_, {}));
  undecided_ = 0;
  due_at_ = kNever;
  return true;
}

bool RuleCensus::add_late_tasks(const Registry& registry, std::string_view backend, std::uint64_t set_at_ms) {
  if (!awaits_late_tasks_) return false;
  share::RuleMemory late;
  for (std::uint32_t i = 0; i < registry.size(); ++i) {
    const TaskRecord& task = registry[i];
    if (!task.has_server() || task.announcement->pool != backend || !task.is_present()) continue;
    const std::uint64_t started_ms = task.announcement->generation.start_id;
    if (started_ms == 0 || started_ms >= set_at_ms || task.announcement.has_departed()) continue;
    count_task(task, newly_at_zero_, late);
  }
  return memory_.merge(late);
}

}  // namespace shoal::sidecar
