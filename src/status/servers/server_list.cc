#include "status/servers/server_list.h"

#include <algorithm>
#include <map>
#include <optional>
#include <unordered_map>
#include <utility>

#include "sidecar/table/explain.h"
#include "status/servers/traffic_report.h"
#include "status/servers/warm_up_text.h"

namespace shoal::status {
namespace {

// Request counts older than this are too stale to show as current. The sidecar normally reads them about once a second,
// so one late reading is tolerated.
constexpr Duration kCountsFor = 3s;

/// Accumulates the state of one server across all HAProxies.
struct Shown : ProxyTally {
  bool is_there = false;
  bool by_hand = false;
  // True if a HAProxy process from before a reload may have requests for the server, but cannot be queried.
  bool is_uncountable = false;
  bool has_old_requests = false;
  bool is_former = false;  // True if the server's task has moved to another port.
  bool lacks_spare_slot = false;
  std::uint32_t backup_number = 0;
  std::uint64_t requests = 0;
  TrafficReport report;

  void add(const sidecar::Core& core, Instant now, const sidecar::ServerView& server, bool has_counts) {
    is_in_old_process = is_in_old_process || server.row->old.may_exist();
    is_uncountable = is_uncountable || server.row->old.is_abandoned();
    has_old_requests = has_old_requests || server.row->old.in_flight() > 0;
    is_there = is_there || is_in_old_process;
    is_former = is_former || server.row->decision().cause == sidecar::Cause::kMoved;
    backup_number = std::max<std::uint32_t>(backup_number, server.row->decision().backup_number);
    // While a HAProxy is disconnected, only the requests in its processes from before a reload are known.
    if (!core.proxy_up(server.proxy)) {
      requests_now += server.row->old.in_flight();
      return;
    }
    const ServerCondition condition = condition_of(core, server, has_counts);
    report.add(now, *server.row);
    is_ejected = report.is_ejected;
    traffic_severity = report.severity;
    is_there = is_there || server.is_ejected || server.observed.present;
    is_held = is_held || server.held;
    (server.is_excused ? excused : standby) += server.is_standby && !server.row->gets_requests() ? 1 : 0;
    by_hand = by_hand || condition.by_hand;
    lacks_spare_slot = lacks_spare_slot || core.instance(server.proxy).status().lacks_spare_slot(*server.row);
    in_rotation += server.row->gets_requests() ? 1 : 0;
    requests_now += condition.requests;
    requests += server.row->traffic().total();
  }
};

OwnerFacts owner_facts(const sidecar::TaskRecord& record, const announce::Standing& standing, bool has_role) {
  const bool has_lost_lifeline = record.cut_since != kNever;
  return {.standing = standing,
          .is_ready = record.announcement->state == announce::TaskState::kReady,
          .departs = record.departs(),
          .has_ended = !record.is_present() || record.announcement.has_departed() || has_lost_lifeline,
          .has_lost_lifeline = has_lost_lifeline,
          .is_etcd_key = record.by_key,
          .is_host_silent = record.silence.is_silent(),
          .is_being_probed = record.reachability.state() == sidecar::Reachability::State::kProbing,
          .has_role = has_role,
          .awaits_tags = record.group.side == share::kUndecided};
}

/// Successors recognizes the tasks from the state file that have been started again, as after a power cut. The sidecar
/// keeps their old records for a minute, but nothing is wrong with them.
class Successors {
 public:
  explicit Successors(const sidecar::Core& core) : core_(core) {}

  /// Returns true if a later task on the same host has announced itself for the record's backend.
  [[nodiscard]] bool has_one(const sidecar::TaskRecord& record) {
    if (!std::exchange(is_gathered_, true)) gather();
    const auto found = latest_starts_.find(place_of(record));
    return found != latest_starts_.end() && found->second > record.announcement->generation.start_id;
  }

 private:
  using Place = std::pair<std::string_view, std::string>;

  static Place place_of(const sidecar::TaskRecord& record) {
    return {record.announcement->pool.view(), std::string(to_text(record.endpoint().addr).view())};
  }
  void gather() {
    for (std::uint32_t i = 0; i < core_.registry().size(); ++i) {
      const sidecar::TaskRecord& record = core_.registry()[i];
      if (!is_live_task(core_, i) || record.is_remembered()) continue;
      std::uint64_t& latest = latest_starts_[place_of(record)];
      latest = std::max(latest, record.announcement->generation.start_id);
    }
  }

