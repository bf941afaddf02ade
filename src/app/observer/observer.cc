#include "app/observer/observer.h"

#include <algorithm>
#include <string_view>
#include <utility>

#include "app/common/process.h"
#include "app/common/process_limits.h"
#include "app/common/trust_settings.h"
#include "app/etcd/etcd_files.h"
#include "app/gossip/gossip_keys.h"
#include "app/observer/observer_app.h"
#include "cli/outcome.h"
#include "config/exit_codes.h"
#include "config/text.h"
#include "reactor/system.h"

namespace shoal::app {
namespace {

// The command waits this long for its helper process, the observer, to reach the cluster. This exceeds the observer's
// own timeouts.
constexpr Duration kReportWait = 20s;
// The observer is not a member and receives no gossip, so it fetches the member list this often. A longer interval
// would make commands slower to notice changes.
constexpr Duration kPullInterval = 1s;

bool is_flag(const config::Loaded& loaded, std::string_view key) {
  return std::any_of(loaded.values.begin(), loaded.values.end(), [key](const config::Given& given) {
    return given.setting->key == key && given.origin.kind == config::Origin::Kind::kFlag;
  });
}

/// Returns the observer's settings. `loaded` may be the settings of a running shoal, so this keeps what is needed to
/// reach the cluster, but not that process's name, ports, sockets or snapshot directory.
config::Config observer_config(const config::Loaded& loaded, cli::Reach reach) {
  config::Config config = loaded.config;
  const std::string id = std::to_string(reactor::entropy_u64());
  config.role = config::Role::kTask;  // Like a task, the observer has no HAProxy and must query the sidecars.
  config.node = {"command-" + reactor::hostname() + "-" + id.substr(0, 6), {}};
  config.task = {};
  config.http = {};
  // Avoid the prefix @shoal/, under which other commands search for running shoal processes.
  config.control = {config::Control::Kind::kSocket, "@shoal-command/" + id};
  if (reach == cli::Reach::kMemberList || reach == cli::Reach::kMembers) config.etcd.endpoints.clear();
  config::Gossip& gossip = config.gossip;
  gossip.enabled = gossip.enabled && !gossip.join.empty();
  if (!is_flag(loaded, "gossip.bind")) gossip.bind = {IpAddress::parse("::").value_or(IpAddress{}), 0};
  gossip.bind.port = gossip.bind.port.value_or(0);
  if (!is_flag(loaded, "gossip.advertise")) gossip.advertise = {};
  gossip.allow.clear();
  gossip.snapshot_dir.clear();
  gossip.timing.push_pull_interval = kPullInterval;
  return config;
}

Observer::Failure check_way(const config::Loaded& loaded, const config::Config& config, cli::Reach reach) {
  if (is_flag(loaded, "control.socket")) {
    const std::string other = is_flag(loaded, "gossip.join") ? "--join" : "--etcd-endpoints";
    return {config::kExitUsage,
            {"--control-socket selects a local shoal, and " + other + " a cluster; use only one of them"}};
  }
  if (!loaded.config.gossip.enabled && is_flag(loaded, "gossip.join")) {
    return {config::kExitUsage, {"--join needs gossip, and gossip.enabled is false; leave one of them out"}};
  }
  if (!config.gossip.enabled && (reach != cli::Reach::kSidecars || config.etcd.endpoints.empty())) {
    return {config::kExitUsage,
            {"from another machine this command needs gossip; give a member's address with --join, or, with etcd "
             "alone, run it where the task runs"}};
  }
  if (config.gossip.enabled) {
    const auto keys = load_gossip_keys(config.gossip);
    if (!keys.ok()) return {config::kExitBadSettings, {"gossip.keyring_file: " + keys.error().message}};
  }
  if (!config.etcd.endpoints.empty()) {
    const Result<void> files = check_etcd_files(config.etcd);
    if (!files.ok()) return {config::kExitBadSettings, {files.error().message}};
  }
  return {};
}

}  // namespace

bool names_cluster(const config::Loaded& loaded) {
  // A task on this host could not carry out an operator's command, so the token always leads to the proxies.
  const std::optional<trust::Grant> grant = own_grant(loaded.config.trust);
  const bool is_operator = grant && grant->kind == trust::Grant::Kind::kOperator;
  return is_flag(loaded, "gossip.join") || is_flag(loaded, "etcd.endpoints") ||
         (is_operator && !is_flag(loaded, "control.socket"));
}

bool knows_cluster(const config::Config& config) {
  return (config.gossip.enabled && !config.gossip.join.empty()) || !config.etcd.endpoints.empty();
}

bool describes_local_shoal(const config::Loaded& loaded) {
  const auto is_for_running = [](const config::Given& given) {
    const std::string_view key = given.setting->key;
    return given.origin.kind == config::Origin::Kind::kFile && !key.starts_with("gossip.") &&
           !key.starts_with("etcd.") && !key.starts_with("trust.");
  };
  return loaded.config.role || std::any_of(loaded.values.begin(), loaded.values.end(), is_for_running);
}

Observer::Failure Observer::start(config::Loaded& loaded, cli::Reach reach) {
  const config::Config config = observer_config(loaded, reach);
  if (Failure failure = check_way(loaded, config, reach); failure.exit_code != 0) return failure;
  const bool asks_members = reach != cli::Reach::kMemberList;
  if (!ensure_descriptors(kDescriptorsToRun)) return {kExitSystemLimit, {}};
  const Result<void> started =
      process_.start([&](reactor::OwnedFd link) { run_observer(config, asks_members, std::move(link)); });
  if (!started.ok()) return {kExitSystemLimit, {started.error().message}};
  const std::string report = process_.receive(kReportWait).value_or("the process that queries the cluster has failed");
  if (report != kObserverReady) {
    const bool is_refused = report.starts_with(kObserverRefused);
    const std::string_view text = std::string_view(report).substr(is_refused ? kObserverRefused.size() : 0);
    Failure failure{is_refused ? cli::kExitFailed : kExitUnavailable, {}};
    for (const std::string_view line : config::split(text, '\n')) failure.errors.emplace_back(line);
    return failure;
  }
  loaded.config.control = config.control;
  is_started_ = true;
  return {};
}

}  // namespace shoal::app
