#include "app/proxy/routing.h"

#include <algorithm>
#include <utility>

#include "announce/route_codec.h"
#include "app/control/rule_exchanges.h"
#include "app/proxy/haproxy/proxy_files.h"
#include "base/words.h"
#include "certificates/acme/challenge_request.h"
#include "haproxy/config/grace_line.h"
#include "haproxy/words.h"
#include "reactor/system.h"
#include "status/routes/disjoint_allow_finding.h"
#include "status/routes/maintenance_report.h"
#include "status/routes/route_findings.h"
#include "status/routes/route_options.h"
#include "status/routes/stray_routes.h"

namespace shoal::app {
namespace {

/// Returns true if the user's custom haproxy.cfg lines might answer a request for `backend` or send it elsewhere.
bool may_divert_requests(const proxy::Lines& lines, const std::string& backend) {
  for (const auto& [place, text] : lines) {
    if (place != "frontend" && place != "backend" && place != std::string(proxy::kOneBackend) + backend) continue;
    for (std::string_view rest = text; !rest.empty();) {
      std::string_view line = take_until(rest, '\n');
      if (haproxy::is_one_of(take_word(line), "http-request tcp-request redirect use_backend server monitor-uri"))
        return true;
    }
  }
  return false;
}

bool is_own_backend(const proxy::Lines& lines, const std::string& backend) {
  return proxy::own_sections(lines, "backend").contains(backend) ||
         proxy::own_sections(lines, "listen").contains(backend);
}

/// Returns why the proxy answers 503 for the route, or an empty string. The details are left to `shoal doctor`, because
/// they quote the settings, and anybody may see the routes on http.bind.
std::string why_closed(const admin::RouteRow& row, const LoaderDriver& reloads) {
  if (row.option(route::kRedirectTo)) return {};
  for (std::string_view names = row.option(route::kAuth).value_or(""); !names.empty();) {
    const std::string_view name = take_until(names, ',');
    if (!reloads.has_closed_auth(name)) continue;
    return "the route has auth=" + std::string(name) + ", which the proxy cannot set up; run `shoal doctor` to see why";
  }
  const bool needs_backend = !row.option(route::kRedirect) && !row.option(route::kRespond) && !row.maintenance_message;
  if (!needs_backend || !reloads.loader().usable().has_closed(row.backend)) return {};
  return "the proxy has closed the route's backend, because HAProxy refuses its lines; run `shoal doctor` to see which";
}

}  // namespace

Routing::Routing(reactor::Loop& loop, const config::Config& config, Log& log, GossipDriver& gossip)
    : loop_(loop), config_(config), log_(log), gossip_(gossip), peers_(loop, gossip, router_) {}

Result<void> Routing::open() {
  const Result<std::size_t> damaged = load_routes(config_, router_);
  if (!damaged.ok()) return damaged.error();
  warn_of_damaged_routes(log_, config_, damaged.value());
  return {};
}

void Routing::start(const sidecar::Core& core, ConfigWriter& writer, RouteService::TellCore tell_core) {
  writer_ = &writer;
  if (config_.proxy.is_on) reloads_ = std::make_unique<LoaderDriver>(loop_, config_, log_, core, writer);
  route_service_ =
      std::make_unique<RouteService>(loop_, config_, log_, core, router_, reloads_.get(), std::move(tell_core));
  if (reloads_ == nullptr) return;
  tables_.set_loaded_lines(reloads_->lines());
  known_peers_ = std::make_unique<KnownPeers>(loop_, config_);
  if (is_cold_start_pending(config_)) cold_start_ = std::make_unique<ColdStart>(loop_, config_, log_, gossip_, core);
  auth_ = std::make_unique<AuthWatch>(loop_, config_, log_, *route_service_, *reloads_);
  memory_ = std::make_unique<MemoryGuard>(loop_, config_, log_, core, *reloads_);
  serve_passwords();
  reloads_->on_lost_files([this] { serve_passwords(); });
  if (config_.proxy.https) {
    https_ = std::make_unique<HttpsService>(
        loop_, config_, log_, core, *reloads_, [this] { return served_hosts(); }, [this] { return routed_hosts(); });
  }
}

void Routing::serve_passwords() {
  if (is_closed_ || reloads_ == nullptr || !has_passwords(config_)) return;
  if (passwords_ == nullptr) passwords_ = std::make_unique<PasswordServer>(loop_, log_);
  passwords_->listen(password_socket_of(config_));
}

void Routing::on_member(std::string_view name, const serf::Member* member) {
  peers_.on_member(name, member);
  if (known_peers_ != nullptr && member != nullptr && is_other_living(gossip_, *member, "sidecar")) {
    known_peers_->add({std::string(name), member->endpoint()});
  }
}

bool Routing::on_query(std::uint64_t ref, const serf::QueryEvent& query) {
  if (query.name == announce::kAnnounceQuery) on_announcement(query.source.view(), query.payload.view());
  if (query.name != announce::kRoutesQuery) return false;
  peers_.on_query(ref, query);
  return true;
}

bool Routing::on_response(std::uint64_t token, std::string_view from, Bytes payload) {
  if (peers_.on_response(token, from, payload)) return true;
  // When the sidecar asks a task to announce itself again, the announcement arrives as a response.
  on_announcement(from, payload);
  return false;
}

void Routing::on_announcement(std::string_view node, Bytes payload) {
  const std::optional<announce::Announcement> said = announce::decode_announcement(payload);
  // An answer without a port need not name its backend, so its routes could be stored for another service's backend.
  if (!said || said->port == 0) return;
  const std::optional<route::Declaration> routes = announce::decode_announced_routes(payload);
  // A task has given up its routes only if it says so, and this payload may not even be an announcement.
  if (!routes && (said->role.has_routes || said->generation.start_id == 0)) return;
  const std::string_view backend = said->pool.empty() ? config_.haproxy.backend : said->pool.view();
  route_service_->on_declared({std::string(node), std::string(backend), said->generation.start_id},
                              routes.value_or(route::Declaration{}),
                              {said->generation.seq, announce::has_routes_on_trial(payload), gossip_.token_of(node)});
}

void Routing::poll(bool awaits_etcd) {
  if (is_closed_) return;
  if (reloads_ != nullptr && reloads_->loader().has_loaded_lines()) tables_.set_loaded_lines(reloads_->lines());
  route_service_->poll(awaits_etcd || peers_.is_catching_up(), writer_->servers());
  if (gossip_.is_on()) peers_.poll();
  if (reloads_ == nullptr) return;
  reloads_->poll();
  memory_->poll();
  if (has_caught_up()) tables_.poll(loop_.now());
  if (https_ == nullptr) return;
  https_->poll();
  if (std::exchange(seen_routes_, &route_service_->routes()) != &route_service_->routes()) https_->on_hosts_changed();
}

void Routing::follow_cold_start(ColdStart::Etcd etcd) {
  if (is_closed_ || cold_start_ == nullptr) return;
  const bool expects_reload = reloads_ != nullptr && reloads_->expects_reload();
  cold_start_->poll({etcd, peers_.is_catching_up(), is_reloading(), expects_reload}, *route_service_);
}

void Routing::on_hangup() {
  router_.set_rules(router_rules(config_));
  if (route_service_ != nullptr) route_service_->mixed_backends().on_tasks_changed();
  if (reloads_ != nullptr) reloads_->on_hangup();
  if (auth_ != nullptr) auth_->on_hangup();
  serve_passwords();
  if (https_ != nullptr) https_->on_hangup();
}

void Routing::close() {
  is_closed_ = true;
  if (route_service_ != nullptr) route_service_->close();
  if (reloads_ != nullptr) reloads_->close();
  if (memory_ != nullptr) memory_->close();
  if (auth_ != nullptr) auth_->close();
  if (passwords_ != nullptr) passwords_->close();
  if (https_ != nullptr) https_->close();
}

sidecar::OwnReload Routing::reload_stage() const {
  if (is_reloading()) return sidecar::OwnReload::kLoading;
  return reloads_ != nullptr && reloads_->loader().is_reload_due() ? sidecar::OwnReload::kDue
                                                                   : sidecar::OwnReload::kNone;
}

std::set<std::string> Routing::served_hosts(bool needs_https) const {
  std::set<std::string> hosts;
  for (const auto& [route, target] : route_service_->routes()) {
    const std::string_view host = route::certificate_host_of(route);
    if (target.options.is_on(route::kRevoked)) continue;
    const bool is_served = config_.proxy.routes.contains(route) || router_.tasks_of(target.backend) > 0;
    if (is_served && !host.empty() && !(needs_https && target.options.is_on(route::kPlainHttp))) hosts.emplace(host);
  }
  // A version on standby needs its certificates at the moment of the switch.
  for (const std::string& route : needs_https ? std::set<std::string>() : route::deferred_routes(router_.facts())) {
    if (const std::string_view host = route::certificate_host_of(route); !host.empty()) hosts.emplace(host);
  }
  return hosts;
}

std::set<std::string> Routing::routed_hosts() const {
  std::set<std::string> hosts;
  for (const auto& [route, target] : route_service_->routes()) hosts.emplace(route::certificate_host_of(route));
  hosts.erase("");
  return hosts;
}

HttpsReport Routing::https_report() const {
  std::set<std::string> plain_hosts = served_hosts();
  for (const std::string& host : served_hosts(true)) plain_hosts.erase(host);
  return https_->report(std::move(plain_hosts));
}

void Routing::handle_requests(admin::ApiDispatcher& api) {
  api.handle("/v1/routes", [this](const admin::ApiRequest& request, admin::ApiReply reply) {
    admin::RouteList all = list();
    for (admin::RouteRow& row : all.routes) {
      if (request.is_public) row.hide_secrets();
    }
    reply.json(to_json(all));
  });
  api.handle("/v1/routes/lookup", [this](const admin::ApiRequest& request, admin::ApiReply reply) {
    const auto answer = [this, reply, url = request.body_as<admin::ReportsRequest>().question] {
      reply.json(to_json(look_up(url)));
    };
    auth_ == nullptr ? answer() : auth_->check_now(answer);
  });
  api.handle("/v1/routes/remove", [this](const admin::ApiRequest& request, admin::ApiReply reply) {
    const std::string wrong = remove_route(request.body_as<admin::RouteRemoval>().route);
    wrong.empty() ? reply.done() : reply.fail(409, wrong);
  });
  if (https_ != nullptr) https_->handle_requests(api);
}

admin::RouteList Routing::list_states() const {
  admin::RouteList out = route_service_->list();
  if (reloads_ == nullptr) return out;
  auth_->amend(out);
  for (admin::RouteRow& row : out.routes) {
    std::string fault = row.fault ? "" : why_closed(row, *reloads_);
    if (!fault.empty()) status::close_route(std::move(fault), row);
  }
  return out;
}

admin::RouteList Routing::list() const {
  admin::RouteList out = list_states();
  if (https_ != nullptr) https_report().amend(out);
  return out;
}

admin::RouteLookup Routing::look_up(std::string_view host_and_path) const {
  // If the Host header has a port, the question ends in #PORT.
  std::string_view port = host_and_path;
  host_and_path = take_until(port, '#');
  admin::RouteLookup out = route_service_->look_up(host_and_path, port, list());
  if (reloads_ == nullptr) return out;
  const std::string backend = out.route ? out.route->backend : "";
  out.is_own_backend = is_own_backend(reloads_->lines(), backend);
  out.has_own_rules = may_divert_requests(reloads_->lines(), backend);
  if (const std::string_view path = route::path_of(host_and_path);
      !config_.acme.email.empty() && path.starts_with(proxy::kChallengePath)) {
    out.is_challenge = !config_.proxy.has_lua;
    out.is_routed_challenge =
        config_.proxy.has_lua && !certificates::challenge_token_in("GET " + std::string(path)).empty();
  }
  if (https_ != nullptr) https_->report().amend(std::string(route::host_of(host_and_path)), out);
  return out;
}

std::string Routing::remove_route(std::string_view route) {
  return router_.remove_route(reactor::wall_clock_ms(), route);
}

void Routing::change_maintenance(const admin::MaintenanceRequest& request, std::string_view from,
                                 admin::SidecarReport& out) {
  if (!request.wish.empty()) out.refusal = grant_wish(request, from);
  admin::MaintenanceReport report = status::report_maintenance(router_, route_service_->list(), request.backend);
  report.needs_no_task = reloads_ != nullptr && is_own_backend(reloads_->lines(), request.backend);
  out.maintenance = std::move(report);
}

std::string Routing::grant_wish(const admin::MaintenanceRequest& request, std::string_view from) {
  // A request stays in etcd for some seconds, so a proxy that starts may read one that a later command has undone. The
  // version shows that, but only once the proxy has the entries of the others.
  if (!has_caught_up()) return "it has just started, or its HAProxy has no routes yet; try again";
  const std::int64_t version = status::maintenance_version(router_, request.backend);
  if (version > request.after) return {};
  const bool begins = request.wish == "maint";
  std::string wrong = begins ? router_.set_maintenance(reactor::wall_clock_ms(), request.backend, request.message)
                             : router_.end_maintenance(reactor::wall_clock_ms(), request.backend);
  if (status::maintenance_version(router_, request.backend) == version) return wrong;
  if (begins) {
    log_.info("a command puts a backend into maintenance",
              {{"backend", request.backend}, {"message", request.message}, {"from", from}});
  } else {
    log_.info("a command ends a backend's maintenance", {{"backend", request.backend}, {"from", from}});
  }
  loop_.post([] {});  // Wake the event loop again, because poll() may already have run in this iteration.
  return wrong;
}

void Routing::amend(std::vector<admin::Server>& servers) const { status::note_maintenance(router_, servers); }

void Routing::amend(admin::BackendShares& shares) const {
  route_service_->amend(shares);
  if (status::shows_maintenance_page(router_, shares.backend)) shares.is_in_maintenance = true;
  if (reloads_ == nullptr || !shares.has_cookie) return;
  // Each generated backend has a `cookie` line, but HAProxy applies it only to routes with the option sticky.
  const auto is_sticky = [&shares](const auto& route) {
    return route.second.backend == shares.backend && route.second.options.is_on(route::kSticky);
  };
  shares.has_cookie = is_own_backend(reloads_->lines(), shares.backend) ||
                      proxy::has_own_persistence(reloads_->lines(), shares.backend) ||
                      std::any_of(route_service_->routes().begin(), route_service_->routes().end(), is_sticky);
}

void Routing::amend(admin::SidecarStatus& status) const {
  if (memory_ == nullptr) return;
  for (admin::ProxyRow& row : status.proxies) row.old_processes = std::max(row.old_processes, memory_->old_processes());
}

void Routing::add_blockers(admin::Blockers& out) const {
  route_service_->add_blockers(out);
  if (reloads_ != nullptr) reloads_->add_blockers(out);
  if (https_ != nullptr) https_->add_blockers(out);
}

void Routing::prepare_findings(const std::function<void()>& done) {
  const auto after_all = [done, pending = std::make_shared<int>(3)] {
    if (--*pending == 0) done();
  };
  reloads_ == nullptr ? after_all() : reloads_->check_now(after_all);
  auth_ == nullptr ? after_all() : auth_->check_now(after_all);
  https_ == nullptr ? after_all() : https_->check_now(after_all);
}

void Routing::find_trouble(std::vector<admin::Finding>& out) const {
  // The blockers already describe the faults that list_states() would add.
  admin::RouteList all = route_service_->list();
  if (auth_ != nullptr) auth_->amend(all);
  status::add_route_findings(all, proxy::own_sections(config_.proxy.lines, "backend"), out);
  for (const auto& [place, lines] : config_.proxy.lines) {
    if ((place != "global" && place != "sections") || !haproxy::has_grace_line(lines)) continue;
    out.push_back({"proxy.lines." + place, "the line `grace` is left out, because requests would fail at each reload",
                   "the proxy closes its ports as soon as it stops", "remove the line"});
  }
  status::add_exemption_findings(router_, out);
  status::add_bypass_findings(all, router_, out);
  status::add_loop_findings(router_, out);
  status::add_kept_protection_findings(router_, out);
  status::add_stray_findings(router_, out);
  status::add_disjoint_allow_finding(all, router_, out);
  if (reloads_ != nullptr) status::add_lockout_findings(all, router_, reloads_->inputs().auth, out);
  if (auth_ != nullptr) auth_->find_trouble(out);
  if (passwords_ != nullptr) passwords_->find_trouble(out);
  if (memory_ != nullptr) memory_->find_trouble(out);
  route_service_->mixed_backends().find_trouble(out);
  if (reloads_ != nullptr && has_caught_up()) {
    tables_.find_trouble(out);
    tables_.find_empty_backends(writer_->servers(), out);
  }
  if (https_ != nullptr) https_report().find_trouble(out);
}

void Routing::measure(const admin::RouteList& all, admin::Exposition& out) const {
  out.gauge("shoal_routes", "Routes by state; one that is empty, unavailable or in maintenance answers 503.");
  for (const admin::RouteState state : admin::known_values<admin::RouteState>()) {
    const auto has_it = [state](const admin::RouteRow& row) { return row.state == state; };
    out.value({{"state", word_of(state)}},
              static_cast<std::uint64_t>(std::count_if(all.routes.begin(), all.routes.end(), has_it)));
  }
  out.gauge("shoal_route_tasks_refused", "Tasks with a route that is refused.");
  out.value(route_service_->refused_tasks());
  if (memory_ != nullptr) memory_->measure(out);
  if (https_ != nullptr) https_report().measure(out);
}

}  // namespace shoal::app
