#include "status/sidecar/sidecar_summary.h"

#include <algorithm>
#include <string>
#include <utility>
#include <vector>

namespace shoal::status {
namespace {

/// Adds one server to the counts in `row`. If an operator has taken the server's task out of rotation, `row.by_hand` is
/// not incremented. The caller counts such tasks itself, because they may have no server in HAProxy.
void count_server(const sidecar::Core& core, const sidecar::ServerView& server, admin::ProxyRow& row) {
  const ServerCondition condition = condition_of(core, server, false);
  if (server.row->gets_requests()) {
    ++row.in_rotation;
  } else if (server.is_standby) {
    ++row.standby;
  } else if (server.observed.present) {
    ++row.out;
  }
  const bool is_counted = server.fact != sidecar::Registry::kNone && is_task_out_by_hand(core, server.fact);
  if (condition.by_hand && !is_counted) ++row.by_hand;
  if (condition.missing) ++row.missing;
  if (!server.node.empty() && server.observed.present) ++row.claimed;
}

}  // namespace

ProxyFactsList proxy_facts(const sidecar::Core& core, const config::Haproxy& settings, Instant now) {
  ProxyFactsList out;
  for (std::size_t i = 0; i < core.proxies(); ++i) {
    const haproxy::RuntimeSession& session = core.session(i);
    admin::ProxyFacts proxy;
    proxy.socket = settings.sockets[i].text;
    proxy.up = session.is_up();
    proxy.was_up = session.was_up();
    proxy.down_text = session.down_text();
    if (core.compared_at(i) != kNever) proxy.compared = now - core.compared_at(i);
    if (session.nobody_since() != kNever) proxy.nobody_for = now - session.nobody_since();
    proxy.pool_fault = core.instance(i).status().configured_fault();
    out.push_back(proxy);
  }
  return out;
}

void fill_backends(const sidecar::Core& core, const KeyLookup& key_of, admin::SidecarStatus& out) {
  std::vector<admin::BackendRow> serving;
  std::uint32_t all = 0;
  for (std::uint32_t i = 0; i < core.registry().size(); ++i) {
    const sidecar::TaskRecord& record = core.registry()[i];
    if (!is_live_task(core, i)) continue;
    ++all;
    out.tasks += record.is_further() ? 0 : 1;
    out.tasks_refused += record.is_refused ? 1 : 0;
    if (out.backends.size() == admin::kRowsMax) continue;
    const announce::Standing standing = core.standing(record, record.announcement->generation);
    const bool is_out = standing.proxies_in_rotation + standing.proxies_standby == 0;
    std::vector<admin::BackendRow>& rows = is_out ? out.backends : serving;
    if (rows.size() == admin::kRowsMax) continue;
    admin::BackendRow& row = rows.emplace_back();
    row.server = standing.server.view();
    row.pool = record.announcement->pool.view();
    row.address = to_text(record.endpoint()).view();
    row.proxies_in_rotation = standing.proxies_in_rotation;
    row.reason = standing.reason_text.view();
    if (row.reason.empty() && standing.proxies_ejected > 0) row.reason = "it is temporarily ejected (haproxy.eject)";
    if (row.reason.empty() && !is_out) row.reason = role_text(core, record);
    if (row.reason.empty() && standing.proxies_standby > 0) row.reason = "it is on standby: its share is 0%";
    row.needs_a_fix = announce::needs_a_fix(standing.reason, standing.by_operator);
    if (record.by_key && key_of) row.key = key_of(record.node);
    if (!record.by_key) row.node = record.node.view();
    row.source = word_of(source_of(core, record));
  }
  for (admin::BackendRow& row : serving) {
    if (out.backends.size() < admin::kRowsMax) out.backends.push_back(std::move(row));
  }
  out.members_refused = core.counts().members_refused;
  out.backends_left_out = all - static_cast<std::uint32_t>(out.backends.size());
}

void fill_rules(const sidecar::Core& core, admin::SidecarStatus& out) {
  for (const sidecar::BackendRule& rule : core.shares().all()) {
    if (out.rules.size() == admin::kRowsMax) {
      ++out.rules_left_out;
      continue;
    }
    out.rules.push_back({std::string(rule.backend.view()), share::to_text(rule.rule)});
  }
}

void fill_services(admin::Services all, admin::SidecarStatus& out) {
  const std::size_t shown = std::min(all.services.size(), admin::kRowsMax);
  out.summary = std::move(all.summary);
  out.services_left_out = static_cast<std::uint32_t>(all.services.size() - shown);
  out.services = std::move(all.services);
  out.services.resize(shown);
}

void fill_proxies(const sidecar::Core& core, const ProxyFactsList& proxies, admin::SidecarStatus& out) {
  std::uint32_t by_hand = 0;
  for (std::uint32_t i = 0; i < core.registry().size(); ++i) by_hand += is_task_out_by_hand(core, i) ? 1 : 0;
  for (std::size_t i = 0; i < proxies.size(); ++i) {
    const haproxy::RuntimeSession& session = core.session(i);
    admin::ProxyRow row;
    row.socket = proxies[i].socket;
    row.connected = proxies[i].up;
    row.reason = proxies[i].down_text;
    row.version = session.info().version.view();
    row.pid = static_cast<std::int64_t>(session.info().pid);
    if (proxies[i].compared) row.compared_ms = to_ms(*proxies[i].compared);
    if (row.connected) row.by_hand = by_hand;
    row.commands = core.instance(i).counts().commands;
    row.refused = core.instance(i).counts().refused;
    row.reconnects = session.reconnects();
    row.replacements = session.replacements();
    for (std::size_t slot = 0; slot < haproxy::kOldMax; ++slot) row.old_processes += session.has_old(slot) ? 1 : 0;
    out.proxies.push_back(row);
  }
  core.each_server([&](const sidecar::ServerView& server) {
    admin::ProxyRow& row = out.proxies[server.proxy];
    if (row.connected) count_server(core, server, row);  // The server states of a disconnected HAProxy are unknown.
    if (!server.slot.empty()) row.method = "slots, where a backend takes no servers at run time";
    if (!server.held || !row.connected) return;
    if (out.held.size() == admin::kRowsMax) {
      ++out.held_left_out;
      return;
    }
    out.held.push_back({std::string(server.server), std::string(server.pool), std::string(server.node), row.socket});
  });
  for (std::size_t i = 0; i < core.proxies(); ++i) {
    for (const sidecar::Stranger& s : core.instance(i).strangers()) {
      if (out.foreign.size() == admin::kRowsMax) break;
      out.foreign.push_back({std::string(s.server.view()), std::string(s.pool.view()), std::string(s.node.view()),
                             out.proxies[i].socket});
    }
  }
}

}  // namespace shoal::status
