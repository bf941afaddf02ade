#include "app/proxy/haproxy/port_check.h"

#include <algorithm>
#include <array>
#include <cerrno>
#include <charconv>
#include <utility>
#include <vector>

#include "app/haproxy/haproxy_program.h"
#include "app/haproxy/marked_haproxy.h"
#include "app/proxy/haproxy/proxy_files.h"
#include "base/words.h"
#include "proxy/listeners.h"
#include "reactor/fs/directory.h"
#include "reactor/fs/file.h"
#include "reactor/net/listener.h"
#include "reactor/net/tcp_table.h"
#include "reactor/process/process_info.h"

namespace shoal::app {
namespace {

/// Returns false only if the socket certainly belongs to no process of the HAProxy with this master.
bool may_be_socket_of(pid_t master, ino_t inode) {
  const std::string wanted = "socket:[" + std::to_string(inode) + "]";
  std::vector<pid_t> family = reactor::children_of(master);
  family.insert(family.begin(), master);
  // The newest process is the likeliest to have the socket, so the search begins at the end.
  return inode == 0 || std::any_of(family.rbegin(), family.rend(), [&wanted](pid_t pid) {
           const std::string directory = "/proc/" + std::to_string(pid) + "/fd/";
           bool is_found = false;
           bool is_visible = false;
           reactor::each_number_in(directory, [&](int fd) {
             if (is_found) return;
             const std::string target = reactor::link_target(directory + std::to_string(fd));
             is_visible = is_visible || !target.empty();
             is_found = target == wanted;
           });
           return is_found || (!is_visible && reactor::user_of(pid));
         });
}

/// HAProxy's file may grant it CAP_NET_BIND_SERVICE although shoal lacks that, which only a running HAProxy shows.
bool may_bind_low_ports(pid_t master) {
  constexpr std::string_view kField = "CapPrm:";
  constexpr std::uint64_t kNetBindService = std::uint64_t{1} << 10;
  const std::string status = master > 0 ? reactor::text_of(master, "status") : "";
  const std::size_t at = status.find(kField);
  if (at == std::string::npos) return true;
  std::string_view rest = std::string_view(status).substr(at + kField.size());
  const std::string_view digits = take_word(rest);
  std::uint64_t capabilities = kNetBindService;
  std::from_chars(digits.data(), digits.data() + digits.size(), capabilities, 16);
  return (capabilities & kNetBindService) != 0;
}

std::string_view obstacle_to(const config::Config& config, const proxy::Listener& listener, pid_t master) {
  constexpr std::string_view kTaken = "is in use by another program";
  bool is_held = false;
  bool is_taken = false;
  const bool is_known = reactor::each_listener_at(listener.address.port, [&](const reactor::PortListener& other) {
    if (!proxy::exclude_each_other(listener, {{other.address, listener.address.port}, other.is_v6_only, "", false})) {
      return;
    }
    // HAProxy may have been started again since the caller has found it gone.
    const bool is_own = master > 0 ? may_be_socket_of(master, other.inode) : marked_holder_of(config, other.inode) != 0;
    (is_own ? is_held : is_taken) = true;
  });
  if (is_taken) return kTaken;
  // A trial on :: would cover IPv4 too.
  if (is_held || listener.is_v6_only) return {};
  const Result<reactor::ServiceListener> bound = reactor::listen_service(listener.address, 1);
  const int code = bound.ok() ? 0 : bound.error().code;
  if (code == EADDRINUSE && (is_known || master <= 0)) return kTaken;
  if (code == EADDRNOTAVAIL) return "is not an address of this host";
  return code == EACCES && !may_bind_low_ports(master) ? "needs root or CAP_NET_BIND_SERVICE" : "";
}

haproxy::Configuration configuration_of(const config::Config& config, const proxy::Inputs& inputs,
                                        const proxy::Lines& lines) {
  const std::array<haproxy::ConfigFile, 1> files = {
      {{"haproxy.cfg",
        proxy::config_template(config_options(config, inputs), lines, wanted_backends(config, lines, {}))}}};
  return haproxy::Configuration::read(files, {.version = {}, .variables = haproxy_environment()});
}

/// Reads only the user's lines, because the generated ones have conditions on HAProxy's version.
bool has_unresolved_line(const proxy::Lines& lines) {
  std::array<haproxy::ConfigFile, 1> files = {{{"proxy.lines", "global\n"}}};
  for (const auto& [place, text] : lines) files[0].text.append(text).append("\n");
  return !haproxy::Configuration::read(files, {.version = {}, .variables = haproxy_environment()}).unresolved().empty();
}

}  // namespace

std::string check_chroot(const config::Config& config, const proxy::Lines& lines) {
  if (lines.empty()) return {};
  const haproxy::Configuration configuration = configuration_of(config, {}, lines);
  for (const haproxy::ConfigSection& section : configuration.sections()) {
    for (const haproxy::ConfigLine& line : section.lines) {
      if (!line.is_certain || !line.starts_with("chroot")) continue;
      const std::string directory(line.word(1));
      if (directory.starts_with('/') && !reactor::owner_of(directory + "/.")) {
        return "the directory " + directory + " of `chroot` does not exist";
      }
    }
  }
  return {};
}

PortFaults check_ports(const config::Config& config, const proxy::Lines& lines, pid_t master) {
  const std::vector<proxy::Listener> listeners = proxy::listeners_of(configuration_of(config, {}, lines));
  PortFaults out{.of_lines = check_chroot(config, lines)};
  for (auto one = listeners.begin(); one != listeners.end(); ++one) {
    std::string& fault = one->is_generated ? out.of_proxy : out.of_lines;
    if (!fault.empty()) continue;
    const auto earlier =
        std::find_if(listeners.begin(), one, [one](const auto& other) { return exclude_each_other(*one, other); });
    const std::string obstacle =
        earlier != one ? "is also bound in `" + earlier->section + "`" : std::string(obstacle_to(config, *one, master));
    if (obstacle.empty()) continue;
    if (!one->is_generated && earlier == one) out.listener = *one;
    const bool is_https = config.proxy.https && config.proxy.https->port == one->address.port;
    const std::string owner = !one->is_generated ? "`" + one->section + "`" : is_https ? "proxy.https" : "proxy.http";
    fault.append(to_text(one->address).view()).append(" of ").append(owner).append(" ").append(obstacle);
  }
  return out;
}

std::string forgotten_listener(const config::Loaded& loaded) {
  const config::Proxy& settings = loaded.config.proxy;
  const Result<std::string> text = reactor::read_file(proxy::Files(settings.dir).config_template, kStateFileSizeMax);
  if (!text.ok()) return {};
  const std::array<haproxy::ConfigFile, 1> files = {{{"haproxy.cfg", text.value()}}};
  for (const proxy::Listener& last :
       proxy::listeners_of(haproxy::Configuration::read(files, {.version = {}, .variables = {}}))) {
    if (!last.is_generated || loaded.is_given(last.has_tls ? "proxy.https" : "proxy.http")) continue;
    // Both defaults are ports on all interfaces.
    const std::optional<Endpoint>& wanted = last.has_tls ? settings.https : settings.http;
    const bool is_everywhere = last.address.addr.is_unspecified();
    if (wanted && wanted->port == last.address.port && is_everywhere) continue;
    return (last.has_tls ? "--proxy-https " : "--proxy-http ") +
           (is_everywhere ? std::to_string(last.address.port) : std::string(to_text(last.address).view()));
  }
  return {};
}

proxy::Verdict judge_ports(const config::Config& config, const proxy::Inputs& inputs, const proxy::Lines& lines,
                           pid_t master) {
  const PortFaults ports = check_ports(config, lines, master);
  proxy::Verdict out{.fault = ports.of_lines, .may_pass = !ports.of_lines.empty()};
  if (!ports.listener) return out;
  out.part = std::string(proxy::kAddressPart).append(to_text(ports.listener->address).view());
  const std::uint16_t port = ports.listener->address.port;
  const auto has_port = [port](const config::EtcdEndpoint& endpoint) { return endpoint.port == port; };
  const bool may_get_requests = std::any_of(config.etcd.endpoints.begin(), config.etcd.endpoints.end(), has_port) ||
                                has_unresolved_line(lines) ||
                                proxy::may_connect_to(configuration_of(config, inputs, lines), port);
  proxy::Lines parked = lines;
  if (!may_get_requests && proxy::park_listener(parked, *ports.listener, config.proxy.dir)) out.parked = parked;
  return out;
}

}  // namespace shoal::app
