#include "sidecar/rotation/rotation.h"

#include <algorithm>
#include <utility>

#include "base/joined.h"
#include "sidecar/rotation/candidates.h"
#include "sidecar/table/explain.h"
#include "sidecar/table/former_servers.h"

namespace shoal::sidecar {
namespace {

// A new backup server waits at most this long for the active servers to enter rotation. packaging/hold.lua lets
// requests wait at an empty backend for only 5 s, so this time must be shorter.
constexpr Duration kBackupsWaitAtMost = 3s;
// While there are backups, HAProxy's server table is polled at this interval. The sidecar may have to switch to a
// backup itself, so the interval bounds the failover delay. It grows with the number of servers, so that HAProxy
// reports at most 1,000 rows per second, which was measured at 1 to 2 ms of CPU time.
constexpr Duration kBackupPoll = 250ms;
constexpr Duration kBackupPollPerServer = 1ms;

std::string_view why_hold_ended(const Server& server, const Candidate& candidate) {
  if (candidate.ownership == Ownership::kTaken) return why_out(Cause::kTaken);
  if (!candidate.is_suspect() || server.decision().hold == Hold::kNone)
    return "its task is back, or has left gracefully";
  if (server.probe.refused()) return "the server refuses connections";
  if (candidate.probe == Probe::kDead) return "the server has been unreachable for 5 minutes";
  if (candidate.ownership == Ownership::kDoubted) return why_out(Cause::kUnconfirmed);
  return server.decision().rank == Rank::kUseless ? "it completes no request" : "enough other servers remain";
}

}  // namespace

Rotation::Rotation(const GoalInputs& inputs, Endpoints& endpoints, ShareRules& rules, ServerTable& table,
                   Connects& connects, PlanSchedule& schedule, const BackendCatalog& catalog, Rng rng)
    : inputs_(inputs),
      endpoints_(endpoints),
      rules_(rules),
      table_(table),
      schedule_(schedule),
      catalog_(catalog),
      gaps_(inputs, endpoints, table, schedule),
      probes_(inputs.registry, table, connects, schedule),
      maintenance_probes_(inputs, endpoints, table, connects, schedule),
      ejector_(inputs.options, table, schedule, catalog, rng),
      shares_(inputs.registry, rules, table, schedule),
      succession_(inputs.registry, rules, table, schedule),
      stand_ins_(inputs.registry, rules, table, catalog),
      lost_(table.capacity()),
      candidates_(table.capacity()),
      decisions_(table.capacity()) {}

// ---- inputs

void Rotation::on_task_changed(Instant now, std::uint32_t row, const TaskRecord& task) {
  Server& server = table_[row];
  gaps_.on_claimed(row, task);
  schedule_.plan(row);
  if (!server.probe.answered && server.probe.connect == 0) return;
  // Discard the probe results if the task has recovered or changed its address. They say nothing about its next failure
  // or its new address.
  const bool has_moved = server.observed().present && !same_place(server.observed().address, task.endpoint());
  if (has_moved || !candidate_of(now, server, table_, inputs_, is_atomic_).is_suspect()) SuspectProbes::forget(server);
}

void Rotation::on_probe_result(Instant now, std::uint32_t row, const Connect& connect, ConnectResult result) {
  if (table_[row].maintenance_probe.connect == connect.id) maintenance_probes_.on_result(now, row, connect, result);
  if (table_[row].probe.connect != connect.id) return;
  // If HAProxy is unreachable too, the sidecar itself may be cut off, so do not let probe timeouts accumulate.
  if (!is_seen_ && !is_atomic_) SuspectProbes::forget(table_[row]);
  gaps_.on_probe_result(now, table_[row], result);
  probes_.on_result(now, row, connect, result);
}

void Rotation::on_counters(Instant now, std::span<const std::uint32_t> rows, std::uint64_t queued) {
  if (rows.empty()) return;
  TrafficSums sums;
  for (const std::uint32_t row : rows) {
    if (table_[row].observed().in_rotation()) sums.add(TrafficSums::of(table_[row].traffic().last()));
  }
  UsualLoad& usual = loads_[table_[rows[0]].backend_number];
  usual.add(now, sums, queued);
  ejector_.on_counters(now, rows, usual);
  succession_.on_counters(now, rows, usual);
  shares_.on_counters(now, rows);
  warm_ups_.on_counters(now, rows);
}

void Rotation::on_file_server(Instant now, const haproxy::FileServer& line) {
  const std::uint32_t row = table_.find_or_add(line.pool, line.name);
  if (row == ServerTable::kNone) return;
  RotationState& state = table_[row].rotation;
  if (state.decision_.goal != Goal::kNone && state.decision_.goal != Goal::kUnverified) return;
  const std::uint32_t record = inputs_.registry.find_server(line.pool.view(), line.name.view());
  record != Registry::kNone ? table_.claim(row, record) : table_[row].task.release(now);
  state.address_ = line.address;
  state.decision_.weight = line.is_disabled ? 0 : line.weight;
  state.was_open_ = true;
  schedule_.plan(row);
}

bool Rotation::needs_row(Instant now, const Server& server) const {
  const Candidate candidate = candidate_of(now, server, table_, inputs_, is_atomic_);
  if (wants_server(candidate))
    return candidate.intent == Intent::kServe || inputs_.options.writes_file ||
           catalog_.adds_in_drain(server.backend.view());
  if (!candidate.is_suspect() || candidate.probe == Probe::kDead) return false;
  const Decision& decision = server.decision();
  if (decision.hold == Hold::kNone) return candidate.position != Position::kClosed && candidate.weight > 0;
  return candidate.expiry != Expiry::kForgotten || decision.goal != Goal::kAbsent;
}

// ---- deciding

BackendPolicy Rotation::policy_of(Instant now, std::uint32_t backend) const {
  static const share::Rule no_rule;
  // All backends beyond kBackendsMax share one number, so their servers cannot be counted per backend. To be safe, set
  // their removal floor (the percentage of servers that must stay in rotation) to 100.
  if (backend == ServerTable::kBackendsMax) return {.floor_percent = 100, .is_atomic = is_atomic_};
  const std::string_view name = table_.backend_name(backend).view();
  const BackendRule* const found = rules_.find(name);
  return {.floor_percent = inputs_.options.policy.removal_floor,
          .rule = found != nullptr                            ? &found->rule
                  : rules_.has_zones() || rules_.is_awaited() ? &no_rule
                                                              : nullptr,
          .rolled_back = found != nullptr ? found->rolled_back() : std::uint8_t{0},
          .ejects = ejector_.is_on(name),
          .is_atomic = is_atomic_,
          .knows_all_sides = now >= rules_.all_heard_at(),
          .awaits_rules = rules_.is_awaited()};
}

Candidate Rotation::gather(Instant now, std::uint32_t row, Reporter& report) {
  Server& server = table_[row];
  if (!server.adoption.is_foreign()) {
    const TaskRecord* const task = task_of(server, inputs_.registry);
    if (task == nullptr) abandon(now, server, inputs_.registry);
    gaps_.examine(now, row, task);
    if (ejector_.end_if_over(now, server, report)) gaps_.on_ejection_ended(now, server);
    probes_.add_known_silence(now, server);
  }
  return candidate_of(now, server, table_, inputs_, is_atomic_);
}

void Rotation::update(Instant now, Reporter& report) {
  const IndexSet& due = schedule_.begin(now, table_.size());
  for (std::size_t i = 0; i < due.size(); ++i) {
    const std::uint32_t backend = table_[due[i]].backend_number;
    if (!table_[due[i]].used || due_backends_.contains(backend)) continue;
    if (is_coupled_[backend] || table_[due[i]].is_backup() || warm_ups_.is_pending(table_[due[i]]) ||
        (rules_.is_active() && policy_of(now, backend).rule != nullptr)) {
      due_backends_.insert(backend);
      continue;
    }
    if (const Candidate candidate = gather(now, due[i], report); depends_on_others(candidate)) {
      due_backends_.insert(backend);
    } else {
      store(now, due[i], candidate, decide_alone(candidate), {}, report);
    }
  }
  while (!due_backends_.empty()) decide_backend(now, due_backends_.pop(), report);
}

void Rotation::update_foreign(Instant now, std::uint32_t row, Reporter& report) {
  table_[row].rotation.decision_ = decide_alone(gather(now, row, report));
}

Instant Rotation::next_poll(Instant now) const {
  const Duration pause = std::max(kBackupPoll, kBackupPollPerServer * static_cast<std::int64_t>(table_.used()));
  return earlier(shares_.next_poll(now), with_backups_.empty() || table_.used() == 0 ? kNever : now + pause);
}

/// Fills `rows_` with the backend's active servers, then its backups sorted by name. Returns the number of active
/// servers.
std::size_t Rotation::collect_rows(std::uint32_t backend) {
  rows_.clear();
  table_.each_of_backend(backend, [this](std::uint32_t row) {
    if (!table_[row].is_backup()) rows_.push_back(row);
  });
  const std::size_t active = rows_.size();
  table_.each_of_backend(backend, [this](std::uint32_t row) {
    if (table_[row].is_backup()) rows_.push_back(row);
  });
  std::sort(rows_.begin() + active, rows_.end(), [this](std::uint32_t a, std::uint32_t b) {
    return haproxy::order_of_server(table_[a].name.view()) < haproxy::order_of_server(table_[b].name.view());
  });
  return active;
}

/// Returns true if backups should wait for this server to enter rotation. That is the case while it is being restored
/// after a reload, or if it is new and has not failed yet.
bool Rotation::is_expected(Instant now, Server& server, const Candidate& candidate) {
  Instant& since = server.rotation.expected_since_;
  const bool has_arrived = server.observed().in_rotation() || server.is_on_standby();
  const bool cannot_come = !passes_limits(candidate) || server.decision().awaits_turn || (!is_seen_ && !is_atomic_);
  since = has_arrived || cannot_come ? kNever : earlier(since, now);
  if (server.retry.is_refused()) return false;
  if (server.saved.exists()) {
    // Backdate `since`, so that backups do not wait for this failing server once it has been restored.
    if (candidate.health == Health::kDown) since = now - kBackupsWaitAtMost;
    return candidate.health != Health::kDown;
  }
  const TaskRecord* const task = task_of(server, inputs_.registry);
  if (task != nullptr && task->reachability.was_unreachable()) return false;
  const bool awaits_first_check = server.check.is_awaited() && server.check.result().empty();
  if (candidate.health == Health::kDown && !awaits_first_check) return false;
  return since == kNever || now - since < kBackupsWaitAtMost;
}

std::span<const Listing> Rotation::list_rows(Instant now) {
  listings_.clear();
  for (std::size_t i = 0; i < rows_.size(); ++i) {
    Server& server = table_[rows_[i]];
    const Observed& shown = server.observed();
    const bool is_enabled = shown.present && shown.admin == 0;
    listings_.push_back({.line = shown.line == 0 ? Listing::kLast : shown.line,
                         .is_slot = server.slot.exists(),
                         .is_up = is_enabled && shown.is_up(),
                         .is_expected = is_expected(now, server, candidates_[i]),
                         .is_new = !is_enabled && !server.saved.exists()});
  }
  // While HAProxy is unreachable, no reply triggers a new decision, so a timer has to end the backups' wait.
  if (!is_seen_) schedule_.plan_all_at(next_poll(now));
  return listings_.view();
}

OutagePhase Rotation::follow_outage(Instant now, std::uint32_t backend, const BackendPolicy& policy) {
  const bool has_members = std::any_of(rows_.begin(), rows_.end(), [this](std::uint32_t row) {
    const TaskLink& task = table_[row].task;
    return task.has_record() && !inputs_.registry[task.record()].by_key;
  });
  const OutagePhase phase = outages_[backend].update(now, policy, candidates_.view(), has_members);
  schedule_.plan_all_at(outages_[backend].next_deadline(now));
  return phase;
}

Summaries Rotation::decide_rows(Instant now, BackendPolicy policy, std::size_t active, Reporter& report) {
  if (rows_.empty()) return {};
  const std::uint32_t backend = table_[rows_[0]].backend_number;
  const std::string_view name = table_[rows_[0]].backend.view();
  if (active < rows_.size() && backend != ServerTable::kBackendsMax) {
    policy.backups = {rows_.size() - active, catalog_.options().config(name).uses_all_backups, list_rows(now)};
  }
  policy.has_static_server = has_static_server_ && has_static_server_(name);
  if (policy.rule != nullptr && !policy.rule->empty()) {
    policy.outage = follow_outage(now, backend, policy);
    policy.awaits_chosen = pauses_.update(now, policy, rows_.view(), candidates_.view(), report);
  } else {
    pauses_.forget(backend);
  }
  return decide(policy, candidates_.view(), {decisions_.begin(), decisions_.size()}, plan_);
}

void Rotation::decide_backend(Instant now, std::uint32_t backend, Reporter& report) {
  const BackendPolicy policy = policy_of(now, backend);
  const std::size_t active = collect_rows(backend);
  active < rows_.size() ? with_backups_.insert(backend) : with_backups_.erase(backend);
  bool is_coupled = policy.rule != nullptr || active < rows_.size();
  candidates_.clear();
  decisions_.clear();
  for (const std::uint32_t row : rows_) {
    is_coupled = depends_on_others(candidates_.push_back(gather(now, row, report))) || is_coupled;
    decisions_.emplace_back();
  }
  is_coupled_[backend] = is_coupled;
  const std::uint8_t lenders =
      policy.rule == nullptr ? 0 : succession_.fill(now, backend, {candidates_.begin(), active}, report);
  stand_ins_.prepare(rows_.view().first(active), {candidates_.begin(), active});
  is_coupled_[backend] |= warm_ups_.lower_weights(now, rows_.view(), {candidates_.begin(), rows_.size()}, is_seen_);
  auto [summary, of_backups] = decide_rows(now, policy, active, report);
  stand_ins_.on_decided(rows_.view().first(active), candidates_.view(), decisions_.view(), report);
  summary.sides |= lenders;

  const bool needs_standby = summary.has_lost_server && summary.healthy < summary.least;
  const bool awaits_answer = policy.rule != nullptr && !policy.rule->empty() && outages_[backend].awaits_answer();
  bool has_standby = false;
  for (std::size_t i = 0; i < rows_.size(); ++i) {
    const bool is_backup = decisions_[i].backup_number > 0;
    store(now, rows_[i], candidates_[i], decisions_[i], is_backup ? of_backups : summary, report);
    const bool is_withheld = table_[rows_[i]].decision().cause == Cause::kWithheld;
    if (policy.moves_clients_of(candidates_[i]) || is_withheld)
      maintenance_probes_.probe_if_due(now, rows_[i], report.instance());
    const bool is_standby = i < active && decisions_[i].standby != Standby::kNo;
    has_standby = has_standby || is_standby;
    const TaskLink& task = table_[rows_[i]].task;
    const bool is_healthy_backup = i >= active && decisions_[i].rank == Rank::kHealthy && task.has_record();
    const bool is_needed = is_standby ? needs_standby || awaits_answer : is_healthy_backup && awaits_answer;
    if (is_needed && !candidates_[i].is_fresh) endpoints_.ask(now, task.record());
  }
  if (policy.rule != nullptr && !policy.knows_all_sides) schedule_.plan_all_at(rules_.all_heard_at());
  shares_.on_decided(backend, policy, summary, has_standby, report);
}

void Rotation::store(Instant now, std::uint32_t row, const Candidate& candidate, const Decision& decision,
                     const BackendSummary& summary, Reporter& report) {
  Server& server = table_[row];
  RotationState& state = server.rotation;
  const Observed& last = server.last_known();
  if (state.decision_ != decision) {
    if (state.decision_.cause != decision.cause) report.status_changed(server);
    state.decision_ = decision;
    state.address_ = endpoint_of(server, inputs_.registry);
    schedule_.plan(row);
    report.file_changed();
    note_replacement(row, candidate);
    report_hold(server, candidate, summary, report);
  }
  const bool lacks_weight = wants_rotation(decision.goal) && last.present && last.admin == 0 && last.weight == 0;
  // A server that should get requests again is still reported as on standby while HAProxy shows it with weight 0.
  const bool still_stands_by = decision.standby == Standby::kNo && lacks_weight && state.standby_ != Standby::kNo;
  const Standby standby = still_stands_by ? Standby::kWithoutWeight : decision.standby;
  if (std::exchange(state.standby_, standby) != standby) report.status_changed(server);
  state.has_closed_drain_ = decision.mark == Mark::kClosedDrain || candidate.mark == Mark::kClosedDrain;

  schedule_.plan_all_at(candidate.changes_at);
  if (decision.cause == Cause::kSuperseded && decision.goal == Goal::kNone) schedule_.plan_with_others(row);
  if (candidate.cause == Cause::kMoved && !is_leaving(decision.goal)) schedule_.plan_with_others(row);
  const bool is_probed = candidate.is_suspect() && candidate.mark != Mark::kMaintenance;
  is_probed ? probes_.probe_if_due(now, row, report.instance()) : SuspectProbes::forget(server);
  if (ejector_.follow_decision(now, server, report)) {
    gaps_.on_ejection_ended(now, server);
    due_backends_.insert(server.backend_number);
  }
}

/// Counts each new server as the replacement of one server whose task was lost. Otherwise both would add to the
/// backend's size, of which haproxy.removal_floor is a percentage.
void Rotation::note_replacement(std::uint32_t row, const Candidate& candidate) {
  Server& server = table_[row];
  RotationState& state = server.rotation;
  const std::uint32_t backend = server.backend_number;
  const bool is_lost = candidate.suspicion == Suspicion::kLost && state.decision_.rank != Rank::kOutside;
  state.is_replaced_ = state.is_replaced_ && is_lost;
  lost_.set(row, is_lost && !state.is_replaced_ && backend < ServerTable::kBackendsMax ? backend + 1 : 0);
  state.was_open_ = state.was_open_ || server.last_known().present;
  if (state.decision_.weight == 0 || std::exchange(state.was_open_, true)) return;
  const std::uint32_t lost = lost_.find(backend + 1, [&](std::uint32_t other) {
    return table_[other].decision().hold != Hold::kNone && table_[other].is_backup() == server.is_backup();
  });
  if (lost == ServerTable::kNone) return;
  table_[lost].rotation.is_replaced_ = true;
  lost_.set(lost, 0);
}

void Rotation::report_hold(Server& server, const Candidate& candidate, const BackendSummary& summary,
                           Reporter& report) {
  RotationState& state = server.rotation;
  const bool is_held = state.is_held_ ? state.decision_.is_kept() : state.decision_.hold == Hold::kHeld;
  if (std::exchange(state.is_held_, is_held) == is_held) return;
  report.status_changed(server);
  if (!is_held) {
    report.log(EventKind::kServerHoldEnded, server, why_hold_ended(server, candidate));
    return;
  }
  const bool is_silent = candidate.probe == Probe::kSilent;
  const auto others = std::min(summary.staying - (candidate.health == Health::kDown ? 0 : 1), summary.least - 1);
  const auto text =
      joined(is_silent ? "connection to the server timed out" : "the server accepts connections", "; without it ",
             others, " of ", summary.size, " would stay, and haproxy.removal_floor requires ", summary.least,
             is_silent ? "; removed after 5 minutes of timeouts" : "");
  ++report.counts().holds;
  report.log(EventKind::kServerHeld, server, text);
}

}  // namespace shoal::sidecar
