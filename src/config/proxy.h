// The settings of `shoal proxy`, and routes. The readers give what is wrong, or nothing.
#pragma once

#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "config/load.h"

namespace shoal::config {

inline constexpr std::string_view kBackendLinesKey = "haproxy.backend.NAME.lines";
inline constexpr std::string_view kLinesUnit = "LINES";
inline constexpr std::string_view kFixedRouteUnit = "ROUTE BACKEND [strip]";

/// A sidecar's setting for which a proxy has a value of its own.
[[nodiscard]] bool is_set_by_proxy(std::string_view key);

[[nodiscard]] std::string read_proxy_address(std::string_view text, std::optional<Endpoint>& out);
[[nodiscard]] std::string read_domain(std::string_view text, std::string& out);
/// Those of one service. One that is named twice counts once.
[[nodiscard]] std::string read_routes(const Words& words, std::vector<std::string>& out);
/// REQUIRES: route::option_table has that name.
[[nodiscard]] std::string read_route_option(std::string_view name, std::string_view text, Service& out);
/// HAProxy's files and commands name it without quotes.
[[nodiscard]] std::string check_map_path(std::string_view text);
[[nodiscard]] std::string check_email(std::string_view text);
[[nodiscard]] std::string check_acme_server(std::string_view text);

// As Setting::apply.
[[nodiscard]] std::string set_routes(const Setting& setting, const Words& words, const Destination& to);
/// Sets the route option that the last part of the setting's key names.
[[nodiscard]] std::string set_route_option(const Setting& setting, const Words& words, const Destination& to);
[[nodiscard]] std::string set_fixed_routes(const Setting& setting, const Words& words, const Destination& to);
[[nodiscard]] std::string set_lines(const Setting& setting, const Words& words, const Destination& to);
[[nodiscard]] std::string set_backend_lines(const Setting& setting, const Words& words, const Destination& to);

/// Makes a sidecar of the role proxy, with the defaults that follow, and checks the settings together.
void settle_proxy(const Sources& sources, Loaded& loaded);
/// REQUIRES: the task's services are known.
void check_routed_services(Loaded& loaded);

}  // namespace shoal::config
