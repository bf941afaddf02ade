#include "app/proxy/haproxy/proxy_files.h"

#include <unistd.h>

#include <algorithm>
#include <cerrno>
#include <utility>

#include "app/common/token_permits.h"
#include "app/haproxy/haproxy_program.h"
#include "app/proxy/certificates/ticket_keys.h"
#include "app/proxy/haproxy/https_sources.h"
#include "base/hash.h"
#include "base/words.h"
#include "certificates/certificate_list.h"
#include "proxy/route_rules.h"
#include "reactor/descriptor_limit.h"
#include "reactor/fs/directory.h"
#include "reactor/fs/file.h"
#include "reactor/fs/mounts.h"
#include "reactor/system.h"

namespace shoal::app {
namespace {

/// Returns a path in /dev/shm if `dir` is on a remote mount. Use it for a socket to which any client can make HAProxy
/// connect. If the mount hung, looking up the socket's path would block HAProxy, and with it all other requests.
std::optional<std::string> socket_off_remote_mount(const std::string& dir, const char* suffix) {
  if (reactor::RemoteMounts().remote_mount_of(dir).empty()) return std::nullopt;
  return path_in_memory(dir, suffix);
}

/// Returns an empty string if the file cannot be read, or if a power cut has damaged it.
std::string whole_lines_of(const std::string& path) {
  const std::string text = text_or_nothing(path);
  return text.ends_with('\n') && text.find('\0') == std::string::npos ? text : "";
}

Result<void> update_closed_mark(const proxy::Files& files, const config::Gossip& gossip) {
  if (is_closed_to_strangers(gossip)) return update_file(files.closed_mark, "", kPublicFile);
  reactor::remove_file(files.closed_mark);
  return {};
}

}  // namespace

std::string text_or_nothing(const std::string& path) {
  const Result<std::string> text = reactor::read_file(path, kStateFileSizeMax);
  return text.ok() ? text.value() : "";
}

Result<void> update_file(const std::string& path, std::string_view text, mode_t mode) {
  const Result<std::string> present = reactor::read_file(path, text.size());
  return present.ok() && present.value() == text ? Result<void>() : reactor::replace_file(path, text, mode);
}

std::optional<std::string> path_in_memory(const std::string& owner, const char* suffix) {
  const std::string local = reactor::real_path("/dev/shm") + "/shoal-" + std::to_string(::geteuid());
  const bool is_ours = reactor::make_directory(local, kPrivateDirectory).ok() && reactor::real_path(local) == local &&
                       reactor::owner_of(local) == ::geteuid();
  return is_ours ? std::optional(local + "/" + std::to_string(hash64(as_bytes(owner))) + suffix) : std::nullopt;
}

Result<void> make_proxy_dir(const config::Config& config) {
  const std::string parent = config.proxy.dir.substr(0, config.proxy.dir.rfind('/'));
  if (!parent.empty()) static_cast<void>(reactor::make_directories(parent, 0755));
  return reactor::make_directories(proxy::Files(config.proxy.dir).copies, kPrivateDirectory);
}

bool is_closed_to_strangers(const config::Gossip& gossip) {
  return !gossip.enabled || gossip.has_key() || (gossip.bind.addr.is_loopback() && !gossip.is_loopback_by_default);
}

Result<void> save_scripts(const proxy::Files& files) {
  Result<void> saved = update_file(files.hold_script, hold_script_text(), kPublicFile);
  if (saved.ok()) saved = update_file(files.routes_script, proxy::routes_script_text(), kPublicFile);
  return saved.ok() ? update_file(files.challenge_script, proxy::challenge_script_text(), kPublicFile) : saved;
}

Result<void> save_side_files(const proxy::ConfigOptions& options) {
  // The keys come first, because HAProxy needs them even if a full disk makes it start with its last files.
  Result<void> keys =
      options.https && !options.is_for_editing ? ensure_ticket_keys(options.files.ticket_keys) : Result<void>();
  for (const auto& [path, text] : proxy::side_files(options)) {
    if (Result<void> saved = update_file(path, text, kPrivateFile); !saved.ok()) return saved;
  }
  return keys;
}

std::vector<std::string> certificates_in(const std::string& list_file) {
  const Result<std::string> text = reactor::read_file(list_file, kStateFileSizeMax);
  return certificates::CertificateList::files_in(text.ok() ? text.value() : "");
}

std::string saved_default_certificate(const proxy::Files& files) {
  const std::vector<std::string> listed = certificates_in(files.default_list);
  return listed.empty() ? "" : listed.front();
}

std::string challenge_socket_of(const config::Config& config) {
  const std::string usual = proxy::Files(config.proxy.dir).challenge_socket;
  return config.acme.email.empty() ? usual : socket_off_remote_mount(config.proxy.dir, ".sock").value_or(usual);
}

std::string password_socket_of(const config::Config& config) {
  const std::string usual = proxy::Files(config.proxy.dir).password_socket;
  return has_passwords(config) ? socket_off_remote_mount(config.proxy.dir, "-login.sock").value_or(usual) : usual;
}

bool has_passwords(const config::Config& config) {
  return std::any_of(config.proxy.auth.begin(), config.proxy.auth.end(),
                     [](const auto& one) { return !one.second.server; });
}

proxy::ConfigOptions config_options(const config::Config& config, const proxy::Inputs& inputs) {
  const config::Proxy& settings = config.proxy;
  proxy::Files files(settings.dir);
  files.challenge_socket = challenge_socket_of(config);
  files.password_socket = password_socket_of(config);
  return {.files = std::move(files),
          .http = settings.http,
          .https = settings.https,
          .trusted = settings.trusted,
          .has_ipv6 = settings.has_ipv6,
          .has_lua = settings.has_lua,
          .has_tls = settings.has_tls,
          .has_access_log = settings.access_log,
          .answers_challenges = !config.acme.email.empty(),
          .ordered = proxy::OrderedHosts::of(config),
          .expects_proxy_protocol = settings.expects_proxy_protocol,
          .has_limited_sockets = proxy::limited_socket_bytes(text_or_nothing).has_value(),
          .inputs = inputs,
          .memory_bytes = settings.memory_limit ? *settings.memory_limit : proxy::default_budget_bytes(text_or_nothing),
          .processors = reactor::processor_count(),
          .open_files = reactor::hard_descriptor_limit()};
}

route::Rules router_rules(const config::Config& config) {
  route::Rules rules{config.proxy.domains, config.proxy.routes, config.proxy.is_on ? config.haproxy.backend : "",
                     proxy::own_sections(config.proxy.lines, "frontend"), config.proxy.is_on && config.proxy.has_lua};
  for (const auto& [name, scheme] : config.proxy.auth) rules.auth_names.insert(name);
  rules.is_default_backend_named = config.haproxy.is_backend_given;
  return rules;
}

proxy::Backends wanted_backends(const config::Config& config, const proxy::Lines& lines, const route::Routes& routes) {
  proxy::Backends backends(config.haproxy.backends.begin(), config.haproxy.backends.end());
  backends.insert(config.haproxy.backend);
  for (const auto& [route, target] : routes) backends.insert(target.backend);
  for (const auto& [name, scheme] : config.proxy.auth) {
    if (scheme.server && !scheme.server->backend.empty()) backends.insert(scheme.server->backend);
  }
  backends.merge(proxy::backends_named_in(lines));
  std::erase_if(backends, [](const std::string& name) { return name.starts_with(route::kReservedPrefix); });
  return backends;
}

void warn_of_damaged_routes(Log& log, const config::Config& config, std::size_t count) {
  if (count == 0) return;
  log.warn("some stored routes are damaged, and left out until a task or another proxy brings them",
           {{"file", config.haproxy.route_map}, {"left_out", count}});
}

Result<std::size_t> load_routes(const config::Config& config, route::Router& router) {
  router.set_rules(router_rules(config));
  const Result<std::string> text = reactor::read_file(config.haproxy.route_map, kStateFileSizeMax);
  if (!text.ok()) return text.error().code == ENOENT ? Result<std::size_t>(0) : text.error();
  const Result<route::MapFile> file = route::parse_map_file(text.value());
  if (!file.ok()) return Error{0, config.haproxy.route_map + " " + file.error().message};
  std::size_t left_out = file.value().damaged_lines;
  for (const auto& [route, entry] : file.value().entries) left_out += router.load(route, entry) ? 0 : 1;
  for (const route::Demands::Saved& demand : file.value().demands) router.load(demand);
  router.set_revoked(saved_revoked_tokens(config.trust));
  return left_out;
}

std::optional<proxy::Lines> last_good_lines(const proxy::Files& files) {
  const Result<std::string> text = reactor::read_file(files.good_lines, kStateFileSizeMax);
  return text.ok() ? proxy::lines_from_json(text.value()) : std::nullopt;
}

proxy::LinesRecord saved_record(const proxy::Files& files) {
  proxy::LinesRecord record{last_good_lines(files)};
  const std::string served = whole_lines_of(files.served_backends);
  for (std::string_view rest = served; !rest.empty();) record.served.emplace(take_until(rest, '\n'));
  const std::string failed = whole_lines_of(files.failed_lines);
  std::string_view rest = failed;
  const std::string_view mark = take_until(rest, '\n');
  if (record.good && !rest.empty()) record.failed = {std::string(mark), std::string(take_until(rest, '\n'))};
  return record;
}

Result<void> save_record(const proxy::Files& files, const proxy::LinesRecord& record) {
  const auto& [good, served, failed] = record;
  if (!failed) reactor::remove_file(files.failed_lines);
  if (!good) return {};
  Result<void> saved = update_file(files.good_lines, proxy::to_json(*good), kPrivateFile);
  if (!saved.ok() && last_good_lines(files).value_or(*good) != *good) {
    // The older lines may lack a `deny` that has served, so no start may fall back to them. Their room may be enough.
    reactor::remove_file(files.good_lines);
    saved = update_file(files.good_lines, proxy::to_json(*good), kPrivateFile);
  }
  // A backend must not be listed before the lines with which it has served are saved.
  std::string list;
  for (const std::string& backend : served) list.append(backend).append("\n");
  if (saved.ok()) saved = update_file(files.served_backends, list, kPrivateFile);
  if (!saved.ok() || !failed) return saved;
  return update_file(files.failed_lines, failed->mark + "\n" + failed->reason + "\n", kPrivateFile);
}

proxy::Configuration saved_configuration(const proxy::Files& files) {
  return proxy::Configuration::of_file(whole_lines_of(files.config));
}

Result<void> save_template(const config::Config& config, proxy::ConfigOptions options, const proxy::Lines& lines,
                           const proxy::Configuration& target) {
  const proxy::Files files(config.proxy.dir);
  options.mark = target.mark.text();
  for (std::string* const path : options.files.haproxy_sockets()) {
    if (target.mark.has_double_slash) path->insert(config.proxy.dir.size(), "/");
  }
  Result<void> saved = save_side_files(options);
  if (saved.ok()) {
    saved = update_file(files.config_template, proxy::config_template(options, lines, target.backends), kPrivateFile);
  }
  if (saved.ok()) saved = update_closed_mark(files, config.gossip);
  return saved.ok() ? save_https_sources(config) : saved;
}

}  // namespace shoal::app
