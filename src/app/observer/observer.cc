#include "app/observer/observer.h"

#include <algorithm>
#include <string_view>
#include <utility>

#include "app/common/process.h"
#include "app/common/process_limits.h"
#include "app/gossip/gossip_keys.h"
#include "app/observer/observer_app.h"
#include "config/cli.h"
#include "config/text.h"
#include "reactor/system.h"

namespace shoal::app {
namespace {

constexpr Duration kReportWait = 20s;  // Beyond all deadlines of the observer's own.
constexpr Duration kPullInterval = 1s;

bool is_flag(const config::Loaded& loaded, std::string_view key) {
  return std::any_of(loaded.values.begin(), loaded.values.end(), [key](const config::Given& given) {
    return given.setting->key == key && given.origin.kind == config::Origin::Kind::kFlag;
  });
}

}  // namespace

bool names_cluster(const config::Loaded& loaded) {
  if (!loaded.config.gossip.enabled) return is_flag(loaded, "etcd.endpoints");
  return is_flag(loaded, "gossip.join");
}

config::Config observer_config(const config::Loaded& loaded) {
  config::Config config = loaded.config;
  const std::string id = std::to_string(reactor::entropy_u64());
  config.role = config::Role::kTask;  // Like a task it has no HAProxy, and asks the sidecars.
  config.node = {"command-" + reactor::hostname() + "-" + id.substr(0, 6), {}};
  config.task = {};
  config.http = {};
  // Not under @shoal/, where other commands look for a shoal.
  config.control = {config::Control::Kind::kSocket, "@shoal-command/" + id};
  config::Gossip& gossip = config.gossip;
  if (!is_flag(loaded, "gossip.bind")) gossip.bind = {IpAddress::parse("::").value_or(IpAddress{}), 0};
  gossip.bind.port = gossip.bind.port.value_or(0);
  if (!is_flag(loaded, "gossip.advertise")) gossip.advertise = {};
  gossip.allow.clear();
  gossip.snapshot_dir.clear();
  gossip.timing.push_pull_interval = kPullInterval;
  return config;
}

Observer::Failure Observer::start(config::Loaded& loaded, bool asks_members) {
  if (is_flag(loaded, "control.socket")) {
    return {config::kExitUsage, {"--control-socket names a shoal here, and --join a cluster; give one of them"}};
  }
  const config::Config config = observer_config(loaded);
  if (config.gossip.enabled) {
    const auto keys = load_gossip_keys(config.gossip);
    if (!keys.ok()) return {config::kExitBadSettings, {"gossip.keyring_file: " + keys.error().message}};
  }
  if (!ensure_descriptors(kDescriptorsToRun)) return {kExitSystemLimit, {}};
  const Result<void> started =
      process_.start([&](reactor::OwnedFd link) { run_observer(config, asks_members, std::move(link)); });
  if (!started.ok()) return {kExitSystemLimit, {started.error().message}};
  const std::string report = process_.receive(kReportWait).value_or("the process that asks the cluster has failed");
  if (report != kObserverReady) {
    Failure failure{kExitUnavailable, {}};
    for (const std::string_view line : config::split(report, '\n')) failure.errors.emplace_back(line);
    return failure;
  }
  loaded.config.control = config.control;
  return {};
}

}  // namespace shoal::app
