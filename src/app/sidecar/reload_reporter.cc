#include "app/sidecar/reload_reporter.h"

#include <utility>

#include "app/common/reload_signal.h"
#include "reactor/process/process_info.h"

namespace shoal::app {
namespace {

constexpr const char* kAwaitsHaproxy = "HAProxy to load its configuration";

std::string failed_reload(std::string_view reason) {
  return "HAProxy is not reloaded: " + std::string(reason) +
         "; correct what HAProxy's lines in the log name, such as a port that is taken, and reload again";
}

}  // namespace

ReloadReporter::ReloadReporter(reactor::Loop& loop, const config::SettingsFile& settings, const GossipDriver& gossip,
                               ConfigWriter& writer)
    : loop_(loop), settings_(settings), config_(settings.config()), gossip_(gossip), writer_(writer), timer_(loop, [] {
      }) {
  poll();
}

void ReloadReporter::start(const sidecar::Core& core, Routing* routing) {
  core_ = &core;
  routing_ = routing;
}

void ReloadReporter::on_hangup(const std::string& key_fault) {
  admin::ReloadReport next;
  next.is_starting = report_.is_starting;
  next.count = report_.count + 1;
  next.awaits = "the sidecar to start";
  next.refusal = settings_.refusal();
  if (next.refusal.empty()) next.for_restart = settings_.for_restart();
  // A keyring file that cannot be used often makes the settings invalid too, and one message is enough then.
  if (!key_fault.empty() && next.refusal.empty()) {
    next.faults.push_back("gossip.keyring_file " + config_.gossip.keyring_file + " is not in force: " + key_fault);
  }
  if (gossip_.started() && !gossip_.node().keyring().empty())
    next.primary_key = admin::key_fingerprint(gossip_.node().keyring().primary().raw());
  report_ = std::move(next);
  must_post_ = true;
  haproxy_pid_ = core_ != nullptr && core_->session(0).was_up() ? core_->session(0).info().pid : 0;
  had_route_fault_ = routing_ != nullptr && !routing_->route_service().fault().empty();
  haproxy_due_at_ = kNever;
}

void ReloadReporter::poll() {
  // A reload by the parent shows only as a change of HAProxy's process, so the sidecar must know the present one.
  if (report_.is_starting && core_ != nullptr && (config_.haproxy.command.empty() || core_->session(0).was_up())) {
    report_.is_starting = false;
    must_post_ = true;
  }
  if (!report_.awaits.empty() && core_ != nullptr) {
    admin::ReloadReport ended = report_;
    ended.awaits.clear();
    const char* const awaits = follow(ended);
    must_post_ = must_post_ || awaits == nullptr || report_.awaits != awaits;
    if (awaits == nullptr) {
      report_ = std::move(ended);
      timer_.stop();
    } else {
      report_.awaits = awaits;
    }
  }
  if (must_post_) must_post_ = !text_.post(to_json(report_));
}

const char* ReloadReporter::follow(admin::ReloadReport& report) {
  const LoaderDriver* const reloads = routing_ != nullptr ? routing_->reloads() : nullptr;
  const char* awaits = reloads != nullptr ? follow_proxy(*reloads, report) : follow_template(report);
  if (awaits == nullptr && routing_ != nullptr) awaits = follow_routes(report);
  report.has_reloaded_haproxy = has_new_haproxy();
  return awaits;
}

const char* ReloadReporter::follow_proxy(const LoaderDriver& reloads, admin::ReloadReport& report) {
  if (reloads.is_loading()) return kAwaitsHaproxy;
  if (reloads.loader().is_busy()) return "HAProxy's new configuration to be checked and loaded";
  for (std::string& fault : reloads.faults()) report.faults.push_back(std::move(fault));
  return nullptr;
}

const char* ReloadReporter::follow_template(admin::ReloadReport& report) {
  const config::Haproxy& haproxy = config_.haproxy;
  if (!haproxy.config_file.empty()) {
    // Another tool's file stays until the sidecar has servers, which may take any time and is not the reload's fault.
    if (writer_.is_rereading() && !writer_.keeps_foreign_file()) return "haproxy.template to be checked";
    if (const std::string_view fault = writer_.template_fault(); !fault.empty()) {
      report.faults.push_back("haproxy.template " + haproxy.template_file + " is not in force: " + std::string(fault) +
                              "; correct that, and reload again");
      return nullptr;
    }
  }
  // A HAProxy that is not running reads the new file when it starts.
  for (std::size_t i = 0; writer_.reloader() != nullptr && i < core_->proxies(); ++i) {
    if (writer_.reloader()->is_busy()) return kAwaitsHaproxy;
    const std::string_view failure = writer_.reloader()->failure(i);
    if (failure.empty() || !core_->proxy_up(i)) continue;
    report.faults.push_back(failed_reload(failure));
    return nullptr;
  }
  return haproxy.command.empty() ? nullptr : follow_parent(report);
}

/// Waits for the reload that the parent process asks of the HAProxy that it supervises.
const char* ReloadReporter::follow_parent(admin::ReloadReport& report) {
  if (has_new_haproxy()) return nullptr;
  const auto worker = static_cast<pid_t>(haproxy_pid_);
  const pid_t master = core_->proxy_up(0) ? reactor::parent_of(worker) : 0;
  // After an upgrade of HAProxy, a master runs another file than its worker.
  if (master > 0 && !reactor::same_program(master, worker) && !is_reexecuted_master(master) &&
      !reactor::text_of(master, "comm").starts_with("haproxy")) {
    report.faults.emplace_back(
        "HAProxy is not reloaded: it has no master process; write -W in haproxy.command, and restart shoal");
    return nullptr;
  }
  haproxy_due_at_ = earlier(haproxy_due_at_, loop_.now() + haproxy::Reloader::kConfirmTimeout);
  if (loop_.now() < haproxy_due_at_) {
    timer_.at(haproxy_due_at_);
    return kAwaitsHaproxy;
  }
  report.faults.push_back(failed_reload(core_->proxy_up(0) ? "the same process still answers on the runtime socket"
                                                           : "no HAProxy answers on its runtime socket"));
  return nullptr;
}

const char* ReloadReporter::follow_routes(admin::ReloadReport& report) const {
  const RouteService& routes = routing_->route_service();
  if (routes.is_published() || !report.faults.empty()) return nullptr;
  if (routes.fault().empty()) return core_->proxy_up(0) ? "HAProxy to get the routes" : nullptr;
  if (!had_route_fault_) {
    report.faults.push_back("the routes are not in force: " + routes.fault() + "; `shoal doctor` shows the fix");
  }
  return nullptr;
}

bool ReloadReporter::has_new_haproxy() const {
  return core_->proxy_up(0) && core_->session(0).info().pid != haproxy_pid_;
}

}  // namespace shoal::app
