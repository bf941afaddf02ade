#include "config/local.h"

#include <algorithm>
#include <string>
#include <string_view>

#include "config/private_ranges.h"
#include "config/text.h"

namespace shoal::config {
namespace {

void refuse_beside_local(Loaded& loaded, std::string_view key, std::string_view fix) {
  const std::string origin = to_text(loaded.value_of("node.local")->origin);
  loaded.refuse(key, "contradicts node.local (" + origin + "), which keeps shoal on loopback; " + std::string(fix) +
                         ", or set a gossip key instead of node.local");
}

void derive(Loaded& loaded, std::string_view key, std::string_view value) {
  if (loaded.value_of(key) == nullptr) loaded.derived.push_back(Given{find_setting(key), {}, {std::string(value)}, {}});
}

bool names_loopback(std::string_view host) {
  const std::optional<IpAddress> address = IpAddress::parse(host);
  return address ? address->is_loopback() : lowered(host) == "localhost";
}

bool is_loopback_seed(const Seed& seed) {
  return seed.kind == Seed::Kind::kAddress ? seed.address.addr.is_loopback()
                                           : seed.kind == Seed::Kind::kHost && names_loopback(seed.host);
}

void keep_gossip_local(Loaded& loaded) {
  Gossip& gossip = loaded.config.gossip;
  const IpAddress loopback = IpAddress::v4(127, 0, 0, 1);
  if (!gossip.bind.addr.is_loopback()) {
    if (loaded.is_given("gossip.bind")) refuse_beside_local(loaded, "gossip.bind", "write 127.0.0.1 as its address");
    gossip.bind.addr = loopback;
    derive(loaded, "gossip.bind", "127.0.0.1");
  }
  const bool advertises_loopback =
      gossip.advertise.kind == Advertise::Kind::kAddress && gossip.advertise.addr.is_loopback();
  if (loaded.is_given("gossip.advertise") && gossip.advertise.kind != Advertise::Kind::kAuto && !advertises_loopback) {
    refuse_beside_local(loaded, "gossip.advertise", "remove it");
  }
  if (!gossip.enabled) return;
  if (!std::all_of(gossip.join.begin(), gossip.join.end(), is_loopback_seed)) {
    refuse_beside_local(loaded, "gossip.join", "remove it");
  }
  if (gossip.join.empty() && loaded.config.role == Role::kTask) {
    const Endpoint proxy{gossip.bind.addr.is_v4() ? loopback : gossip.bind.addr, kGossipPort};
    gossip.join.push_back({Seed::Kind::kAddress, proxy, {}, proxy.port, std::string(to_text(proxy).view())});
    derive(loaded, "gossip.join", gossip.join.back().text);
  }
  if (!gossip.allow.empty() && !is_in(gossip.allow, gossip.bind.addr)) {
    refuse_beside_local(loaded, "gossip.allow", "remove it");
  }
}

/// Makes every service listen on exactly the loopback address that gossip uses. A task announces only a service's port,
/// and HAProxy connects to that port at the task's gossip address.
void keep_services_local(Loaded& loaded) {
  Task& task = loaded.config.task;
  const IpAddress& home = loaded.config.gossip.bind.addr;
  for (Service& service : task.services) {
    Endpoint& listen = service.listen;
    // Replace a wildcard address with loopback, unless the user has asked shoal to bind the wildcard, as in
    // 0.0.0.0:8080. That case is refused below. With task.attach, shoal does not bind the address at all.
    if (listen.addr.is_unspecified() && (listen.port == 0 || service.has_bare_port || task.attach)) listen.addr = home;
    if (same_host(listen.addr, home)) continue;
    const bool is_attached = task.attach && task.attach->port == listen.port;
    refuse_beside_local(loaded,
                        is_attached            ? "task.attach"
                        : service.name.empty() ? "task.listen"
                                               : "task.service",
                        "write " + std::string(to_text(Endpoint{home, listen.port}).view()));
    return;
  }
  if (task.services.empty()) return;
  task.listen = task.services.front().listen;
  // Make `shoal config print` show the loopback address in task.listen. Its output must work as a settings file, so we
  // skip this with task.attach or named services, which conflict with a non-default task.listen. A port that the user
  // gave without an address also stays as written.
  if (task.attach || !task.services.front().name.empty() || task.services.front().has_bare_port) return;
  for (Given& value : loaded.values) {
    if (value.setting->key == "task.listen") value.words = {std::string(to_text(task.listen).view())};
  }
}

}  // namespace

void settle_local(Loaded& loaded) {
  const Config& config = loaded.config;
  // Skip client commands such as `shoal members`, which have no role and may query any cluster. Also skip a
  // configuration with errors, because its fields may be invalid.
  if (!config.node.local || !config.role || !loaded.errors.empty()) return;
  keep_gossip_local(loaded);
  if (config.role == Role::kTask && !config.task.is_portless) keep_services_local(loaded);
  if (config.http.bind && !config.http.bind->addr.is_loopback()) {
    refuse_beside_local(loaded, "http.bind", "write only the port");
  }
  if (config.rpc.bind && !config.rpc.bind->addr.is_loopback()) {
    refuse_beside_local(loaded, "rpc.bind", "write 127.0.0.1 as its address");
  }
  const auto is_here = [](const EtcdEndpoint& endpoint) { return names_loopback(endpoint.host); };
  if (!std::all_of(config.etcd.endpoints.begin(), config.etcd.endpoints.end(), is_here)) {
    refuse_beside_local(loaded, "etcd.endpoints", "use an etcd on localhost");
  }
}

void settle_keyless_gossip(Loaded& loaded) {
  Gossip& gossip = loaded.config.gossip;
  if (!loaded.config.role || !gossip.enabled || gossip.has_key() || loaded.config.node.local) return;
  // Compare values, because a file from `shoal config print` spells out the default of gossip.advertise.
  const bool names_network = !gossip.join.empty() || !gossip.allow.empty() || loaded.is_given("gossip.bind") ||
                             (loaded.is_given("gossip.advertise") && gossip.advertise.kind != Advertise::Kind::kAuto);
  if (names_network) return;
  gossip.bind.addr = IpAddress::v4(127, 0, 0, 1);
  gossip.is_loopback_by_default = true;
}

}  // namespace shoal::config
