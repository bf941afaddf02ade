#include "app/control/gossip_control.h"

#include <array>
#include <string>
#include <utility>

#include "admin/page.h"
#include "app/control/membership_api.h"
#include "app/control/metrics.h"
#include "base/backoff.h"
#include "base/words.h"
#include "cli/tasks/task_names.h"
#include "config/private_ranges.h"
#include "config/settings.h"
#include "reactor/system.h"
#include "wire/messages.h"

namespace shoal::app {
namespace {

/// A task's own life has few events; a sidecar tells of all tasks, some five lines each.
constexpr std::size_t kEventBytesOfTask = 64 * 1024;
constexpr std::size_t kEventBytesOfSidecar = 1024 * 1024;
/// This is well below the delay of the alert ShoalTaskNotServed. 1,000 scraped tasks ask a sidecar 33 times a second.
constexpr Duration kMetricsFreshFor = 30s;

/// Leaves out a sidecar that has failed recently, but whose HAProxy another sidecar has taken over.
std::vector<admin::FailedSidecar> failed_sidecars(const serf::Members& members, HaproxyDirectory& haproxies,
                                                  Instant now) {
  std::vector<admin::FailedSidecar> out;
  for (const Slot slot : members.slots()) {
    const serf::Member& member = members[slot];
    if (member.status != serf::Status::kFailed || member.role() != MemberRole::kSidecar) continue;
    const bool is_recent = now - member.gone_since < announce::HaproxyList::kListedFor;
    if (is_recent && !haproxies.is_listed(member.name.view())) continue;
    out.push_back({std::string(member.name.view()), to_ms(now - member.gone_since)});
  }
  return out;
}

}  // namespace

GossipControl::GossipControl(reactor::Loop& loop, const config::Config& config, Log& log, GossipDriver& gossip,
                             RoleView& view, SteerApi::SteerSelf steer_self)
    : loop_(loop),
      started_ms_(reactor::wall_clock_ms()),
      config_(config),
      log_(log),
      events_(config.role == config::Role::kTask ? kEventBytesOfTask : kEventBytesOfSidecar),
      gossip_(gossip),
      view_(view),
      api_([this](admin::Needs needs) { return check_needs(needs); }),
      server_(loop, log, api_),
      haproxies_(loop, gossip, config.role == config::Role::kSidecar),
      status_(loop, config, gossip, view, haproxies_, api_),
      queries_(loop, gossip),
      servers_responder_(loop, gossip, view),
      report_responder_(loop, log, [this] { find_trouble_for_report(); }),
      shares_(loop, config, log, gossip, view, haproxies_, api_),
      servers_api_(loop, config, gossip, queries_, status_, servers_responder_, shares_, api_),
      services_api_(loop, gossip, view, report_responder_, haproxies_, api_),
      steer_api_(loop, config, gossip, queries_, view, servers_api_, std::move(steer_self), api_),
      renew_api_(config, gossip, queries_, api_),
      maintenance_api_(loop, gossip, report_responder_, shares_, api_),
      stalls_(loop, log) {
  using admin::ApiReply;
  using admin::ApiRequest;
  queries_.set_silent_sidecars(haproxies_.silent_sidecars());
  handle_membership(api_, gossip, haproxies_);
  api_.handle("/", [](const ApiRequest&, ApiReply reply) { reply.send(200, admin::page(), admin::Content::kPage); });
  api_.handle("/metrics", [this](const ApiRequest&, ApiReply reply) { answer_metrics(reply); });
  api_.handle("/v1/events",
              [this](const ApiRequest& request, ApiReply reply) { reply.json(events_.to_json(request.from)); });
  loop.at_end_of_turn([this] {
    if (gossip_.started()) stalls_.poll();
  });
  log.set_keeper([](void* self, std::string_view json) { static_cast<GossipControl*>(self)->events_.add(json); }, this);
}

Result<void> GossipControl::open(std::uint16_t number) {
  if (gossip_.trust() != nullptr && !gossip_.is_observer()) {
    config_.role == config::Role::kSidecar ? serve_commands_with_tokens() : limit_to_own_token();
  }
  const std::uint16_t port = gossip_.is_on() ? gossip_.bound_port() : number;
  Result<void> opened = server_.open(config_.control, config::to_text(*config_.role), port);
  if (!opened.ok() || !config_.http.bind) return opened;
  if (!config_.proxy.is_on) return server_.open_http(*config_.http.bind);
  open_proxy_http();
  return {};
}

/// A proxy's services matter more than its metrics, so a port that it cannot have does not stop it.
void GossipControl::open_proxy_http() {
  const Result<void> opened = server_.open_http(*config_.http.bind);
  if (opened.ok()) return status_.set_http_finding(std::nullopt);
  const std::string& reason = opened.error().message;
  if (http_failures_ == 0) log_.error("the proxy serves without http.bind", {{"reason", reason}});
  status_.set_http_finding(admin::Finding{"http.bind", reason,
                                          "metrics, health checks and the status page cannot be reached",
                                          "make that address available, which the proxy notices within a minute"});
  http_timer_.at(loop_.now() + wait_after(http_failures_++, 5s, 60s));
}

/// A task with a token can ask questions and change itself. The proxies and the other tasks would ignore anything else.
void GossipControl::limit_to_own_token() {
  api_.set_gate([this](const admin::ApiEndpoint& endpoint, const admin::ApiRequest& request, admin::ApiReply reply) {
    const std::optional<std::string> task = trust::task_named_in(endpoint, request.body);
    if (endpoint.right == admin::Right::kOwnHost || task == "" || task == gossip_.name()) return false;
    const trust::Grant& own = gossip_.trust()->guard().options().credential.grant;
    const trust::Directory directory{{}, {}, [this](std::string_view name) { return haproxies_.is_listed(name); }};
    const std::string refusal = trust::refusal_of_request(own, endpoint, request.body, directory);
    if (!refusal.empty()) reply.fail(403, refusal);
    return !refusal.empty();
  });
}

void GossipControl::serve_commands_with_tokens() {
  report_responder_.hide_options_of_tasks();
  token_api_ = std::make_unique<TokenApi>(loop_, config_, log_, gossip_, haproxies_, api_);
  const auto backends_of_route = [this](std::string_view route) {
    std::vector<std::string> out;
    const std::string question = std::string(admin::kAskRoute).append(route);
    const admin::SidecarReport report = report_responder_.report_routes(question, {});
    for (const admin::RouteRow& row : report.routes) out.push_back(row.backend);
    return out;
  };
  calls_ = std::make_unique<CallServer>(
      loop_, log_, gossip_, api_,
      trust::Directory{[this](std::string_view name) { return backends_of_task(name); }, backends_of_route,
                       [this](std::string_view name) { return haproxies_.is_listed(name); }});
  api_.handle("/v1/reports", [this](const admin::ApiRequest& request, admin::ApiReply reply) {
    answer_reports(request.body_as<admin::ReportsRequest>().question, reply);
  });
}

std::vector<std::string> GossipControl::backends_of_task(std::string_view name) const {
  const std::vector<admin::Server> servers = view_.servers(loop_.now());
  const std::string node = resolve_among(gossip_.members(), name, servers).node;
  const serf::Member* const member = gossip_.members().get(node);
  std::vector<std::string> out;
  if (member == nullptr) return out;
  for (const admin::Server& server : servers) {
    if (server.node == node) out.push_back(server.pool);
  }
  // A task that is not ready has no server yet.
  std::string_view tag = wire::tag_value(member->meta(), admin::kBackendsTag);
  for (std::string_view backend; !(backend = take_word(tag)).empty();) {
    out.emplace_back(backend == admin::kDefaultBackend ? config_.haproxy.backend : backend);
  }
  return out;
}

void GossipControl::answer_reports(const std::string& question, admin::ApiReply reply) {
  const auto ask_all = [this, question, reply](std::optional<admin::SidecarReport> own) {
    if (report_survey().is_busy()) return reply.fail(503, "another command is waiting for the sidecars; try again");
    report_survey().begin(
        question, shares_.store(), [reply](const admin::ClusterReport& report) { reply.json(to_json(report)); },
        std::move(own));
  };
  if (question != admin::kAskFindings) return ask_all(std::nullopt);
  status_.find_trouble([this, ask_all](std::vector<admin::Finding> found) {
    admin::SidecarReport own;
    own.findings = std::move(found);
    own.failed_sidecars = failed_sidecars(gossip_.members(), haproxies_, loop_.now());
    admin::redact_for_cluster(own.findings);
    ask_all(std::move(own));
  });
}

Result<void> GossipControl::check_needs(admin::Needs needs) const {
  if (needs == admin::Needs::kNothing) return {};
  if (!gossip_.started()) return Error{503, "gossip has not started yet; try again in a moment"};
  if (needs == admin::Needs::kGossip && !gossip_.is_on()) return Error{409, std::string(GossipDriver::kOffText)};
  return {};
}

void GossipControl::tell_report(std::uint64_t ref, const serf::QueryEvent& query,
                                const announce::ReportRequest& request) {
  if (config_.role != config::Role::kSidecar || !shares_.is_allowed(query)) return;
  // The answer goes to this address, so a forged one gains nothing.
  const Endpoint& asker = query.ref.reply_to;
  const bool is_trusted = config_.gossip.has_key() || !config::is_public(asker.addr);
  report_responder_.prepare(request, to_text(asker).view(), is_trusted, [this, ref, request] {
    std::array<std::uint8_t, announce::kServersBytesMax> memory{};
    gossip_.answer(ref, encode(report_responder_.part(request, announce::ReportPart::kGossipBytesMax), memory));
  });
}

void GossipControl::find_trouble_for_report() {
  status_.find_trouble([this](std::vector<admin::Finding> found) {
    report_responder_.on_findings(std::move(found), failed_sidecars(gossip_.members(), haproxies_, loop_.now()));
  });
}

bool GossipControl::on_query(std::uint64_t ref, const serf::QueryEvent& query) {
  if (renew_api_.on_query(ref, query)) return true;
  if (calls_ != nullptr && query.name == announce::kCallQuery) {
    calls_->on_query(ref, query);
    return true;
  }
  if (query.name == announce::kHaproxiesQuery) {
    if (shares_.is_allowed(query)) haproxies_.on_query(ref, query.payload.view());
    return true;
  }
  if (query.name == announce::kSharesQuery) {
    const auto request = announce::decode_report_request(query.payload.view());
    if (request) tell_report(ref, query, *request);
    if (request) return true;
  }
  if (query.name != announce::kServersQuery) return shares_.on_query(ref, query);
  if (config_.role == config::Role::kSidecar) servers_responder_.on_query(ref, query.payload.view());
  return true;
}

void GossipControl::answer_metrics(admin::ApiReply reply) {
  admin::Exposition out;
  measure_process(out, config::to_text(*config_.role), SHOAL_VERSION, started_ms_);
  if (gossip_.started()) measure_gossip(out, gossip_);
  if (gossip_.started() && gossip_.trust() != nullptr) gossip_.trust()->report().measure(out);
  view_.measure(loop_.now(), out);
  reply.send(200, out.text(), admin::Content::kMetrics);
  // No sidecar tells a task by itself that its server has left rotation, so ask for the sake of the next scrape.
  if (gossip_.started()) view_.refresh(loop_.now(), loop_.now() - kMetricsFreshFor);
}

}  // namespace shoal::app
