#include "sidecar/rotation/share_weights.h"

#include <algorithm>
#include <utility>

namespace shoal::sidecar {
namespace {

constexpr Duration kStandbyPoll = 250ms;
constexpr Duration kSharesPoll = 1s;
constexpr Duration kSharesPollPerServer = 1ms;

}  // namespace

bool is_healthy(Instant now, const Server& server, const GoalInputs& inputs) {
  const Observed& last = server.last_known();
  if (last.is_operators() || server.has_failed_check() || server.ejection.is_active()) return false;
  if (server.retry.is_refused() && !last.is_enabled()) return false;
  const Wanted goal = goal_of(now, server, inputs);
  if (goal.goal == Goal::kInRotation) return true;
  const bool may_stay = goal.goal == Goal::kUnverified || (goal.ask != Ask::kNothing && !server.floor.is_released());
  return may_stay && last.is_enabled();
}

void ShareWeights::on_rules_changed(std::string_view backend) {
  for (std::uint32_t row = 0; row < table_.size(); ++row) {
    Server& server = table_[row];
    if (!server.used || !(backend.empty() || server.backend == backend)) continue;
    server.share.is_settled_ = false;
    server.share.has_older_requests_ = true;
  }
  schedule_.plan_all();
}

void ShareWeights::begin_pass(Instant now, Reporter& report) {
  if (!std::exchange(was_active_, rules_.is_active()) && !was_active_) return;
  for (const std::uint32_t number : planned_backends_) backends_[number].first_row = 0;
  planned_backends_.clear();
  has_standby_ = false;
  for (std::uint32_t row = 0; row < table_.size(); ++row) {
    const Server& server = table_[row];
    if (!server.used || server.adoption.is_foreign() || server.backend_number == ServerTable::kBackendsMax) continue;
    Backend& backend = backends_[server.backend_number];
    if (!rules_.has_zones() && rules_.find(server.backend.view()) == nullptr) {
      backend = {};
      set_weight(row, std::nullopt);
      continue;
    }
    if (backend.first_row == 0) planned_backends_.push_back(server.backend_number);
    next_row_[row] = std::exchange(backend.first_row, row + 1);
  }
  for (const std::uint32_t number : planned_backends_) plan_backend(now, number, report);
}

void ShareWeights::plan_backend(Instant now, std::uint32_t number, Reporter& report) {
  static const share::Rule no_rule;
  Backend& backend = backends_[number];
  const BackendRule* const found = rules_.find(table_.backend_name(number).view());
  const share::Rule& rule = found != nullptr ? found->rule : no_rule;
  bool has_unclaimed = false;  // They serve, and nobody knows for which side.
  plan_.reset();
  for (std::uint32_t at = backend.first_row; at != 0; at = next_row_[at - 1]) {
    const Server& server = table_[at - 1];
    const TaskRecord* const task = task_of(server, inputs_.registry);
    if (task == nullptr) {
      has_unclaimed = has_unclaimed || (server.last_known().in_rotation() && !server.floor.is_released());
    } else if (is_healthy(now, server, inputs_)) {
      plan_.add(task->group, task->announcement->weight);
    }
  }
  const bool has_heard_all = now >= rules_.all_heard_at();
  plan_.solve(rule, has_heard_all && !has_unclaimed);
  if (has_heard_all) report_empty_sides(number, rule, report);

  const Backend before = backend;
  backend.moves_clients = rule.moves_clients;
  backend.is_frozen = has_unclaimed && !has_heard_all;
  backend.has_serving = false;
  for (std::uint32_t at = backend.first_row; at != 0; at = next_row_[at - 1]) {
    const Server& server = table_[at - 1];
    const TaskRecord* const task = task_of(server, inputs_.registry);
    if (task == nullptr) continue;
    const std::uint16_t weight = plan_.weight(task->group, task->announcement->weight);
    set_weight(at - 1, weight);
    has_standby_ = has_standby_ || weight == 0;
    if (weight > 0 && server.observed().in_rotation() && is_healthy(now, server, inputs_)) backend.has_serving = true;
  }
  if (backend.has_serving != before.has_serving || backend.is_frozen != before.is_frozen) schedule_.plan_all();
}

void ShareWeights::set_weight(std::uint32_t row, std::optional<std::uint16_t> weight) {
  if (std::exchange(table_[row].share.weight_, weight) != weight) schedule_.plan(row);
}

void ShareWeights::report_empty_sides(std::uint32_t number, const share::Rule& rule, Reporter& report) {
  std::uint8_t& reported = backends_[number].empty_sides;
  for (share::Side side = 0; side < share::kSidesMax; ++side) {
    const auto bit = static_cast<std::uint8_t>(1U << side);
    const bool is_empty = !rule.empty() && rule.wanted(side) > 0 && !plan_.has_servers(side);
    if (is_empty == ((reported & bit) != 0)) continue;
    reported ^= bit;
    if (!is_empty && (rule.empty() || rule.wanted(side) == 0)) continue;  // The rule has changed.
    Event* const event = report.log(is_empty ? EventKind::kSideEmpty : EventKind::kSideBack);
    if (event == nullptr) continue;
    event->pool = table_.backend_name(number);
    if (side == share::kOthers) continue;
    const share::Share& share = rule.shares[side];
    event->text.assign_cut(share.tag);
    static_cast<void>(event->text.append("=") && event->text.append(share.value));
  }
}

Wanted ShareWeights::apply(Instant now, std::uint32_t row, Wanted goal, Reporter& report) {
  Server& server = table_[row];
  ShareState& state = server.share;
  state.is_held_back_ = false;
  if (!was_active_ && state.standby_ == Standby::kNo) return goal;
  const Observed& last = server.last_known();
  const bool has_weight = wants_rotation(goal.goal) && state.weight_.has_value();
  const Backend backend = has_weight ? backends_[server.backend_number] : Backend{};
  if (has_weight) goal.weight = state.weight_.value_or(0);
  if (has_weight && rules_.all_heard_at() > now) goal.changes_at = earlier(goal.changes_at, rules_.all_heard_at());
  const bool is_needed = has_weight && goal.weight == 0 && !backend.has_serving;
  state.is_held_back_ = wants_rotation(goal.goal) && (rules_.is_awaited() || last.is_enabled()) &&
                        (rules_.is_awaited() || backend.is_frozen || is_needed);
  if (state.is_held_back_) {
    if (!last.is_enabled()) goal.goal = Goal::kUnverified;
    goal.weight = static_cast<std::uint16_t>(last.weight);
  }

  Standby standby = Standby::kNo;
  if (has_weight && state.weight_ == 0 && !state.is_held_back_) {
    standby = backend.moves_clients ? Standby::kInMaintenance : Standby::kWithoutWeight;
  } else if (wants_rotation(goal.goal) && last.present && last.admin == 0 && last.weight == 0) {
    standby = state.standby_;  // Until HAProxy shows its weight.
  }
  if (standby == Standby::kInMaintenance) {
    if (goal.goal == Goal::kUnverified || server.floor.is_kept()) standby = Standby::kNo;
    goal.goal = Goal::kOut;
  }
  if (std::exchange(state.standby_, standby) != standby) report.status_changed(server);
  return goal;
}

void ShareWeights::on_step(Server& server, Step step) {
  const bool awaits_check = server.check.is_awaited() && server.check.result().empty() && server.observed().is_down();
  const bool is_open = step != Step::kNone && (server.observed().present || !server.retry.is_refused());
  if (!is_open && !awaits_check && !server.share.is_held_back_) server.share.is_settled_ = true;
}

void ShareWeights::on_counters(Instant now, std::span<const std::uint32_t> rows) {
  BackendRule* const rule = rows.empty() ? nullptr : rules_.find(table_[rows[0]].backend.view());
  if (rule == nullptr) return;
  for (const std::uint32_t row : rows) {
    Server& server = table_[row];
    const TaskRecord* const task = task_of(server, inputs_.registry);
    const bool was_ejected = std::exchange(server.share.was_ejected_, server.ejection.is_active());
    if (std::exchange(server.share.has_older_requests_, false) || task == nullptr) continue;
    SideCounters& counters = rule->counters[task->group.side];
    counters.add(now, server.traffic.last());
    if (server.ejection.is_active() && !was_ejected) counters.add_ejection();
  }
}

Instant ShareWeights::next_poll(Instant now) const {
  if (planned_backends_.empty()) return kNever;
  return now + std::max(has_standby_ ? kStandbyPoll : kSharesPoll,
                        kSharesPollPerServer * static_cast<std::int64_t>(table_.used()));
}

const Server* ShareWeights::find_unsettled(std::string_view backend) const {
  for (std::uint32_t row = 0; row < table_.size(); ++row) {
    const Server& server = table_[row];
    if (server.used && !server.share.is_settled_ && server.backend == backend) return &server;
  }
  return nullptr;
}

}  // namespace shoal::sidecar
