#include "app/common/host_proxy.h"

#include <algorithm>
#include <vector>

#include "base/base64.h"
#include "base/words.h"
#include "config/task_backends.h"
#include "config/text.h"
#include "reactor/fs/directory.h"
#include "reactor/fs/file.h"
#include "reactor/system.h"
#include "route/claims.h"

namespace shoal::app {
namespace {

constexpr std::size_t kRecordBytesMax = 4096;

/// A line of the record has a name, and a value in base64.
std::string record_line(std::string_view name, std::string_view value) {
  return std::string(name) + " " + base64_text(as_bytes(value)) + "\n";
}

HostProxy parse_record(std::string_view text) {
  HostProxy out;
  while (!text.empty()) {
    std::string_view line = take_until(text, '\n');
    const std::string_view name = take_until(line, ' ');
    std::vector<std::uint8_t> memory(line.size());
    const std::size_t size = base64_decode(line, memory).value_or(0);
    const std::string value(as_text(Bytes(memory).first(size)));
    if (name == "secret" && size > 0) out.secrets.push_back(value);
    if (name == "seed") out.way.seeds.push_back(value);
    if (name == "key") out.way.gossip_key = value;
    if (name == "label") out.way.label = value;
    if (name == "profile") out.way.profile = value;
    if (name == "backend") out.default_backend = value;
    if (name == "ledger") out.ledger_file = value;
    if (name == "control") out.control_socket = value;
  }
  return out;
}

/// Returns true if root has stopped the packaged proxy, and runs another proxy on its gossip port. A control socket
/// in /run/shoal proves that, because only root can create one there.
bool has_root_taken_over(std::uint16_t gossip_port) {
  return reactor::owner_of("/run/shoal/sidecar-" + std::to_string(gossip_port) + ".sock") == uid_t{0} &&
         !is_packaged_proxy_running();
}

std::uint16_t loopback_port_of(const config::Seed& seed) {
  if (seed.kind == config::Seed::Kind::kAddress) return seed.address.addr.is_loopback() ? seed.address.port : 0;
  return seed.kind == config::Seed::Kind::kHost && lowered(seed.host) == "localhost" ? seed.port : 0;
}

}  // namespace

std::string variables_path_of(std::string_view unit) {
  return std::string(trust::kUnitsDirectory).append("/").append(unit).append(".env");
}

std::string record_path_of(std::uint16_t gossip_port) {
  return std::string(trust::kUnitsDirectory) + "/port-" + std::to_string(gossip_port);
}

std::string record_text(const HostProxy& proxy) {
  if (proxy.secrets.empty()) return {};
  std::string out;
  for (const std::string& secret : proxy.secrets) out += record_line("secret", secret);
  for (const std::string& seed : proxy.way.seeds) out += record_line("seed", seed);
  return out + record_line("key", proxy.way.gossip_key) + record_line("label", proxy.way.label) +
         record_line("profile", proxy.way.profile) + record_line("backend", proxy.default_backend) +
         record_line("ledger", proxy.ledger_file) + record_line("control", proxy.control_socket);
}

Result<HostProxy> host_proxy_at(std::uint16_t gossip_port) {
  const Result<std::string> text = reactor::read_file(record_path_of(gossip_port), kRecordBytesMax);
  if (!text.ok()) return text.error();
  return has_root_taken_over(gossip_port) ? HostProxy{} : parse_record(text.value());
}

bool is_packaged_proxy_running() {
  return !reactor::link_target("/run/systemd/units/invocation:shoal-proxy.service").empty();
}

bool is_packaged_proxy_in_use() {
  return is_packaged_proxy_running() ||
         !reactor::link_target("/etc/systemd/system/multi-user.target.wants/shoal-proxy.service").empty();
}

bool serves_only_this_machine(const config::Config& config) {
  const config::Gossip& gossip = config.gossip;
  // Another advertised address means that a tunnel or a forwarded port leads here.
  const bool advertises_loopback =
      gossip.advertise.kind == config::Advertise::Kind::kAuto || gossip.advertise.addr.is_loopback();
  return config.proxy.is_on && gossip.enabled && gossip.bind.addr.is_loopback() && advertises_loopback &&
         config.etcd.endpoints.empty();
}

std::uint16_t local_proxy_port(const config::Config& config) {
  const config::Gossip& gossip = config.gossip;
  if (!gossip.enabled) return 0;
  if (gossip.join.empty()) {
    return gossip.is_loopback_by_default && config.etcd.endpoints.empty() ? config::kGossipPort : 0;
  }
  const auto is_elsewhere = [](const config::Seed& seed) { return loopback_port_of(seed) == 0; };
  return std::any_of(gossip.join.begin(), gossip.join.end(), is_elsewhere) ? 0 : loopback_port_of(gossip.join.front());
}

trust::Needs needs_of(const config::Task& task, const HostProxy& proxy) {
  trust::Needs out;
  for (const config::TaskBackend& backend : backends_of(task)) {
    out.backends.push_back(backend.pool.empty() ? proxy.default_backend : backend.pool);
    for (const route::ClaimedRoute& claimed : route::claims_of(backend.routes).routes) {
      out.routes.push_back(claimed.route);
    }
  }
  return out;
}

Result<std::string> token_of_roots_task(const config::Task& task, const HostProxy& proxy) {
  // The grant outlasts a reload, which may fail and return to the former routes.
  static trust::Grant grant{.name = "root"};
  const trust::Needs needs = needs_of(task, proxy);
  // All of root's tasks of one backend share an id, so that their starts do not lengthen the list of tokens.
  const wire::Digest id =
      wire::hmac(as_bytes(proxy.secrets.back()), {as_bytes("root's task"), as_bytes(needs.backends.front())});
  if (grant.id == 0) grant.id = trust::token_id_from(ByteReader(id).u64());
  const trust::Grant wanted = trust::grant_for(grant, trust::united(needs, grant), reactor::wall_clock_ms() / 1000);
  if (!wanted.encoded.empty()) grant = wanted;
  return trust::make_token(proxy.secrets.front(), wanted, proxy.way);
}

}  // namespace shoal::app
