#include "app/sidecar/sidecar_view.h"

#include <cstdio>
#include <string>
#include <utility>
#include <vector>

#include "app/sidecar/server_list.h"
#include "app/sidecar/share_report.h"
#include "app/sidecar/share_status.h"
#include "app/sidecar/sidecar_findings.h"
#include "app/sidecar/sidecar_metrics.h"
#include "reactor/system.h"

namespace shoal::app {
namespace {

/// `row.by_hand` begins with all tasks that are out by hand, since HAProxy need not have a server for them.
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

SidecarView::ProxyFacts SidecarView::proxy_facts(Instant now) const {
  ProxyFacts out;
  for (std::size_t i = 0; core_ != nullptr && i < core_->proxies(); ++i) {
    const haproxy::RuntimeSession& session = core_->session(i);
    admin::ProxyFacts proxy;
    proxy.socket = config_.haproxy.sockets[i].text;
    proxy.up = session.is_up();
    proxy.was_up = session.was_up();
    proxy.down_text = session.down_text();
    if (core_->compared_at(i) != kNever) proxy.compared = now - core_->compared_at(i);
    if (session.nobody_since() != kNever) proxy.nobody_for = now - session.nobody_since();
    proxy.pool_fault = core_->instance(i).status().configured_fault();
    out.push_back(proxy);
  }
  return out;
}

admin::EtcdStatus SidecarView::etcd_status(Instant now) const {
  return etcd_ == nullptr ? admin::EtcdStatus() : etcd_->status(now);
}

admin::SidecarFacts SidecarView::facts(const ProxyFacts& proxies, const admin::EtcdStatus& etcd) const {
  admin::SidecarFacts out;
  out.gossips = core_ != nullptr;
  out.is_joining = !gate_.is_open() || (routing_ != nullptr && !routing_->has_caught_up());
  out.stopping = stop_.is_asked();
  out.supervises = !config_.haproxy.command.empty();
  out.reconcile_interval = config_.haproxy.reconcile_interval;
  out.proxies = {proxies.begin(), proxies.size()};
  out.waits_for_etcd = etcd_ != nullptr && !etcd.has_read;
  out.etcd_trouble = etcd.reason;
  out.waits_for_file = writer_.awaits_first_servers();
  return out;
}

admin::Blockers SidecarView::blockers() const {
  admin::Blockers out;
  if (core_ == nullptr) return out;
  add_haproxy_blockers(*core_, config_.haproxy, out);
  gate_.add_blockers(out);
  writer_.add_blockers(out);
  if (routing_ != nullptr) routing_->add_blockers(out);
  if (etcd_ != nullptr) etcd_->add_blocker(out);
  return out;
}

admin::Health SidecarView::health(Instant now) const {
  const ProxyFacts proxies = proxy_facts(now);
  return admin::sidecar_health(facts(proxies, admin::EtcdStatus()));
}

admin::Health SidecarView::ready(Instant now, Instant) const {
  const ProxyFacts proxies = proxy_facts(now);
  const admin::EtcdStatus etcd = etcd_status(now);
  return with_blockers(admin::sidecar_ready(facts(proxies, etcd)), blockers());
}

admin::Health SidecarView::joined() const { return admin::sidecar_joined(facts({}, admin::EtcdStatus()), blockers()); }

/// Those that serve nowhere first, then others while there is room.
void SidecarView::fill_backends(admin::SidecarStatus& out) const {
  std::vector<admin::BackendRow> serving;
  std::uint32_t all = 0;
  for (std::uint32_t i = 0; i < core_->registry().size(); ++i) {
    const sidecar::TaskRecord& record = core_->registry()[i];
    if (!is_live_task(*core_, i)) continue;
    ++all;
    out.tasks += record.is_further() ? 0 : 1;
    out.tasks_refused += record.is_refused ? 1 : 0;
    if (out.backends.size() == admin::kRowsMax) continue;
    const announce::Standing standing = core_->standing(record, record.announcement->generation);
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
    if (row.reason.empty() && !is_out) row.reason = role_text(*core_, record);
    if (row.reason.empty() && standing.proxies_standby > 0) row.reason = "it is on standby: its share is 0%";
    row.needs_a_fix = announce::needs_a_fix(standing.reason, standing.by_operator);
    if (record.by_key && etcd_ != nullptr) row.key = etcd_->key_of(record.node);
    if (!record.by_key) row.node = record.node.view();
    row.source = source_of(*core_, record);
  }
  for (admin::BackendRow& row : serving) {
    if (out.backends.size() < admin::kRowsMax) out.backends.push_back(std::move(row));
  }
  out.backends_left_out = all - static_cast<std::uint32_t>(out.backends.size());
}

void SidecarView::fill_rules(admin::SidecarStatus& out) const {
  for (const sidecar::BackendRule& rule : core_->shares().all()) {
    if (out.rules.size() == admin::kRowsMax) {
      ++out.rules_left_out;
      continue;
    }
    out.rules.push_back(
        {std::string(rule.backend.view()), share::to_text(rule.rule), shares_.is_from_settings(rule.backend)});
  }
}

void SidecarView::fill(Instant now, Instant since, admin::Status& out) const {
  out.health = health(now);
  out.ready = ready(now, since);
  out.blockers = blockers();
  admin::SidecarStatus& status = out.sidecar.emplace();
  status.dry_run = config_.haproxy.dry_run;
  status.supervises = !config_.haproxy.command.empty();
  status.is_proxy = config_.proxy.is_on;
  status.keeps_routes = routing_ != nullptr;
  if (etcd_ != nullptr) status.etcd = etcd_->status(now);
  if (core_ == nullptr) return;
  fill_backends(status);
  fill_rules(status);
  status.members_refused = core_->counts().members_refused;
  std::uint32_t by_hand = 0;
  for (std::uint32_t i = 0; i < core_->registry().size(); ++i) by_hand += is_task_out_by_hand(*core_, i) ? 1 : 0;
  const ProxyFacts proxies = proxy_facts(now);
  for (std::size_t i = 0; i < proxies.size(); ++i) {
    const haproxy::RuntimeSession& session = core_->session(i);
    admin::ProxyRow row;
    row.socket = proxies[i].socket;
    row.connected = proxies[i].up;
    row.reason = proxies[i].down_text;
    row.version = session.info().version.view();
    row.pid = static_cast<std::int64_t>(session.info().pid);
    if (proxies[i].compared) row.compared_ms = to_ms(*proxies[i].compared);
    if (row.connected) row.by_hand = by_hand;
    row.commands = core_->instance(i).counts().commands;
    row.refused = core_->instance(i).counts().refused;
    row.reconnects = session.reconnects();
    row.replacements = session.replacements();
    for (std::size_t slot = 0; slot < haproxy::kOldMax; ++slot) row.old_processes += session.has_old(slot) ? 1 : 0;
    status.proxies.push_back(row);
  }
  core_->each_server([&](const sidecar::ServerView& server) {
    admin::ProxyRow& row = status.proxies[server.proxy];
    if (row.connected) count_server(*core_, server, row);  // Of one that is away nothing is known now.
    if (!server.slot.empty()) row.method = "slots, where a backend takes no servers at run time";
    if (!server.held || !row.connected) return;
    if (status.held.size() == admin::kRowsMax) {
      ++status.held_left_out;
      return;
    }
    status.held.push_back({std::string(server.server), std::string(server.pool), std::string(server.node), row.socket});
  });
  for (std::size_t i = 0; i < core_->proxies(); ++i) {
    for (const sidecar::Stranger& s : core_->instance(i).strangers()) {
      if (status.foreign.size() == admin::kRowsMax) break;
      status.foreign.push_back({std::string(s.server.view()), std::string(s.pool.view()), std::string(s.node.view()),
                                status.proxies[i].socket});
    }
  }
  configs_.fill(status);
}

void SidecarView::refresh_servers(Instant, Instant since) {
  if (!has_fresh_servers(since)) count_requests_();
}

std::vector<admin::Server> SidecarView::servers(Instant now) const {
  if (core_ == nullptr) return {};
  std::vector<ListedServer> rows = list_servers(*core_, now, [this](std::string_view record) {
    return etcd_ == nullptr ? std::string() : std::string(etcd_->key_of(record));
  });
  for (ListedServer& row : rows) {
    const bool has_known_tags = row.task != nullptr && tags_.find(*row.task, "role").has_value();
    if (has_known_tags) row.tags = tags_.of(*row.task);
  }
  return {rows.begin(), rows.end()};
}

std::string_view SidecarView::doubt_about_servers(Instant now) const {
  return core_ == nullptr ? "it is starting" : doubt_about_list(*core_, now);
}

std::vector<admin::BackendShares> SidecarView::shares(Instant now, std::string_view backend) const {
  std::vector<admin::BackendShares> out;
  if (core_ == nullptr) return out;
  const auto add = [&](std::string_view name) {
    admin::BackendShares& shares = out.emplace_back(report_shares(now, *core_, writer_, name, start_id_));
    shares.is_from_settings = !shares.rule.empty() && shares_.is_from_settings(name);
  };
  if (!backend.empty()) add(backend);
  for (const sidecar::BackendRule& rule : core_->shares().all()) {
    if (backend.empty()) add(rule.backend);
  }
  return out;
}

void SidecarView::find_trouble(Instant now, Instant, std::vector<admin::Finding>& out) const {
  if (core_ == nullptr) return;
  for (const admin::Blocker& blocker : blockers()) out.push_back(finding_of(blocker));
  find_in_sidecar(*core_, config_.haproxy, now, reactor::wall_clock_ms(), out);
  for (const admin::BackendShares& backend : shares(now, {})) add_share_findings(backend, out);
  find_pending_tags(*core_, tags_, out);
  configs_.add_findings(out);
  if (routing_ == nullptr) return;
  routing_->find_trouble(out);
  if (etcd_ != nullptr) etcd_->routes()->find_trouble(out);
}

void SidecarView::measure(Instant now, admin::Exposition& out) const {
  if (core_ == nullptr) return;
  measure_blockers(out, admin::kCausesOfSidecar, blockers());
  measure_sidecar(out, *core_, config_.haproxy, now, std::chrono::milliseconds(reactor::wall_clock_ms()));
  measure_shares(out, shares(now, {}));
  if (routing_ != nullptr) routing_->measure(out);
}

std::string_view SidecarView::take_line() {
  if (core_ == nullptr) return {};
  std::uint32_t up = 0;
  for (std::size_t i = 0; i < core_->proxies(); ++i) up += core_->proxy_up(i) ? 1 : 0;
  const bool is_stopping = stop_.is_asked();
  const std::uint32_t mark = up * 2 + (is_stopping ? 1 : 0);
  if (mark == shown_) return {};
  shown_ = mark;
  char text[decltype(line_)::capacity()];
  const int size = std::snprintf(text, sizeof text, "%sconnected to %u of %zu HAProxies",
                                 is_stopping ? "stopping; " : "", up, core_->proxies());
  line_.assign_cut({text, static_cast<std::size_t>(size)});
  return line_;
}

}  // namespace shoal::app
