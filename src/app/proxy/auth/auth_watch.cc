#include "app/proxy/auth/auth_watch.h"

#include <algorithm>
#include <utility>

#include "base/words.h"
#include "proxy/auth_rules.h"
#include "reactor/fs/file.h"
#include "status/routes/route_options.h"

namespace shoal::app {
namespace {

constexpr Duration kAuthWatchInterval = 3s;
constexpr Duration kAuthProbeFreshFor = 500ms;
// HAProxy retries a refused connection for 3 s, and a command waits 5 s for the proxy.
constexpr Duration kAuthCommandWait = 3500ms;
constexpr Duration kAuthSlowAfter = 3s;
constexpr Duration kAuthFailureCountsFor = 60s;
constexpr std::size_t kAuthWaitingMax = 64;  // Further commands get the result of the last probe.
constexpr std::size_t kAuthReplySizeMax = 4096;
constexpr std::size_t kResolvConfSizeMax = std::size_t{1} << 20;

/// Returns the name servers that HAProxy would take, or none if the file cannot be read or its file system hangs.
/// HAProxy asks all of them at once, so their order does not matter.
std::set<std::string> read_name_servers() {
  const Result<std::string> text = reactor::read_file("/etc/resolv.conf", kResolvConfSizeMax);
  std::set<std::string> servers;
  for (std::string_view rest = text.ok() ? std::string_view(text.value()) : ""; !rest.empty();) {
    std::string_view line = take_until(rest, '\n');
    if (take_word(line) == "nameserver") servers.emplace(take_word(line));
  }
  return servers;
}

}  // namespace

AuthWatch::AuthWatch(reactor::Loop& loop, const config::Config& config, Log& log, const RouteService& route_service,
                     LoaderDriver& reloads)
    : loop_(loop),
      config_(config),
      log_(log),
      route_service_(route_service),
      reloads_(reloads),
      auth_socket_{.name = proxy::Files(config.proxy.dir).auth_socket},
      failure_request_(loop, config.haproxy.sockets[0],
                       {.line = proxy::kAuthFailureCommand,
                        .timeout = kAuthWatchInterval,
                        .reply_bytes_max = kAuthReplySizeMax,
                        .reserves_buffer = true},
                       [this](const HaproxyRequest::Reply& reply) { on_last_failure(reply.text); }),
      timer_(loop, [this] { on_timer(); }),
      command_timer_(loop, [this] { release_commands(); }) {
  follow_name_servers();
  timer_.at(loop_.now() + kAuthWatchInterval);
}

void AuthWatch::on_timer() {
  if (is_closed_) return;
  follow_name_servers();
  if (!proxy::asks_auth_servers(config_.proxy.auth)) return servers_.clear();
  timer_.at(loop_.now() + kAuthWatchInterval);
  failure_request_.start();
  if (std::any_of(servers_.begin(), servers_.end(), [](const auto& one) { return one.second.verdict.is_down; })) {
    start_probes();
  }
}

void AuthWatch::follow_name_servers() {
  if (!proxy::asks_auth_servers(config_.proxy.auth)) return name_servers_.reset();
  std::set<std::string> present = read_name_servers();
  if (!name_servers_) name_servers_ = present;
  // While the file is being rewritten it may list no servers, and the old ones are better than none.
  if (present.empty() || present == *name_servers_) return;
  name_servers_ = std::move(present);
  const config::AuthSchemes& schemes = config_.proxy.auth;
  if (std::none_of(schemes.begin(), schemes.end(), [this](const auto& one) { return needs_dns(one.first); })) return;
  log_.info("the name servers have changed, so HAProxy is reloaded");
  reloads_.request_reload();
}

bool AuthWatch::needs_dns(const std::string& name) const {
  const auto scheme = reloads_.inputs().auth.find(name);
  return scheme != reloads_.inputs().auth.end() && scheme->second.server && scheme->second.server->needs_dns;
}

void AuthWatch::on_last_failure(const std::string& reply) {
  // The variable does not exist before a process's first failure.
  if (reply.find("type=str") == std::string::npos || reply == last_failure_ || reloads_.loader().is_reload_due())
    return;
  last_failure_ = reply;
  start_probes();
  for (auto& [name, server] : servers_) {
    if (server.verdict.is_down || loop_.now() < server.outage_counts_until ||
        reply.find(":" + name + ":") == std::string::npos)
      continue;
    if (loop_.now() >= server.failure_counts_until) {
      log_.warn("an authentication server has failed a request", {{"auth", name}});
    }
    server.failure_counts_until = loop_.now() + kAuthFailureCountsFor;
  }
}

void AuthWatch::check_now(std::function<void()> done) {
  if (loop_.now() - kAuthProbeFreshFor >= probed_at_) start_probes();
  const bool is_probing =
      std::any_of(servers_.begin(), servers_.end(), [](const auto& one) { return one.second.is_probed; });
  if (!is_probing || waiting_.size() >= kAuthWaitingMax) return done();
  if (waiting_.empty()) command_timer_.at(loop_.now() + kAuthCommandWait);
  waiting_.push_back(std::move(done));
}

void AuthWatch::start_probes() {
  if (is_closed_) return;
  std::map<std::string, std::string_view> used;  // Maps each name to one of its routes.
  for (const auto& [route, target] : route_service_.routes()) {
    for (std::string& name : target.options.values_of(route::kAuth)) used.emplace(std::move(name), route);
  }
  std::erase_if(servers_, [&](const auto& one) {
    const auto scheme = config_.proxy.auth.find(one.first);
    return scheme == config_.proxy.auth.end() || !scheme->second.server || !used.contains(one.first);
  });
  probed_at_ = loop_.now();
  for (const auto& [name, scheme] : config_.proxy.auth) {
    const auto route = used.find(name);
    if (!scheme.server || route == used.end()) continue;
    auto& row = *servers_.try_emplace(name).first;
    Server& server = row.second;
    if (std::exchange(server.is_probed, true)) continue;
    server.settings = *scheme.server;
    server.settings.needs_dns = needs_dns(name);
    server.probe_text = proxy::auth_probe_request(name, server.settings, route->second);
    server.probed_at = loop_.now();
    const HaproxyRequest::Options options = {.line = server.probe_text,
                                             .timeout = proxy::kAuthProbeTimeout,
                                             .reply_bytes_max = kAuthReplySizeMax,
                                             .is_complete = &proxy::has_status_line};
    server.probe = std::make_unique<HaproxyRequest>(
        loop_, auth_socket_, options,
        [this, &row](const HaproxyRequest::Reply& reply) { on_answer(row.first, row.second, reply); });
    server.probe->start();
  }
}

void AuthWatch::on_answer(const std::string& name, Server& server, const HaproxyRequest::Reply& reply) {
  server.is_probed = false;
  // The timer releases the commands, because they may start probes, and so destroy the one that is calling us.
  if (std::none_of(servers_.begin(), servers_.end(), [](const auto& one) { return one.second.is_probed; })) {
    command_timer_.at(loop_.now());
  }
  proxy::AuthVerdict verdict = proxy::judge_auth_probe(name, server.settings, reply.text);
  // A HAProxy that is not running, or has yet to load the name, says nothing about the server.
  if (verdict.is_down && (reply.connect_error || reloads_.loader().is_reload_due())) return;
  if (verdict.is_down && !server.verdict.is_down) {
    log_.warn("an authentication server is down", {{"auth", name}, {"reason", verdict.seen}, {"fix", verdict.fix}});
  } else if (!verdict.is_down && server.verdict.is_down) {
    log_.info("an authentication server works again", {{"auth", name}});
    server.failure_counts_until = Instant::min();
    server.outage_counts_until = loop_.now() + proxy::kAuthProbeTimeout;
  }
  server.verdict = std::move(verdict);
}

void AuthWatch::release_commands() {
  for (const std::function<void()>& done : std::exchange(waiting_, {})) done();
}

void AuthWatch::amend(admin::RouteList& list) const {
  if (servers_.empty()) return;
  for (admin::RouteRow& row : list.routes) {
    std::string_view names = row.option(route::kAuth).value_or("");
    while (!names.empty() && !row.fault) {
      const auto server = servers_.find(take_until(names, ','));
      if (server == servers_.end() || !server->second.verdict.is_down) continue;
      status::close_route(server->second.verdict.seen + "; " + server->second.verdict.fix, row);
    }
  }
}

void AuthWatch::find_trouble(std::vector<admin::Finding>& out) const {
  for (const auto& [name, server] : servers_) {
    if (server.verdict.is_down) continue;
    const std::string who = proxy::auth_server_text(name, server.settings);
    if (server.is_probed && loop_.now() - server.probed_at >= kAuthSlowAfter) {
      out.push_back({"proxy.auth", who + " has not answered within 3 s",
                     "each request waits for it, and gets 503 if it does not answer",
                     "check that it runs, and read its log"});
    } else if (!server.verdict.seen.empty()) {
      out.push_back(
          {"proxy.auth", server.verdict.seen, "clients get that answer instead of their page", server.verdict.fix});
    } else if (loop_.now() < server.failure_counts_until) {
      out.push_back({"proxy.auth", who + " has failed a client's request in the last minute", "that client got 503",
                     "read that server's log"});
    }
  }
}

void AuthWatch::close() {
  is_closed_ = true;
  timer_.stop();
}

}  // namespace shoal::app
