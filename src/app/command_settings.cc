#include "app/command_settings.h"

#include <sys/random.h>
#include <unistd.h>

#include <algorithm>
#include <cstdint>
#include <cstdio>
#include <utility>

#include "app/common/trust_settings.h"
#include "app/etcd/etcd_files.h"
#include "app/etcd/etcd_tls.h"
#include "app/gossip/gossip_driver.h"
#include "app/gossip/gossip_keys.h"
#include "app/proxy/proxy_setup.h"
#include "config/ipv6_only.h"
#include "gossip/own_address.h"
#include "reactor/system.h"

namespace shoal::app {
namespace {

std::string own_hostname() {
  char name[256] = {};
  return gethostname(name, sizeof name - 1) == 0 ? std::string(name) : std::string();
}

/// Returns five random hex digits for the node name, so that a restarted node is not mistaken for its predecessor.
std::string random_hex() {
  std::uint32_t number = 0;
  if (getrandom(&number, sizeof number, GRND_NONBLOCK) != static_cast<ssize_t>(sizeof number)) {
    number = static_cast<std::uint32_t>(getpid()) * 2654435761U;
  }
  char text[16];
  std::snprintf(text, sizeof text, "%05x", number & 0xfffffU);
  return text;
}

/// Turns the message `what` into a Problem. The first word of the message is the key of the setting at fault.
config::Problem etcd_problem(const config::Loaded& loaded, const std::string& what) {
  const std::string key = what.substr(0, what.find(' '));
  for (const config::Given& given : loaded.values) {
    if (given.setting->key != key) continue;
    const std::string place = to_text(given.origin);
    return {place, key, std::string(place).append(": ").append(what)};
  }
  return {{}, key, what};
}

void fit_defaults_to_host(config::Loaded& loaded) {
  const auto all = reactor::interfaces();
  if (!all.ok() || !gossip::is_ipv6_only(all.value())) return;
  const auto is_v4_loopback = [](const Interface& one) { return one.addr.is_v4() && one.addr.is_loopback(); };
  config::default_to_ipv6(loaded, std::any_of(all.value().begin(), all.value().end(), is_v4_loopback));
}

/// Warns if --route comes after "--", where it is passed to the worker. Without the warning, the task would silently
/// join the default backend.
void warn_of_late_route(config::Loaded& loaded) {
  const config::Given* const command = loaded.value_of("worker.command");
  if (command == nullptr || command->origin.name != config::kAfterDashes) return;
  if (loaded.is_given("task.route") || loaded.is_given("task.backend") || loaded.is_given("task.service")) return;
  const auto is_route = [](const std::string& word) { return word == "--route" || word.starts_with("--route="); };
  if (std::none_of(command->words.begin(), command->words.end(), is_route)) return;
  loaded.warnings.push_back(
      {{}, "worker.command", "--route stands after --, so it goes to the worker; write shoal's flags before --"});
  loaded.config.warnings.push_back(loaded.warnings.back().text);
}

}  // namespace

config::Loaded load_command_settings(const cli::Invocation& invocation, std::span<const std::string> environment,
                                     SettingsInput& input) {
  const bool runs_role = invocation.command->scope == cli::Scope::kRole;
  const bool only_asks = invocation.command->asks_shoal();
  config::Sources sources;
  sources.file_name = invocation.file;
  sources.environment = environment;
  sources.flags = invocation.flags;
  sources.role = invocation.role;
  sources.role_needed = runs_role;
  sources.is_root = geteuid() == 0;
  sources.hostname = own_hostname();
  // `hex` is static so that the node keeps its name when the settings are reloaded.
  static const std::string hex = random_hex();
  sources.random_hex = hex;
  config::Loaded loaded = input.load(std::move(sources));
  if (loaded.errors.empty() && loaded.config.proxy.is_on) name_proxy_files(loaded);
  if (loaded.errors.empty()) {
    if (runs_role) fit_defaults_to_host(loaded);
    if (runs_role) refuse_forgotten_requirement(loaded);
    warn_of_late_route(loaded);
    // These checks are here because code in config/ can neither use the gossip encoder nor read files.
    for (const config::Given& given : loaded.values) {
      Result<void> good;
      if (given.setting->key == "node.tags") good = check_tags(loaded.config.node.tags);
      // A command that only queries a running shoal does not need the gossip keys. A proxy with tokens makes its
      // default keyring file when it starts.
      if (given.setting->key == "gossip.keyring_file" && !only_asks && loaded.is_given("gossip.keyring_file")) {
        if (const auto keys = load_gossip_keys(loaded.config.gossip); !keys.ok()) good = keys.error();
      }
      if (!good.ok()) loaded.errors.push_back(config::problem_with(given, good.error().message));
    }
    if (!loaded.config.etcd.endpoints.empty() && !only_asks) {
      if (const auto good = check_etcd_files(loaded.config.etcd); !good.ok())
        loaded.errors.push_back(etcd_problem(loaded, good.error().message));
      for (const std::string& text : etcd_certificate_warnings(loaded.config.etcd)) {
        loaded.warnings.push_back(etcd_problem(loaded, text));
        loaded.config.warnings.push_back(loaded.warnings.back().text);
      }
    }
  }
  return loaded;
}

}  // namespace shoal::app
