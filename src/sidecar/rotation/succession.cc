#include "sidecar/rotation/succession.h"

#include <algorithm>

#include "sidecar/rotation/share_progress.h"
#include "sidecar/table/former_servers.h"

namespace shoal::sidecar {
namespace {

// For kAlertFor after a task has left, weak evidence is enough to conclude that the remaining tasks are overloaded.
// After that we demand stronger evidence, because the more often we test, the likelier a false alarm becomes.
// `evidence` is a log-likelihood ratio, so the two values mean odds of about 700 and a million to one. With these
// limits, 59 of 860,000 requests failed in 100 runs of test/sim/releases.
constexpr Duration kAlertFor = 15s;
constexpr OverloadLimits kWhileAlert{.evidence = 6.5, .points = 0.02, .delay = 100ms};
constexpr OverloadLimits kAfterAlert{.evidence = 14, .points = 0.02, .delay = 400ms};

bool has_inactive_task(const Registry& registry, std::string_view backend, share::Side side) {
  for (std::uint32_t i = 0; i < registry.size(); ++i) {
    const TaskRecord& task = registry[i];
    if (!task.has_server() || task.group.side != side || task.announcement->pool != backend) continue;
    const bool runs = task.is_present() && !task.is_remembered() && !task.announcement.has_departed();
    const bool is_inactive = task.is_unready() || task.departs() || task.wish != announce::Wish::kNone;
    if (runs && is_inactive && !task.announcement->role.is_backup) return true;
  }
  return false;
}

}  // namespace

std::uint8_t Succession::fill(Instant now, std::uint32_t backend, std::span<Candidate> servers, Reporter& report) {
  const haproxy::BackendName& name = table_.backend_name(backend);
  BackendRule* const rule = rules_.find(name.view());
  if (rule == nullptr || rules_.is_awaited()) return 0;
  if (rules_.take_census(now, registry_, name.view())) {
    log_side(EventKind::kCensusTaken, name, rule->rule, share::kOthers, report);
    report.file_changed();
    // take_census() may have changed which versions count as rolled back. The decision in progress still uses the old
    // set, so schedule another.
    schedule_.plan_all();
  }
  origins_.clear();
  table_.each_of_backend(backend, [&](std::uint32_t row) {
    if (table_[row].is_backup()) return;
    const TaskRecord* task = task_of(table_[row], registry_);
    const TaskRecord* const moved = task == nullptr ? moved_task_of(table_[row], registry_) : nullptr;
    if (task == nullptr) task = moved;
    bool& was_found_serving = table_[row].succession.was_found_serving_;
    if (rule->history.found_serving == 0) was_found_serving = servers[origins_.size()].present_weight > 0;
    origins_.push_back({.is_new_version = task != nullptr && rule->is_new_version(*task),
                        .is_former = moved != nullptr,
                        .was_found_serving = was_found_serving});
    if (task != nullptr && task->is_present() && !task->is_remembered())
      rule->census.on_task_seen(*task, now + ShareRules::kAllHeardWithin);
  });
  schedule_.plan_all_at(rule->census.due_at());
  const bool had_lapsed = rule->history.has_lapsed_share();
  const VacancyInputs inputs{
      now,
      rule->rate.at(now),
      now >= rules_.all_heard_at(),
      rule->rolled_back(),
      rule->census.memory().is_complete,
      [this, &name](share::Side side) { return has_inactive_task(registry_, name.view(), side); }};
  const std::uint8_t lenders =
      fill_vacancies(rule->rule, rule->history, inputs, servers, {origins_.begin(), origins_.size()});
  if (rule->history.has_lapsed_share() && !had_lapsed)
    log_side(EventKind::kShareLapsed, name, rule->rule, share::kOthers, report);
  for (share::Side side = 0; side < share::kSidesMax; ++side) {
    const SideHistory& history = rule->history.sides[side];
    if (history.lapse.is_counting()) schedule_.plan_all_at(now + ShareLapse::kUpdateEvery);
    if (history.may_spill) alert_until_ = std::max(alert_until_, history.shrunk_at + kAlertFor);
    const std::uint8_t bit = share::side_bit(side);
    if ((history.spilled > 0) == ((spilling_[backend] & bit) != 0)) continue;
    spilling_[backend] ^= bit;
    // Log nothing if the traffic-splitting rule has changed, and gives this group of tasks (`side`) no requests.
    if (rule->rule.wanted(side) == 0) continue;
    log_side(history.spilled > 0 ? EventKind::kSideSpills : EventKind::kSpillEnded, name, rule->rule, side, report);
  }
  return lenders;
}

void Succession::on_counters(Instant now, std::span<const std::uint32_t> rows, const UsualLoad& usual) {
  BackendRule* const rule = rules_.find(table_[rows[0]].backend.view());
  if (rule == nullptr) return;
  double started = 0;
  for (const std::uint32_t row : rows) started += table_[row].traffic().last().started;
  rule->rate.add(now, started);
  for (share::Side side = 0; side < share::kSidesMax; ++side) {
    SideHistory& history = rule->history.sides[side];
    // If the load per task is no higher than before tasks left, any failures must have a cause other than overload.
    if (!history.may_spill || history.load <= history.load_when_full) continue;
    // If the version that should get all requests has no task left, standby tasks serve in its place. Check those tasks
    // for overload instead.
    const bool is_gone =
        history.vacant == history.places && history.successors == 0 && rule->rule.wanted(side) == share::kWhole;
    GroupLoad load(usual, now - history.shrunk_at < kAlertFor ? kWhileAlert : kAfterAlert);
    for (const std::uint32_t row : rows) {
      const Server& server = table_[row];
      const TaskRecord* const task = task_of(server, registry_);
      if (task == nullptr || !server.gets_requests()) continue;
      const bool is_successor = history.successors > 0 && rule->is_new_version(*task);
      if (task->group.side == side || is_successor || is_gone) load.add(server.traffic());
    }
    if (!load.is_overloaded(TrafficSums::of({rule->counters[side].recent(now)}))) continue;
    history.spill(now);
    schedule_.plan_all();
  }
}

}  // namespace shoal::sidecar
