#include "app/cli/url_driver.h"

#include <optional>
#include <utility>

#include "base/safe_text.h"
#include "cli/explain/explanation.h"
#include "cli/explain/url_text.h"
#include "cli/show/routes_text.h"
#include "route/route.h"

namespace shoal::app {
namespace {

struct UrlAnswer {
  cli::Outcome outcome;  // This holds any warnings, or the error if there is no verdict.
  std::optional<cli::UrlVerdict> verdict{};
};

/// Returns the host and path, truncated to fit into a query. Every route is shorter than this limit, so truncation
/// cannot change which route matches. A port that a client would put into its Host header follows as #PORT.
std::string lookup_subject(const route::Url& url) {
  const bool has_port = url.port != 0 && url.port != (url.scheme == "https" ? 443 : 80);
  const std::string end = has_port ? "#" + std::to_string(url.port) : "";
  return (url.host + url.path).substr(0, admin::kQuestionSizeMax - admin::kAskLookup.size() - end.size()) + end;
}

UrlAnswer ask_one_proxy(const route::Url& url, Client& client, const std::vector<admin::Server>& servers) {
  const auto lookup =
      client.ask<admin::RouteLookup>(request::kRouteLookup, to_json(admin::ReportsRequest{lookup_subject(url)}));
  if (!lookup.ok()) return {cli::failed(lookup.error())};
  return {{}, cli::judge_url(url, lookup.value(), servers, client.members())};
}

/// If the proxies disagree, returns the worst verdict, because any proxy may receive a client's request.
UrlAnswer ask_all_proxies(const route::Url& url, Client& client) {
  const Result<admin::ClusterReport> report = client.reports(std::string(admin::kAskLookup) + lookup_subject(url));
  if (auto failure = cli::failure_without_proxy(report)) return {*std::move(failure)};
  const Result<cli::ClusterSnapshot> cluster = client.fresh_cluster();
  if (!cluster.ok()) return {cli::failed(cluster.error())};
  UrlAnswer out;
  std::vector<cli::UrlVerdict> verdicts;
  std::string first;
  std::string each;
  bool differ = false;
  for (const admin::SidecarReport& proxy : report.value().sidecars) {
    if (!proxy.lookup) continue;
    std::vector<admin::Server> servers;
    for (const admin::SidecarServers& list : cluster.value().sidecars) {
      if (list.name == proxy.name) servers = list.servers;
    }
    cli::UrlVerdict verdict = cli::judge_url(url, *proxy.lookup, servers, cluster.value().members);
    std::string summary(to_text(verdict.result));
    if (verdict.route) summary += " (backend " + verdict.route->backend + ")";
    for (const std::string& option : verdict.route ? verdict.route->options : std::vector<std::string>()) {
      summary.append(" ").append(option);
    }
    if (first.empty()) first = summary;
    differ = differ || summary != first;
    each.append("; ").append(proxy.name).append(": ").append(summary);
    verdicts.push_back(std::move(verdict));
  }
  if (verdicts.empty()) return {cli::failed(cli::kExitFailed, cli::kNoShoalAnswers)};
  out.verdict = cli::worst_of(verdicts);
  if (differ) out.verdict->notes.push_back("the proxies disagree, and this is the worst answer" + each);
  cli::name_unasked(report.value(), "warning: this answer is without ", out.outcome);
  return out;
}

}  // namespace

cli::Outcome explain_url(const std::string& name, Client& client, const ServiceView& view) {
  const std::vector<admin::Server>& servers = view.servers;
  cli::Outcome no_task = cli::nothing_to_explain(name, servers);
  route::Url url;
  // The error message omits the URL, which may contain a password.
  if (const std::string wrong = route::parse_url(name, url); !wrong.empty()) {
    return url.scheme.empty() ? no_task : cli::failed(cli::kExitFailed, "the URL " + wrong);
  }
  UrlAnswer answer = client.has_observer ? ask_all_proxies(url, client) : ask_one_proxy(url, client, servers);
  cli::Outcome& out = answer.outcome;
  const bool may_mean_task = url.scheme.empty();
  bool has_route = false;
  if (answer.verdict) {
    const std::optional<admin::RouteRow>& row = answer.verdict->route;
    has_route = row && !(may_mean_task && row->route == route::kAnyHost);
    if (const admin::Service* const service = view.services.find(row ? row->backend : url.host)) {
      answer.verdict->service = *service;
    }
    out.out = cli::url_verdict_text(*answer.verdict, client.format);
    out.exit_code = has_route ? 0 : cli::kExitFailed;
  }
  if (has_route || !may_mean_task) return out;
  const bool looks_like_host = url.host.find_first_of(".[*") != std::string::npos || url.host == "localhost";
  if (!looks_like_host) return no_task;
  out.exit_code = no_task.exit_code;
  out.errors.insert(out.errors.begin(), no_task.errors.front());
  return out;
}

}  // namespace shoal::app
