#include "sidecar/rotation/share_progress.h"

#include <algorithm>
#include <utility>
#include "base/joined.h"

namespace shoal::sidecar {
namespace {

// These are the intervals for reading HAProxy's server table while traffic is split by a rule or by zones. The shorter
// applies if there are standby servers, because only the sidecar can enable them when others fail. With many servers
// the interval grows, so that HAProxy reports at most 1,000 rows per second, which was measured at 1 to 2 ms of CPU
// time.
constexpr Duration kStandbyPoll = 250ms;
constexpr Duration kSharesPoll = 1s;
constexpr Duration kSharesPollPerServer = 1ms;

}  // namespace

void log_side(EventKind kind, const haproxy::BackendName& backend, const share::Rule& rule, share::Side side,
              Reporter& report) {
  Event* const event = report.log(kind);
  if (event == nullptr) return;
  event->pool = backend;
  if (side < rule.shares.size())
    event->text = joined<announce::ReasonText>(rule.shares[side].tag, "=", rule.shares[side].value);
}

void ShareProgress::on_rules_changed(std::string_view backend) {
  for (Server& server : table_.rows()) {
    if (!server.used || !(backend.empty() || server.backend == backend)) continue;
    server.share.is_settled_ = false;
    server.share.has_older_requests_ = true;
  }
  schedule_.plan_all();
}

void ShareProgress::on_decided(std::uint32_t backend, const BackendPolicy& policy, const BackendSummary& summary,
                               bool has_standby, Reporter& report) {
  policy.rule != nullptr ? with_rule_.insert(backend) : with_rule_.erase(backend);
  has_standby ? with_standby_.insert(backend) : with_standby_.erase(backend);
  std::uint8_t& reported = empty_sides_[backend];
  if (policy.rule == nullptr) reported = 0;
  if (policy.rule == nullptr || !policy.knows_all_sides || policy.awaits_chosen) return;
  rollbacks_.on_decided(backend, rules_.find(table_.backend_name(backend).view()), report);
  const share::Rule& rule = *policy.rule;
  for (share::Side side = 0; side < share::kSidesMax; ++side) {
    const std::uint8_t bit = share::side_bit(side);
    const bool is_empty = !rule.empty() && rule.wanted(side) > 0 && (summary.sides & bit) == 0;
    if (is_empty == ((reported & bit) != 0)) continue;
    reported ^= bit;
    // A side is a group of tasks, such as `version=v2`. Do not log that it has servers again if the rule has merely
    // stopped giving it requests.
    if (!is_empty && (rule.empty() || rule.wanted(side) == 0)) continue;
    log_side(is_empty ? EventKind::kSideEmpty : EventKind::kSideBack, table_.backend_name(backend), rule, side, report);
  }
}

void ShareProgress::on_step(Server& server, Step step) {
  const bool awaits_check = server.check.is_awaited() && server.check.result().empty() && server.observed().is_down();
  const bool is_open = step != Step::kNone && (server.observed().present || !server.retry.is_refused());
  if (!is_open && !awaits_check && !server.decision().is_deferred) server.share.is_settled_ = true;
}

void ShareProgress::on_counters(Instant now, std::span<const std::uint32_t> rows) {
  BackendRule* const rule = rows.empty() ? nullptr : rules_.find(table_[rows[0]].backend.view());
  if (rule == nullptr) return;
  for (const std::uint32_t row : rows) {
    Server& server = table_[row];
    const TaskRecord* const task = task_of(server, registry_);
    const bool was_ejected = std::exchange(server.share.was_ejected_, server.ejection.is_active());
    if (std::exchange(server.share.has_older_requests_, false) || task == nullptr || server.is_backup()) continue;
    SideCounters& counters = rule->counters[task->group.side];
    counters.add(now, server.traffic().last());
    if (server.ejection.is_active() && !was_ejected) counters.add_ejection(server.ejection.may_be_cold);
  }
}

Instant ShareProgress::next_poll(Instant now) const {
  if (with_rule_.empty() || !rules_.is_active()) return kNever;
  return now + std::max(with_standby_.empty() ? kSharesPoll : kStandbyPoll,
                        kSharesPollPerServer * static_cast<std::int64_t>(table_.used()));
}

const Server* ShareProgress::find_unsettled(std::string_view backend) const {
  for (const Server& server : table_.rows()) {
    if (server.used && !server.share.is_settled_ && server.backend == backend) return &server;
  }
  return nullptr;
}

}  // namespace shoal::sidecar
