#include "app/sidecar/sidecar_view.h"

#include <algorithm>
#include <cstdio>
#include <cstring>
#include <string>
#include <utility>
#include <vector>

#include "app/etcd/etcd_files.h"
#include "reactor/fs/output_state.h"
#include "reactor/system.h"
#include "status/servers/server_list.h"
#include "status/shares/share_report.h"
#include "status/shares/share_status.h"
#include "status/sidecar/sidecar_findings.h"
#include "status/sidecar/sidecar_metrics.h"
#include "status/sidecar/watched_backends.h"

namespace shoal::app {
namespace {

status::LogOutput haproxy_log_output(const config::Config& config, const sidecar::Core& core) {
  const bool may_log = !config.haproxy.command.empty() && (!config.proxy.is_on || config.proxy.access_log);
  if (!may_log || !core.proxy_up(0)) return {};
  const reactor::OutputState state = reactor::stdout_state_of(static_cast<pid_t>(core.session(0).info().pid));
  // A user's own haproxy.cfg may not log to stdout at all.
  return {state.has_no_reader && config.proxy.is_on, state.write_error == 0 ? "" : std::strerror(state.write_error)};
}

}  // namespace

SidecarView::ProxyFacts SidecarView::proxy_facts(Instant now) const {
  return core_ == nullptr ? ProxyFacts() : status::proxy_facts(*core_, config_.haproxy, now);
}

status::KeyLookup SidecarView::key_lookup() const {
  if (etcd_ == nullptr) return nullptr;
  return [this](std::string_view record) { return std::string(etcd_->key_of(record)); };
}

admin::EtcdStatus SidecarView::etcd_status(Instant now) const {
  return etcd_ == nullptr ? admin::EtcdStatus() : etcd_->status(now);
}

admin::SidecarFacts SidecarView::facts(const ProxyFacts& proxies, const admin::EtcdStatus& etcd) const {
  admin::SidecarFacts out;
  out.gossips = core_ != nullptr;
  out.is_joining = !gate_.is_open() || (routing_ != nullptr && !routing_->has_caught_up());
  if (start_gate_ != nullptr) out.start_obstacle = start_gate_->obstacle();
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
  status::add_haproxy_blockers(*core_, config_.haproxy, out);
  gate_.add_blockers(out);
  if (start_gate_ != nullptr) start_gate_->add_blocker(out);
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
  status::fill_backends(*core_, key_lookup(), status);
  status::fill_rules(*core_, status);
  status::fill_services(judge(now, servers(now)), status);
  for (admin::RuleRow& rule : status.rules) rule.is_from_settings = shares_.is_from_settings(rule.backend);
  status::fill_proxies(*core_, proxy_facts(now), status);
  if (routing_ != nullptr) routing_->amend(status);
  configs_.fill(status);
}

void SidecarView::refresh_servers(Instant, Instant since) {
  if (!has_fresh_servers(since)) count_requests_();
}

std::vector<admin::Server> SidecarView::servers(Instant now) const {
  if (core_ == nullptr) return {};
  std::vector<status::ListedServer> rows = status::list_servers(*core_, now, key_lookup());
  for (status::ListedServer& row : rows) {
    if (row.reason.empty() && row.task != nullptr && hung_servers_.is_hung_at(row.task->endpoint())) {
      row.reason = "it hangs";
    }
    const bool has_known_tags = row.task != nullptr && tags_.find(*row.task, "role").has_value();
    if (!has_known_tags) continue;
    row.tags = tags_.of(*row.task);
    const std::string_view failure = status::worker_failure_of(*row.task, tags_);
    if (!failure.empty()) row.reason.append(row.reason.empty() ? "" : "; ").append("its worker ").append(failure);
  }
  std::vector<admin::Server> out(rows.begin(), rows.end());
  if (routing_ != nullptr) routing_->amend(out);
  if (trust_ != nullptr) trust_->report().add_refused_servers(out);
  return out;
}

std::string_view SidecarView::doubt_about_servers(Instant now) const {
  return core_ == nullptr ? "it is starting" : status::doubt_about_list(*core_, now);
}

std::vector<admin::BackendShares> SidecarView::shares(Instant now, std::string_view backend) const {
  std::vector<admin::BackendShares> out;
  if (core_ == nullptr) return out;
  const auto add = [&](std::string_view name) {
    status::WrittenBackend file{writer_.servers(), writer_.may_have_backend(name)};
    file.why_without_shares = writer_.why_without_shares(name);
    admin::BackendShares& shares = out.emplace_back(status::report_shares(now, *core_, file, name, start_id_));
    shares.is_from_settings = !shares.rule.empty() && shares_.is_from_settings(name);
    if (routing_ != nullptr) routing_->amend(shares);
  };
  if (!backend.empty()) add(backend);
  for (const sidecar::BackendRule& rule : core_->shares().all()) {
    if (backend.empty()) add(rule.backend);
  }
  return out;
}

bool SidecarView::reaches_a_haproxy() const {
  for (std::size_t i = 0; i < core_->proxies(); ++i) {
    if (core_->proxy_up(i)) return true;
  }
  return false;
}

bool SidecarView::is_stopping_with_haproxy() const {
  if (reaches_a_haproxy()) return false;
  // The parent stops the sidecar only after HAProxy, which has closed its sockets and is finishing its requests.
  const haproxy::RuntimeSession& session = core_->session(0);
  return stop_.is_asked() ||
         (!config_.haproxy.command.empty() && session.has_old() && session.nobody_since() != kNever);
}

admin::Services SidecarView::judge(Instant now, const std::vector<admin::Server>& rows) const {
  if (is_stopping_with_haproxy()) return admin::summarized({});
  // Judging visits every route and task, so a larger fleet is judged less often unless somebody asks.
  constexpr Duration kPausePerRow = 1ms;
  const admin::RouteList all = routing_ != nullptr ? routing_->list() : admin::RouteList{};
  next_verdict_at_ = now + kPausePerRow * static_cast<int>(all.routes.size() + core_->registry().size());
  return book_.update(now, {*core_, tags_, hung_servers_, all, rows, !config_.acme.email.empty()});
}

std::optional<admin::Services> SidecarView::services(Instant now) const {
  return core_ == nullptr ? admin::summarized({}) : judge(now, servers(now));
}

Instant SidecarView::follow_services(Instant now, std::uint64_t events) {
  constexpr Duration kVerdictPause = 1s;
  if (now < next_verdict_at_) return events == judged_events_ ? kNever : next_verdict_at_;
  const std::uint64_t fingerprint = book_.fingerprint(now, *core_, hung_servers_);
  if (events != judged_events_ || fingerprint != judged_fingerprint_) static_cast<void>(judge(now, {}));
  judged_events_ = events;
  judged_fingerprint_ = fingerprint;
  next_verdict_at_ = std::max(next_verdict_at_, now + kVerdictPause);
  return kNever;
}

void SidecarView::prepare_findings(const std::function<void()>& done) {
  core_ == nullptr || routing_ == nullptr ? done() : routing_->prepare_findings(done);
}

void SidecarView::find_trouble(Instant now, Instant, std::vector<admin::Finding>& out) const {
  if (core_ == nullptr) return;
  if (is_stopping_with_haproxy()) {
    return out.push_back(admin::intended_finding("HAProxy", "it is stopping with shoal", "it takes no new requests"));
  }
  for (const admin::Blocker& blocker : blockers()) out.push_back(finding_of(blocker));
  // Without any HAProxy, the blockers have said all that there is to say about every service.
  if (reaches_a_haproxy()) add_findings(judge(now, servers(now)), out);
  status::find_in_sidecar(*core_, config_.haproxy, now, reactor::wall_clock_ms(), out);
  for (const admin::BackendShares& backend : shares(now, {})) status::add_share_findings(backend, out);
  status::find_pending_tags(*core_, tags_, out);
  configs_.add_findings(out);
  dropped_logs_.find_trouble(now, out);
  haproxy_log_output(config_, *core_).find_trouble(out);
  if (state_file_ != nullptr) state_file_->find_trouble(out);
  find_etcd_certificate_expiry(config_.etcd, out);
  if (routing_ == nullptr) return;
  routing_->find_trouble(out);
  if (etcd_ != nullptr) etcd_->routes()->find_trouble(out);
}

void SidecarView::measure(Instant now, admin::Exposition& out) const {
  if (core_ == nullptr) return;
  measure_blockers(out, admin::kCausesOfSidecar, blockers());
  const admin::RouteList all = routes();
  status::measure_sidecar(out, *core_, config_.haproxy, all, hung_servers_, labels_, now,
                          std::chrono::milliseconds(reactor::wall_clock_ms()));
  status::measure_services(judge(now, {}), out);
  dropped_logs_.measure(out);
  if (!config_.haproxy.command.empty()) haproxy_log_output(config_, *core_).measure(out);
  status::measure_shares(out, shares(now, {}));
  if (routing_ != nullptr) routing_->measure(all, out);
}

admin::RouteList SidecarView::routes() const {
  return routing_ != nullptr ? routing_->list_states() : admin::RouteList{};
}

void SidecarView::handle_requests(admin::ApiDispatcher& api, const reactor::Loop& loop) const {
  api.handle("/v1/traffic", [this, &loop](const admin::ApiRequest&, admin::ApiReply reply) {
    reply.json(to_json(status::client_traffic(*core_, routes(), loop.now())));
  });
}

void SidecarView::count_dropped_logs(Instant now, Log& log) {
  for (std::size_t i = 0; i < core_->proxies(); ++i) dropped_logs_.observe(now, i, core_->session(i).info(), log);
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
