// The haproxy.cfg of `shoal proxy`, as a template (haproxy/config/config_template.h). It is packaging/haproxy.cfg with
// routing by a map, TLS, and a backend for each service. Of what tasks say it has only the backends' checked names.
#pragma once

#include <map>
#include <optional>
#include <set>
#include <string>
#include <string_view>
#include <vector>

#include "base/endpoint.h"
#include "route/option_table.h"

namespace shoal::proxy {

/// The proxy's files, all in proxy.dir.
struct Files {
  explicit Files(const std::string& directory);

  std::string config;
  std::string config_template;
  std::string good_lines;  // The last of the user's lines that HAProxy has accepted.
  std::string hold_script;
  std::string route_map;
  std::string https_map;  // The hosts that have a certificate.
  std::string crt_list;
  std::string copies;  // A directory: the checked certificates, with their keys.
  std::string admin_socket;
  std::string hand_over_socket;
  std::string reroute_socket;
  std::string challenge_socket;
  std::string lock;
  std::string closed_mark;  // This empty file exists if the last proxy's gossip was closed to strangers.
};

/// The user's own lines, by where they go: "global", "defaults", "frontend", "backend", "sections", and kOneBackend
/// followed by a backend's name.
using Lines = std::map<std::string, std::string, std::less<>>;
inline constexpr std::string_view kOneBackend = "backend.";

[[nodiscard]] std::string to_json(const Lines& lines);
[[nodiscard]] std::optional<Lines> lines_from_json(std::string_view text);
/// The names of the sections of that kind ("backend", "frontend", "listen") that the user has written.
[[nodiscard]] std::set<std::string, std::less<>> own_sections(const Lines& lines, std::string_view kind);

/// In the process that gets it, the idle connections' last requests are routed by the next process.
inline constexpr std::string_view kReplacedCommand = "set var proc.shoal_replaced int(1)";
inline constexpr std::string_view kChallengePath = "/.well-known/acme-challenge/";

struct ConfigOptions {
  Files files;
  // Without an address: all of the host's.
  std::optional<Endpoint> http{};
  std::optional<Endpoint> https{};
  std::vector<Cidr> trusted{};
  bool has_ipv6 = false;
  bool has_lua = true;
  bool has_tls = true;
  bool has_access_log = true;
  bool answers_challenges = false;
  bool is_for_editing = false;
  route::OptionTable route_options = route::option_table();
};

using Backends = std::set<std::string, std::less<>>;
/// A backend that the user's sections have is not written again.
[[nodiscard]] std::string config_template(const ConfigOptions& options, const Lines& lines, const Backends& backends);

}  // namespace shoal::proxy
