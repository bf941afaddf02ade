#include "app/proxy/auth_watch.h"

#include <algorithm>
#include <utility>

#include "base/words.h"
#include "proxy/auth_probe.h"

namespace shoal::app {
namespace {

constexpr Duration kAuthWatchInterval = 3s;
constexpr Duration kAuthProbeFreshFor = 500ms;
constexpr std::size_t kAuthWaitingMax = 64;  // Further commands get the result of the last probe.
constexpr std::size_t kAuthReplySizeMax = 256;

}  // namespace

AuthWatch::AuthWatch(reactor::Loop& loop, const config::Config& config, Log& log, const RouteDesk& desk,
                     const ProxyReloads& reloads)
    : loop_(loop),
      config_(config),
      log_(log),
      desk_(desk),
      reloads_(reloads),
      auth_socket_{.name = proxy::Files(config.proxy.dir).auth_socket},
      count_request_(loop, config.haproxy.sockets[0],
                     {.line = proxy::kAuthFailuresCommand,
                      .timeout = proxy::kAuthProbeTimeout,
                      .reply_bytes_max = kAuthReplySizeMax,
                      .reserves_buffer = true},
                     [this](const HaproxyRequest::Reply& reply) { on_failure_count(reply.text); }),
      timer_(loop, [this] { on_timer(); }) {
  timer_.at(loop_.now() + kAuthWatchInterval);
}

void AuthWatch::on_timer() {
  const config::AuthSchemes& schemes = config_.proxy.auth;
  if (is_closed_) return;
  if (std::none_of(schemes.begin(), schemes.end(), [](const auto& one) { return one.second.server.has_value(); })) {
    return faults_.clear();
  }
  timer_.at(loop_.now() + kAuthWatchInterval);
  faults_.empty() ? count_request_.start() : start_probes();
}

void AuthWatch::on_failure_count(const std::string& reply) {
  // The variable does not exist before a process's first failure.
  const bool has_failures = reply.find("type=sint") != std::string::npos;
  if (!has_failures) return failure_count_.clear();
  if (reply == failure_count_ || reloads_.is_reload_due()) return;
  failure_count_ = reply;
  start_probes();
}

void AuthWatch::check_now(std::function<void()> done) {
  if (loop_.now() >= fresh_until_) start_probes();
  if (unanswered_ == 0 || waiting_.size() >= kAuthWaitingMax) return done();
  waiting_.push_back(std::move(done));
}

void AuthWatch::start_probes() {
  if (unanswered_ > 0 || is_closed_) return;
  std::map<std::string, std::string_view> used;  // Maps each name to one of its routes.
  for (const auto& [route, target] : desk_.routes()) {
    for (std::string& name : target.options.values_of(route::kAuth)) used.emplace(std::move(name), route);
  }
  probes_.clear();
  std::map<std::string, std::string, std::less<>> kept;
  for (const auto& [name, scheme] : config_.proxy.auth) {
    const auto route = used.find(name);
    if (!scheme.server || route == used.end()) continue;
    kept.insert(faults_.extract(name));
    Probe& probe = *probes_.emplace_back(std::make_unique<Probe>(
        Probe{name, *scheme.server, proxy::auth_probe_request(name, *scheme.server, route->second)}));
    const HaproxyRequest::Options options = {.line = probe.text,
                                             .timeout = proxy::kAuthProbeTimeout,
                                             .reply_bytes_max = kAuthReplySizeMax,
                                             .is_complete = &proxy::has_status_line};
    probe.request = std::make_unique<HaproxyRequest>(
        loop_, auth_socket_, options, [this, &probe](const HaproxyRequest::Reply& reply) { on_answer(probe, reply); });
    probe.request->start();
  }
  faults_ = std::move(kept);
  unanswered_ = probes_.size();
}

void AuthWatch::on_answer(const Probe& probe, const HaproxyRequest::Reply& reply) {
  std::string fault = proxy::auth_probe_fault(probe.name, probe.server, reply.text);
  // A HAProxy that is not running, or has yet to load the name, says nothing about the server.
  const bool is_unsure = reply.connect_error || reloads_.is_reload_due();
  if (fault.empty() && faults_.erase(probe.name) > 0) {
    log_.info("an authentication server works again", {{"auth", probe.name}});
  } else if (!fault.empty() && !is_unsure) {
    if (!faults_.contains(probe.name)) {
      log_.warn("an authentication server fails", {{"auth", probe.name}, {"reason", fault}});
    }
    faults_[probe.name] = std::move(fault);
  }
  if (--unanswered_ == 0) end_probes();
}

void AuthWatch::end_probes() {
  // This also keeps the callbacks from starting new probes, which would destroy the one that is calling us.
  fresh_until_ = loop_.now() + kAuthProbeFreshFor;
  for (const std::function<void()>& done : std::exchange(waiting_, {})) done();
}

void AuthWatch::amend(admin::RouteList& list) const {
  if (faults_.empty()) return;
  for (admin::RouteRow& row : list.routes) {
    std::string_view names = row.option(route::kAuth).value_or("");
    while (!names.empty() && !row.fault) {
      const auto fault = faults_.find(take_until(names, ','));
      if (fault != faults_.end()) row.fault = fault->second;
    }
    const bool would_serve = row.state == admin::RouteState::kActive || row.state == admin::RouteState::kHeld;
    if (row.fault && would_serve) row.state = admin::RouteState::kUnavailable;
  }
}

void AuthWatch::close() {
  is_closed_ = true;
  timer_.stop();
}

}  // namespace shoal::app