  const sidecar::Core& core_;
  bool is_gathered_ = false;
  std::map<Place, std::uint64_t> latest_starts_;
};

ReasonDetails reason_details(const sidecar::Core& core, const sidecar::TaskRecord& record,
                             const announce::Standing& standing) {
  ReasonDetails details;
  details.told_to_task = standing.reason_text.view();
  details.why_out = core.why_out(record);
  details.role = role_text(core, record);
  const sidecar::BackendRule* const rule = core.shares().find(record.announcement->pool.view());
  if (rule != nullptr) details.share_rule = share::to_text(rule->rule);
  details.is_rolled_back = rule != nullptr && rule->is_rolled_back(record.group.side);
  return details;
}

/// Returns the value from which each task's `Shown` starts. If the sidecar never read the server list of a HAProxy
/// process from before a reload, that process may have requests for any task.
Shown shown_of_any_task(const sidecar::Core& core) {
  Shown shown;
  for (std::size_t i = 0; i < core.proxies(); ++i) {
    if (core.instance(i).old_processes().has_unread()) shown.is_in_old_process = shown.is_uncountable = true;
  }
  return shown;
}

void explain_old_process(const Shown& shown, ListedServer& row) {
  if (row.state != admin::ServerState::kDraining || shown.requests_now > 0) return;
  if (!row.reason.empty()) row.reason += "; ";
  row.reason += shown.is_uncountable ? "an old HAProxy process cannot be asked for its requests"
                                     : "an old HAProxy process has not counted its requests yet";
}

}  // namespace

admin::ServerSource source_of(const sidecar::Core& core, const sidecar::TaskRecord& record) {
  if (record.membership.status() == MemberStatus::kRemembered) return admin::ServerSource::kLastPool;
  if (record.by_key) return admin::ServerSource::kEtcd;
  return core.registry().claim_of(record).has_key() ? admin::ServerSource::kGossipAndEtcd
                                                    : admin::ServerSource::kGossip;
}

std::string role_text(const sidecar::Core& core, const sidecar::TaskRecord& record) {
  if (record.announcement->role == announce::BackendRole{}) return {};
  for (std::size_t i = 0; i < core.proxies(); ++i) {
    const sidecar::Server* const server = core.proxy_up(i) ? core.instance(i).find(record) : nullptr;
    if (server == nullptr) continue;
    if (is_excused(*server, core.instance(i).table(), core.registry()))
      return "HAProxy's checks admit it to another of its backends (health.any_of)";
    if (!server->is_backup()) continue;
    return "it is backup " + std::to_string(server->decision().backup_number) +
           (server->gets_requests() ? ", and no active server is available" : "");
  }
  return warm_up_text(core, record);
}

bool is_live_task(const sidecar::Core& core, std::uint32_t index) {
  const sidecar::TaskRecord& record = core.registry()[index];
  if (!record.used || !record.announcement.exists() || !record.is_present()) return false;
  if (!record.by_key) return !record.announcement.has_departed();
  if (!record.departs()) return !core.registry().claim_of(record).is_taken();
  // An etcd key that is set to "draining" may return to "ready", so it counts as live unless another task has its
  // address.
  const std::uint32_t owner = core.registry().find_place(record.announcement->pool, record.endpoint());
  return owner == index || owner == sidecar::Registry::kNone || !core.registry()[owner].is_present();
}

bool is_task_out_by_hand(const sidecar::Core& core, std::uint32_t index) {
  const sidecar::TaskRecord& record = core.registry()[index];
  return (record.by_key ? record.departs() : record.wish != announce::Wish::kNone) && is_live_task(core, index);
}

ServerCondition condition_of(const sidecar::Core& core, const sidecar::ServerView& server, bool has_counts) {
  const bool serves = server.observed.in_rotation();
  const bool has_task = server.fact != sidecar::Registry::kNone;
  ServerCondition out;
  out.by_hand = server.observed.is_operators() || (!serves && has_task && is_task_out_by_hand(core, server.fact));
  out.missing = sidecar::wants_rotation(server.row->decision().goal) && !server.row->decision().is_kept() && !serves &&
                !out.by_hand && !server.is_ejected && !server.is_standby;
  // `drain.in_flight()` is updated only while `is_draining()` is true, and is stale otherwise. `is_draining()` means
  // that the server is finishing its requests in maintenance, and not that it is in HAProxy's DRAIN state.
  const std::uint64_t polled = server.observed.is_draining() ? server.row->drain.in_flight() : 0;
  const std::uint64_t counted = has_counts && server.observed.present ? server.row->traffic().in_flight() : 0;
  out.requests = std::max(polled, counted) + server.row->old.in_flight();
  out.state = state_of({.is_ejected = server.is_ejected,
                        .is_held = server.held,
                        .is_serving = server.row->gets_requests(),
                        .is_standby = server.is_standby,
                        .is_draining = out.requests > 0 && !out.missing},
                       admin::ServerState::kOut);
  return out;
}

bool has_request_counts(const sidecar::Core& core, Instant now) {
  for (std::size_t i = 0; i < core.proxies(); ++i) {
    if (core.proxy_up(i) && !core.instance(i).requests().has_counts()) return false;
  }
  return core.has_counted(now - kCountsFor);
}

std::string_view doubt_about_list(const sidecar::Core& core, Instant now) {
  bool is_any_read = false;
  for (std::size_t i = 0; i < core.proxies(); ++i) {
    const sidecar::Visibility visibility = core.instance(i).status().visibility();
    is_any_read = is_any_read || visibility == sidecar::Visibility::kRead;
    // A HAProxy that is not running (kGone) has no servers, so it cannot make the list wrong.
    const bool is_unseen = visibility != sidecar::Visibility::kRead && visibility != sidecar::Visibility::kGone;
    if (is_unseen) return "a HAProxy does not answer";
  }
  if (!is_any_read) return "no HAProxy answers";
  return core.has_counted(now - kCountsFor) ? "" : "HAProxy has not counted its requests";
}

std::vector<ListedServer> list_servers(const sidecar::Core& core, Instant now, const KeyLookup& key_of) {
  std::uint32_t proxies = 0;
  for (std::size_t i = 0; i < core.proxies(); ++i) proxies += core.proxy_up(i) ? 1 : 0;
  const bool has_counts = has_request_counts(core, now);
  std::vector<Shown> of_fact(core.registry().size(), shown_of_any_task(core));
  std::unordered_map<std::string, std::pair<ListedServer, Shown>> of_nobody;
  core.each_server([&](const sidecar::ServerView& server) {
    if (server.fact != sidecar::Registry::kNone) return of_fact[server.fact].add(core, now, server, has_counts);
    if (!(core.proxy_up(server.proxy) && server.observed.present) && !server.row->old.may_exist()) return;
    auto& [row, shown] = of_nobody[std::string(server.pool) + "/" + std::string(server.server)];
    row.pool = server.pool;
    row.server = server.server;
    row.address = to_text(server.observed.present ? server.place : server.row->old.address()).view();
    row.weight = server.observed.weight;
    shown.add(core, now, server, has_counts);
  });
  std::vector<ListedServer> out;
  const auto finish = [&](ListedServer& row, const Shown& shown, const std::optional<OwnerFacts>& owner,
                          ReasonDetails details) {
    details.traffic = shown.report.reason;
    row.status = status_of({owner, shown, row.by_hand});
    row.state = row.status.state;
    row.reason = reason_text(row.status.reason, details);
    if (shown.is_former) row.reason = sidecar::why_out(sidecar::Cause::kMoved);
    row.is_slow = shown.report.is_slow;
    explain_old_process(shown, row);
    row.proxies = proxies;
    row.proxies_in_rotation = shown.in_rotation;
    row.proxies_standby = shown.standby;
    row.proxies_excused = shown.excused;
    row.backup = shown.backup_number;
    if (shown.lacks_spare_slot) row.lacks_spare_slot = true;
    if (!has_counts || !shown.is_there) return;
    row.requests_now = shown.requests_now;
    row.requests = shown.requests;
    if (shown.report.traffic.totals) row.traffic = shown.report.traffic;  // It has none if no HAProxy is connected.
  };
  Successors successors(core);
  for (std::uint32_t i = 0; i < core.registry().size(); ++i) {
    const sidecar::TaskRecord& record = core.registry()[i];
    const bool is_told_twice =
        record.by_key && core.registry().claim_of(record).is_taken() && !of_fact[i].has_old_requests;
    if (!record.used || !record.announcement.exists() || is_told_twice) continue;
    if (!is_live_task(core, i) && !of_fact[i].is_there) continue;
    const announce::Standing standing = core.standing(record, record.announcement->generation);
    ListedServer& row = out.emplace_back();
    row.task = &record;
    if (!record.by_key) row.node = record.node.view();
    if (record.by_key && key_of) row.key = key_of(record.node);
    row.pool = record.announcement->pool.view();
    row.server = standing.server.view();
    row.address = to_text(record.endpoint()).view();
    row.weight = record.announcement->weight;
    row.by_hand = of_fact[i].by_hand || is_task_out_by_hand(core, i);
    row.told_by = source_of(core, record);
    if (is_warming_up(core, record)) row.is_warming_up = true;
    ReasonDetails details = reason_details(core, record, standing);
    OwnerFacts owner = owner_facts(record, standing, !details.role.empty());
    const bool is_missed = record.is_remembered() && of_fact[i].in_rotation == 0 && !standing.reason_text.empty();
    if (is_missed && !standing.by_operator && successors.has_one(record)) {
      owner = {.has_ended = true};
      details.why_out = "a newer task has taken its place";
    } else if (is_missed && core.registry().claim_of(record).is_displaced()) {
      details.told_to_task = "its task has ended, and has not come back on that host";
    }
    finish(row, of_fact[i], owner, std::move(details));
    if (of_fact[i].is_former && row.state == admin::ServerState::kGone) out.pop_back();
  }
  for (auto& [name, found] : of_nobody) {
    auto& [row, shown] = found;
    row.by_hand = shown.by_hand;
    finish(row, shown, std::nullopt, {});
    if (!shown.is_former || row.state != admin::ServerState::kGone) out.push_back(std::move(row));
  }
  return out;
}

}  // namespace shoal::status
