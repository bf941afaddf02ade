#include "app/sidecar/server_list.h"

#include <algorithm>
#include <unordered_map>
#include <utility>

namespace shoal::app {
namespace {

constexpr Duration kCountsFor = 3s;  // Older ones are not told.

/// What the HAProxies show of one server, together.
struct Shown {
  bool is_there = false;
  bool is_held = false;
  std::uint32_t in_rotation = 0;
  std::uint64_t in_flight = 0;
  std::uint64_t requests_now = 0;
  std::uint64_t requests = 0;

  void add(const sidecar::ServerView& server) {
    is_there = is_there || server.observed.present;
    is_held = is_held || server.held;
    in_rotation += server.observed.in_rotation() ? 1 : 0;
    in_flight += server.in_flight;
    requests_now += server.requests_now;
    requests += server.requests;
  }
};

std::string_view state_of(const sidecar::TaskRecord& record, const announce::Standing& standing, const Shown& shown) {
  if (shown.is_held) return "held";
  if (shown.in_flight > 0 && shown.in_rotation == 0) return "draining";
  if (!record.is_present() || record.departs()) return shown.in_rotation > 0 ? "serving" : "gone";
  if (standing.proxies_in_rotation > 0) return "serving";
  if (record.wish != announce::Wish::kNone || record.announcement->state != announce::TaskState::kReady) return "out";
  return standing.reason == announce::Reason::kFix ? "refused" : "waiting";
}

}  // namespace

std::string_view source_of(const sidecar::TaskRecord& record) {
  if (record.membership.status() == MemberStatus::kRemembered) return "last pool";
  if (record.by_key) return "etcd";
  return record.vouched ? "gossip and etcd" : "gossip";
}

std::vector<admin::Server> list_servers(const sidecar::Core& core, Instant now,
                                        const std::function<std::string(std::string_view)>& key_of) {
  std::uint32_t proxies = 0;
  bool has_counts = true;
  for (std::size_t i = 0; i < core.proxies(); ++i) {
    proxies += core.proxy_up(i) ? 1 : 0;
    has_counts = has_counts && (!core.proxy_up(i) || core.has_counts(i));
  }
  has_counts = has_counts && core.has_counted(now - kCountsFor);
  std::vector<Shown> of_fact(core.registry().size());
  std::unordered_map<std::string, std::pair<admin::Server, Shown>> of_nobody;
  core.each_server(now, [&](const sidecar::ServerView& server) {
    if (!core.proxy_up(server.proxy)) return;  // Of one that is away nothing is known now.
    if (server.fact != sidecar::Registry::kNone) return of_fact[server.fact].add(server);
    if (!server.observed.present) return;
    auto& [row, shown] = of_nobody[std::string(server.pool) + "/" + std::string(server.server)];
    row.pool = server.pool;
    row.server = server.server;
    row.address = to_text(server.place).view();
    row.weight = server.observed.weight;
    shown.add(server);
  });
  std::vector<admin::Server> out;
  const auto finish = [&](admin::Server& row, const Shown& shown) {
    row.proxies = proxies;
    row.proxies_in_rotation = shown.in_rotation;
    if (!has_counts || !shown.is_there) return;
    row.requests_now = std::max(shown.requests_now, shown.in_flight);
    row.requests = shown.requests;
  };
  for (std::uint32_t i = 0; i < core.registry().size(); ++i) {
    const sidecar::TaskRecord& record = core.registry()[i];
    const bool is_told_twice = record.by_key && record.shadowed;
    if (!record.used || !record.announcement.exists() || is_told_twice) continue;
    if ((!record.is_present() || record.departs()) && !of_fact[i].is_there) continue;
    const announce::Standing standing = core.standing(record, record.announcement->generation);
    admin::Server& row = out.emplace_back();
    if (!record.by_key) row.node = record.node.view();
    if (record.by_key && key_of) row.key = key_of(record.node);
    row.pool = record.announcement->pool.view();
    row.server = standing.server.view();
    row.address = to_text(record.endpoint()).view();
    row.weight = record.announcement->weight;
    row.state = state_of(record, standing, of_fact[i]);
    row.reason = standing.reason_text.view();
    const bool was_taken_out = row.state == "out" || row.state == "draining" || row.state == "gone";
    if (row.reason.empty() && was_taken_out) row.reason = core.why_out(record);
    if (row.state == "held") row.reason = std::string(core.why_out(record)) + "; haproxy.removal_floor keeps it";
    row.told_by = source_of(record);
    finish(row, of_fact[i]);
  }
  for (auto& [name, found] : of_nobody) {
    auto& [row, shown] = found;
    row.state = shown.is_held ? "held" : shown.in_rotation > 0 ? "serving" : shown.in_flight > 0 ? "draining" : "gone";
    row.reason = "no task claims it";
    finish(row, shown);
    out.push_back(std::move(row));
  }
  return out;
}

}  // namespace shoal::app
