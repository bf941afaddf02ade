// Generates the haproxy.cfg template (see haproxy/config/config_template.h) for `shoal proxy`. It extends
// packaging/haproxy.cfg with map-based routing, TLS and one backend per service. The only data from tasks that enters
// the template are validated backend names.
#pragma once

#include <array>
#include <map>
#include <optional>
#include <set>
#include <string>
#include <string_view>
#include <vector>

#include "base/endpoint.h"
#include "config/config.h"
#include "proxy/memory/budget.h"
#include "proxy/ordered_hosts.h"

namespace shoal::proxy {

/// Holds the paths of the proxy's files, which are all in the directory given by the setting proxy.dir.
struct Files {
  explicit Files(const std::string& directory);

  /// Returns the paths of the sockets that haproxy.cfg binds.
  [[nodiscard]] std::array<std::string*, 6> haproxy_sockets() {
    return {&admin_socket, &hand_over_socket, &reroute_socket, &auth_socket, &detour_socket, &tables_socket};
  }

  std::string config;
  std::string config_template;
  std::string good_lines;    // This file saves the last version of the user's `Lines` with which HAProxy has served.
  std::string failed_lines;  // This file exists if HAProxy has failed with newer `Lines` that had passed every check.
  std::string served_backends;  // This file lists the backends that were open with the last good lines.
  std::string hold_script;
  std::string challenge_script;
  std::string routes_script;
  std::string route_map;
  std::string logins_map;  // This map file lists the users of proxy.auth. HAProxy adds their logins in its memory.
  // These are the copies of the pages in proxy.error_pages, by their names in error_pages.h.
  std::map<std::string, std::string> pages;
  std::string https_map;  // This map file lists the hosts that have a certificate.
  std::string crt_list;
  std::string ticket_keys;
  std::string default_list;        // This crt-list names the certificate for clients that send no SNI.
  std::string copies;              // This directory holds copies of the validated certificates and their keys.
  std::string local_ca;            // This directory holds the root of the local authority (proxy.ca), and its key.
  std::string local_certificates;  // This directory holds what the local authority has issued.
  std::string admin_socket;
  std::string hand_over_socket;
  std::string reroute_socket;
  std::string challenge_socket;
  std::string auth_socket;
  std::string password_socket;
  std::string detour_socket;
  std::string tables_socket;  // An old HAProxy process sends its stick tables to the new one through this socket.
  std::string lock;
  // This empty file exists if the last `shoal proxy` in this directory had its gossip closed to strangers (encrypted,
  // loopback-only or disabled). A successor started with --replace then refuses settings that would leave gossip open.
  std::string closed_mark;
  // While this empty file exists, a HAProxy process that starts makes all requests wait (app/proxy/cold_start.h).
  std::string start_mark;
  std::string peers;
  std::string https_sources;  // This file names the settings that gave the last `shoal proxy` its certificates.
};

/// Holds the user's custom haproxy.cfg lines. The key says where they go: "global", "defaults", "frontend", "backend"
/// (every backend), "backend.NAME" (one backend), or "sections" (whole additional sections).
using Lines = std::map<std::string, std::string, std::less<>>;
inline constexpr std::string_view kOneBackend = "backend.";

[[nodiscard]] std::string to_json(const Lines& lines);
[[nodiscard]] std::optional<Lines> lines_from_json(std::string_view text);
/// Returns the names of the user's additional sections of the given kind ("backend", "frontend" or "listen").
[[nodiscard]] std::set<std::string, std::less<>> own_sections(const Lines& lines, std::string_view kind);

/// A HAProxy process can be asked for this variable, which identifies the configuration that it has loaded.
inline constexpr std::string_view kMarkVariable = "proc.shoal_lines";

/// This runtime command is sent just before a reload, to tell the running HAProxy process that it is being replaced.
/// Once that process is stopping, it forwards any further requests to the new process for routing.
inline constexpr std::string_view kReplacedCommand = "set var proc.shoal_replaced int(1)";
/// This runtime command releases the requests that wait because of Files::start_mark.
inline constexpr std::string_view kCaughtUpCommand = "set var proc.shoal_may_be_behind int(0)";
inline constexpr std::string_view kChallengePath = "/.well-known/acme-challenge/";
/// Returns the Lua script with which HAProxy asks the sidecar whether an ACME challenge is one of the proxy's own.
[[nodiscard]] std::string_view challenge_script_text();

/// The name of the cookie of a sticky route begins with this.
inline constexpr std::string_view kStickyCookiePrefix = "shoal_";

using Backends = std::set<std::string, std::less<>>;

/// Inputs holds what the proxy has read from the user's files (see app/proxy/haproxy/proxy_inputs.h).
struct Inputs {
  config::AuthSchemes auth{};
  std::map<std::string, std::string, std::less<>> pages{};  // This has the HTML for names in error_pages.h.
  friend bool operator==(const Inputs&, const Inputs&) = default;
};

struct ConfigOptions {
  Files files;
  // HAProxy listens on these endpoints. An endpoint without an IP address means all interfaces.
  std::optional<Endpoint> http{};
  std::optional<Endpoint> https{};
  std::vector<Cidr> trusted{};
  bool has_ipv6 = false;
  bool has_lua = true;
  bool has_tls = true;
  bool has_access_log = true;
  bool answers_challenges = false;
  OrderedHosts ordered{};
  bool is_for_editing = false;
  // This is the path of the certificate in files.default_list. If it is empty, that list is not used, and HAProxy
  // refuses clients that send no SNI or an unknown one.
  std::string default_certificate{};
  bool expects_proxy_protocol = false;
  bool has_limited_sockets = false;  // If true, a cgroup counts the kernel's socket buffers against its limit.
  Inputs inputs{};
  std::uint64_t memory_bytes = 0;  // This is the budget from proxy.memory_limit, or zero.
  std::uint64_t processors = 1;    // HAProxy has a thread for each, unless the user's lines set `nbthread`.
  std::uint64_t open_files = 0;    // This is HAProxy's hard limit on open files, or zero if that is unknown.
  // This goes into the keys of the sticky cookies. If it is empty, as in a copy for editing, no key is written.
  std::string cookie_secret{};
  std::string mark{};  // HAProxy gets this text in kMarkVariable, unless it is empty.
};

/// A copy for editing has no budget, because it runs with a plain sidecar, which would not update the limits.
[[nodiscard]] MemoryBudget memory_budget(const ConfigOptions& options, const Lines& lines);
[[nodiscard]] ConnectionLimits connection_limits(const ConfigOptions& options, const Lines& lines);
/// Returns the contents of the files that the template refers to and that depend on `options`, by their paths.
[[nodiscard]] std::map<std::string, std::string> side_files(const ConfigOptions& options);
/// Returns true if the user's lines give the backend a persistence of their own, so that `sticky` has no effect there.
[[nodiscard]] bool has_own_persistence(const Lines& lines, std::string_view backend);
/// Returns the template. No section is generated for a backend that the user has defined in `lines`.
[[nodiscard]] std::string config_template(const ConfigOptions& options, const Lines& lines, const Backends& backends);

}  // namespace shoal::proxy
