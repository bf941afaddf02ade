// Parses and validates routes and the settings of `shoal proxy`. Each function that returns a string returns an error
// message, or "" on success.
#pragma once

#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "config/load.h"

namespace shoal::config {

inline constexpr std::string_view kBackendLinesKey = "haproxy.backend.NAME.lines";
inline constexpr std::string_view kLinesUnit = "LINES";
inline constexpr std::string_view kFixedRouteUnit = "ROUTE BACKEND [strip] [NAME=VALUE]...";

/// Returns true if `text` has only ASCII letters, digits and the characters in `punctuation`.
[[nodiscard]] bool is_plain_text(std::string_view text, std::string_view punctuation);
/// Returns true if `key` is a sidecar setting whose value `shoal proxy` chooses itself.
[[nodiscard]] bool is_set_by_proxy(std::string_view key);

[[nodiscard]] std::string read_proxy_address(std::string_view text, std::optional<Endpoint>& out);
[[nodiscard]] std::string read_domain(std::string_view text, std::string& out);
/// Parses the routes of one service, and drops duplicates.
[[nodiscard]] std::string read_routes(const Words& words, Service& out);
/// Validates the path of the HAProxy map file that holds the routes. The path must be safe to use unquoted in
/// haproxy.cfg and in runtime commands.
[[nodiscard]] std::string check_map_path(std::string_view text);

// The set_ functions below are the settings table's callbacks (Setting::apply). Each parses `words` into `to`.
[[nodiscard]] std::string set_routes(const Setting& setting, const Words& words, const Destination& to);
[[nodiscard]] std::string set_strip_prefix(const Setting& setting, const Words& words, const Destination& to);
[[nodiscard]] std::string set_fixed_routes(const Setting& setting, const Words& words, const Destination& to);
[[nodiscard]] std::string set_lines(const Setting& setting, const Words& words, const Destination& to);
[[nodiscard]] std::string set_backend_lines(const Setting& setting, const Words& words, const Destination& to);

/// A proxy runs as a sidecar that also configures and starts HAProxy. So if the role is proxy, this function changes it
/// to sidecar with `proxy.is_on` set, fills in the proxy's defaults, and checks that the settings are consistent.
void settle_proxy(const Sources& sources, Loaded& loaded);
/// REQUIRES: task.services has been filled in.
void check_routed_services(Loaded& loaded);
/// Returns the default of trust.dir for a sidecar, which has no proxy.dir.
[[nodiscard]] std::string default_trust_dir(const Sources& sources);
/// Returns the default of trust.dir for a task or a command, or an empty string if its user has no home.
[[nodiscard]] std::string default_cache_dir(const Sources& sources);

}  // namespace shoal::config
