#include "app/proxy/proxy_setup.h"

#include <cerrno>

#include "app/common/haproxy_request.h"
#include "app/common/process.h"
#include "app/haproxy/haproxy_program.h"
#include "app/proxy/certificates/acme/acme_dir.h"
#include "app/proxy/certificates/certificate_store.h"
#include "app/proxy/certificates/handshake_batch.h"
#include "app/proxy/certificates/local_authority.h"
#include "app/proxy/haproxy/damaged_files.h"
#include "app/proxy/haproxy/https_sources.h"
#include "app/proxy/haproxy/lines_check.h"
#include "app/proxy/haproxy/port_check.h"
#include "app/proxy/haproxy/proxy_files.h"
#include "app/proxy/haproxy/proxy_inputs.h"
#include "app/proxy/haproxy/withheld_variables.h"
#include "base/words.h"
#include "config/exit_codes.h"
#include "config/proxy.h"
#include "haproxy/versions.h"
#include "proxy/auth_rules.h"
#include "reactor/fs/directory.h"
#include "reactor/fs/file.h"
#include "reactor/fs/stall_guard.h"
#include "reactor/net/listener.h"
#include "route/route_map.h"

namespace shoal::app {
namespace {

constexpr int kExitNoProgram = 127;
// HAProxy limits a socket's path to 97 characters. This leaves room for a file name such as "/admin.sock".
constexpr std::size_t kProxyDirSizeMax = 80;

std::string without_final_slashes(const std::string& path) { return path.substr(0, path.find_last_not_of('/') + 1); }

std::string full_path(const std::string& path) {
  return without_final_slashes(
      path.starts_with('/') ? path : reactor::real_path(".") + "/" + path.substr(path.starts_with("./") ? 2 : 0));
}

bool is_disk_full(const Error& error) { return error.code == ENOSPC || error.code == EDQUOT; }

Error directory_error(const Error& error, std::string_view setting) {
  return {kExitUnavailable, error.message + (is_disk_full(error) ? "; make room, or set " : "; set ") +
                                std::string(setting) + " to a directory that this user can write"};
}

/// Turns the result of a write into that of the start. A full disk is no error if HAProxy can use the files of the last
/// start. The sidecar then reports the disk, and writes the files when there is room.
Result<void> unless_disk_is_full(const proxy::Files& files, const Result<void>& saved) {
  if (saved.ok() || (is_disk_full(saved.error()) && reactor::owner_of(files.config))) return {};
  return directory_error(saved.error(), "proxy.dir");
}

std::string fault_of_lines(const config::Config& config, const route::Routes& routes, const proxy::Inputs& inputs) {
  if (config.proxy.lines.empty()) return {};
  const std::string fault = check_lines(config, config.proxy.lines, wanted_backends(config, {}, routes), inputs).fault;
  return fault.empty() ? fault : "proxy.lines: " + fault;
}

/// Returns the master of the HAProxy that runs in proxy.dir, 0 if none runs, or nullopt if this user cannot tell.
std::optional<pid_t> running_master(const config::Config& config) {
  const config::RuntimeSocket socket{.text = master_socket_of(config), .name = master_socket_of(config), .place = {}};
  reactor::Loop loop;
  std::optional<pid_t> out;
  HaproxyRequest request(loop, socket, {.line = "quit\n", .timeout = 1s}, [&](HaproxyRequest::Reply& reply) {
    const int code = reply.connect_error ? reply.connect_error->code : 0;
    if (code == ENOENT || code == ECONNREFUSED) out = 0;
    if (reply.listener.value_or(0) > 0) out = reply.listener;
    loop.stop();
  });
  request.start();
  loop.run();
  return out;
}

Result<void> check_lego(const config::Config& config) {
  if (config.acme.email.empty()) return {};
  if (!reactor::run_to_end(lego_command({"lego", "--version"}), kToolTimeout).is_missing()) return {};
  return Error{kExitNoProgram,
               "acme.email needs lego, which is not in PATH; install it (Debian: apt-get install lego)"};
}

std::string why_no_port(const std::optional<Endpoint>& where, const std::string& flag) {
  if (!where) return {};
  const auto bound =
      reactor::listen_service({where->addr.empty() ? IpAddress::v4(0, 0, 0, 0) : where->addr, where->port}, 1);
  if (bound.ok()) return {};
  const std::string port = "port " + std::to_string(where->port);
  if (bound.error().code == EACCES) {
    return port + " needs root or CAP_NET_BIND_SERVICE; grant that, or choose a port from 1024 on with " + flag;
  }
  return bound.error().code == EADDRINUSE ? port + " is in use; stop its program, or choose another with " + flag
                                          : bound.error().message + "; see " + flag;
}

Result<void> make_proxy_directories(const config::Config& config) {
  const proxy::Files files(config.proxy.dir);
  Result<void> made = make_proxy_dir(config);
  for (const std::string& file : {files.route_map, files.https_map, files.crt_list}) {
    if (made.ok() && !reactor::owner_of(file)) made = update_file(file, "", kPublicFile);
  }
  return made.ok() ? unless_disk_is_full(files, save_scripts(files)) : directory_error(made.error(), "proxy.dir");
}

Result<void> prepare_certificates(const config::Config& config) {
  if (!config.proxy.https) return {};
  // If a directory's file system hangs, give up after a second, so that the proxy still starts with its own copies of
  // the certificates. The sidecar reports the hang later.
  const auto make_unless_stalled = [](const std::string& path, const auto& make) -> Result<void> {
    const auto work = [&make]() -> Result<std::string> {
      const Result<void> done = make();
      return done.ok() ? Result<std::string>("") : done.error();
    };
    const Result<std::string> made = reactor::call_at_start(path, work, reactor::kNoFds, 1s);
    return made.ok() || made.error().code == reactor::kStalled ? Result<void>() : made.error();
  };
  // Create the certificate directory only if it is inside proxy.dir. A directory elsewhere belongs to the user, and the
  // sidecar reports it if it is missing.
  if (const std::string& own = config.proxy.certificates; own.starts_with(config.proxy.dir + "/")) {
    static_cast<void>(make_unless_stalled(own, [&own] { return reactor::make_directories(own, kPrivateDirectory); }));
  }
  if (!config.acme.email.empty()) {
    const Result<void> made =
        make_unless_stalled(config.acme.dir, [&config] { return AcmeDir(config.acme).make_directories(); });
    if (!made.ok()) return directory_error(made.error(), "acme.dir");
  }
  // The sidecar reports a failure and tries again, so the proxy can start with the certificates that it has.
  static_cast<void>(LocalAuthority::make_directories(config));
  reactor::Loop loop;
  const reactor::Reaper reaper(loop);
  CertificateStore store(loop, config, nullptr, [&loop] { loop.stop(); });
  store.start(true);
  loop.run();
  const proxy::Files files(config.proxy.dir);
  return unless_disk_is_full(files, save_certificate_list(files, *store.list()));
}

/// Returns true if the previous proxy in proxy.dir had custom haproxy.cfg lines (proxy.lines) other than comments,
/// and `config` has none.
bool drops_all_lines(const config::Config& config) {
  if (!config.proxy.lines.empty()) return false;
  const proxy::Lines last = last_good_lines(proxy::Files(config.proxy.dir)).value_or(proxy::Lines());
  for (const auto& [place, text] : last) {
    for (std::string_view rest = text; !rest.empty();) {
      std::string_view line = take_until(rest, '\n');
      if (!take_word(line).starts_with('#')) return true;
    }
  }
  return false;
}

}  // namespace

void name_proxy_files(config::Loaded& loaded) {
  config::Config& config = loaded.config;
  for (std::string* path : {&config.proxy.dir, &config.proxy.certificates, &config.acme.dir}) *path = full_path(*path);
  std::string wrong = config::check_map_path(config.proxy.dir);
  if (config.proxy.dir.size() > kProxyDirSizeMax) {
    wrong = "is too long for the sockets in it; choose a path of at most " + std::to_string(kProxyDirSizeMax) +
            " characters";
  }
  if (!wrong.empty()) return loaded.refuse("proxy.dir", config.proxy.dir + " " + wrong);
  const proxy::Files files(config.proxy.dir);
  config.haproxy.sockets = {{.text = files.admin_socket, .name = files.admin_socket, .place = {}}};
  config.haproxy.template_file = files.config_template;
  config.haproxy.config_file = files.config;
  config.haproxy.route_map = files.route_map;
  const Result<std::vector<Interface>> interfaces = reactor::interfaces();
  for (std::size_t i = 0; interfaces.ok() && i < interfaces.value().size(); ++i) {
    config.proxy.has_ipv6 = config.proxy.has_ipv6 || !interfaces.value()[i].addr.is_v4();
  }
}

Result<void> find_haproxy(config::Config& config) {
  constexpr haproxy::Version kOldest{2, 6};
  constexpr std::string_view kHowToGet =
      "; install HAProxy 2.6 or newer (Debian: apt-get install haproxy), or use the image of "
      "packaging/haproxy.Dockerfile";
  choose_withheld_variables(config);
  const HaproxyProgram program = HaproxyProgram::find(config.haproxy);
  if (program.path.empty()) return Error{kExitNoProgram, "there is no haproxy in PATH" + std::string(kHowToGet)};
  const haproxy::Version version = haproxy::parse_version(program.version).value_or(kOldest);
  if (version < kOldest) {
    return Error{kExitUnavailable, "the haproxy in PATH is " + program.version + std::string(kHowToGet)};
  }
  if (config.proxy.https && !program.has_tls) {
    return Error{kExitUnavailable, "the haproxy in PATH is built without TLS" + std::string(kHowToGet)};
  }
  config.proxy.has_lua = program.has_lua;
  config.proxy.has_tls = program.has_tls;
  config.haproxy.command = {program.path, "-W", "-db", "-f", config.haproxy.config_file};
  // An older HAProxy lacks tune.memory.hot-size. With this flag, it keeps its free buffers in a pool for all threads.
  if (version < haproxy::Version{2, 8}) config.haproxy.command.emplace_back("-dMglobal");
  return {};
}

Result<void> prepare_proxy(const config::Config& config,
                           const std::function<Result<void>(const std::string& path)>& take_lock,
                           FirstStart& first_start) {
  const proxy::Files files(config.proxy.dir);
  if (Result<void> found = check_lego(config); !found.ok()) return found;
  if (const Result<void> possible = LocalAuthority::check(config); !possible.ok()) {
    return Error{config::kExitBadSettings, possible.error().message};
  }
  if (Result<void> made = make_proxy_directories(config); !made.ok()) return made;
  if (const Result<void> locked = take_lock(files.lock); !locked.ok()) {
    if (locked.error().code != EWOULDBLOCK) return directory_error(locked.error(), "proxy.dir");
    return Error{kExitUnavailable, "another proxy uses " + config.proxy.dir +
                                       "; give each its own proxy.dir, and share acme.dir, or take its place with "
                                       "--replace, as the same user and in the same container"};
  }
  // On a full disk, the room of this unused backup lets the files below be replaced one after the other.
  reactor::remove_file(files.config + ".last");
  discard_damaged_files(files, ProcessLog(config.log).log());
  withhold_what_haproxy_lacks(config);
  route::Router router;
  const Result<std::size_t> damaged = load_routes(config, router);
  if (!damaged.ok()) return Error{kExitUnavailable, damaged.error().message};
  warn_of_damaged_routes(ProcessLog(config.log).log(), config, damaged.value());
  if (drops_all_lines(config)) {
    ProcessLog(config.log)
        .log()
        .warn("the lines of the last start no longer apply",
              {{"reason", "these settings have no proxy.lines and no lines for a backend, such as a password"},
               {"fix", "if that is a mistake, start the proxy with -c and its settings file"}});
  }
  const route::Routes& routes = router.in_force();
  const proxy::Inputs inputs = read_proxy_inputs(config.proxy).inputs;
  if (Result<void> chosen = first_start.choose(routes, inputs); !chosen.ok()) return chosen;
  if (Result<void> prepared = prepare_certificates(config); !prepared.ok()) return prepared;
  // Outdated routes or users could admit the wrong requests, so these two files must be written.
  Result<void> saved =
      update_file(files.route_map, route::map_file_text(router.map(), router.table(), router.demands()), kPublicFile);
  if (saved.ok()) saved = update_file(files.logins_map, proxy::logins_map_text(inputs.auth), kPrivateFile);
  if (!saved.ok()) return directory_error(saved.error(), "proxy.dir");
  return unless_disk_is_full(files, first_start.write_template());
}

Result<void> check_replacement(const config::Loaded& loaded, bool has_settings_file) {
  const config::Config& config = loaded.config;
  if (!has_settings_file && drops_all_lines(config)) {
    return Error{
        config::kExitBadSettings,
        "--replace would drop your HAProxy lines, which may hold a password; name the proxy's settings file with -c"};
  }
  if (!is_closed_to_strangers(config.gossip) && reactor::owner_of(proxy::Files(config.proxy.dir).closed_mark)) {
    return Error{config::kExitBadSettings,
                 "--replace would drop the last proxy's --local or gossip key; give it again, or stop that proxy and "
                 "start this one without --replace"};
  }
  if (Result<void> stays = check_https_stays(loaded, has_settings_file); !stays.ok()) return stays;
  // Without a running HAProxy, as after a boot, no client can lose its port.
  const std::string forgotten = forgotten_listener(loaded);
  if (forgotten.empty() || running_master(config) == 0) return {};
  return Error{config::kExitBadSettings, "--replace would move a port of the proxy; give the last proxy's " +
                                             forgotten + ", or name the new port with that flag"};
}

void keep_forgotten_lines(config::Config& config) {
  if (!drops_all_lines(config)) return;
  config.proxy.lines = last_good_lines(proxy::Files(config.proxy.dir)).value_or(proxy::Lines());
  config.warnings.emplace_back(
      "the lines of the last start stay in force, because they may hold a password and no settings file is named; "
      "start the proxy with -c, or drop them with --proxy-lines-global '#'");
}

std::vector<std::string> port_problems(const config::Config& config, const FirstStart& first_start) {
  std::vector<std::string> out = {why_no_port(config.proxy.http, "--proxy-http"),
                                  why_no_port(config.proxy.https, "--proxy-https")};
  if (const std::string fault = first_start.port_fault(); !fault.empty()) {
    out.push_back("proxy.lines: " + fault + "; make it available, or change the line");
  }
  std::erase(out, "");
  return out;
}

Result<std::string> proxy_config_text(const config::Config& config) {
  const proxy::Files files(config.proxy.dir);
  if (!reactor::owner_of(files.routes_script)) static_cast<void>(make_proxy_directories(config));
  route::Router router;
  if (const auto loaded = load_routes(config, router); !loaded.ok())
    return Error{kExitUnavailable, loaded.error().message};
  const route::Routes& routes = router.in_force();
  const proxy::Inputs inputs = read_proxy_inputs(config.proxy).inputs;
  if (const std::string fault = fault_of_lines(config, routes, inputs); !fault.empty())
    return Error{config::kExitBadSettings, fault};
  proxy::ConfigOptions options = config_options(config, inputs);
  options.is_for_editing = true;
  if (!reactor::owner_of(files.logins_map)) static_cast<void>(save_side_files(options));
  return proxy::config_template(options, config.proxy.lines, wanted_backends(config, config.proxy.lines, routes));
}

void check_proxy(config::Loaded& loaded) {
  config::Config& config = loaded.config;
  if (const Result<void> lego = check_lego(config); !lego.ok())
    loaded.warnings.push_back({{}, "acme.email", lego.error().message});
  if (const Result<void> possible = LocalAuthority::check(config); !possible.ok()) {
    loaded.errors.push_back({{}, "proxy.ca", possible.error().message});
  }
  // This is only a warning, because the proxy starts and serves without these roots.
  std::string roots;
  if (const std::string fault = add_roots_of(config.proxy.roots_file, roots); !fault.empty())
    loaded.warnings.push_back({{}, "proxy.roots_file", "proxy.roots_file: " + fault});
  const ReadInputs read = read_proxy_inputs(config.proxy);
  for (const InputFault& fault : read.faults)
    loaded.errors.push_back({{}, fault.setting, fault.setting + ": " + fault.text});
  if (const Result<void> found = find_haproxy(config); !found.ok()) {
    return loaded.warnings.push_back({{}, "role", found.error().message});
  }
  route::Router router;
  // The check works without the saved routes, which may be unreadable because another user owns the file.
  static_cast<void>(load_routes(config, router));
  if (std::string fault = fault_of_lines(config, router.in_force(), read.inputs); !fault.empty()) {
    loaded.errors.push_back({{}, "proxy.lines", std::move(fault)});
  } else if (const std::optional<pid_t> master = config.proxy.lines.empty() ? std::nullopt : running_master(config)) {
    // This is only a warning, because the settings may be meant for another host.
    if (const std::string port = check_ports(config, config.proxy.lines, *master).of_lines; !port.empty()) {
      loaded.warnings.push_back({{}, "proxy.lines", "proxy.lines: " + port + ", so HAProxy cannot load them here"});
    }
  }
}

}  // namespace shoal::app
