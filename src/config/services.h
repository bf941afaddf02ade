// Parses task.service, which lists the named services (listening ports) of the user's server. Whether it comes from a
// flag, a variable or TOML, each service reaches this code as one string (a "word"), such as
// "name=http,backend=web,mobile,listen=0.0.0.0:8080".
#pragma once

#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "config/config.h"
#include "config/settings.h"

namespace shoal::config {

/// Splits a service into key-value pairs, such as {"backend", "web,mobile"}. Returns an error message, or "" on
/// success.
[[nodiscard]] std::string split_service(std::string_view word, std::vector<std::pair<std::string, std::string>>& out);
/// Splits the value of a flag or environment variable into services, which are separated by whitespace or semicolons.
[[nodiscard]] Words services_from_text(std::string_view text);
/// Formats a service as TOML, as in { name = "http", backend = ["web", "mobile"] }.
[[nodiscard]] std::string service_in_toml(std::string_view word);

/// Parses all services, and checks that no two share a name, port, route or backend. A service's weight is left at 0 if
/// the user gave none. Returns an error message, or "" on success.
[[nodiscard]] std::string read_services(const Words& words, std::vector<Service>& out);

/// Builds the single service of a task that does not set task.service. If task.backend is empty, this sets it to a name
/// derived from the first route.
[[nodiscard]] Service only_service(Task& task);

/// Converts a service's name for use in environment variables: "http-api" becomes "HTTP_API", as in
/// SHOAL_PORT_HTTP_API.
[[nodiscard]] std::string name_in_variables(std::string_view service);

/// Copies the routes of each service and their options. REQUIRES: both tasks have the same services.
void reload_routes(const Config& from, Config& to);
/// Returns one of task.service's words without its backends, routes and route options, as pairs of key and value.
[[nodiscard]] std::vector<std::pair<std::string, std::string>> fixed_keys_of(std::string_view word);

}  // namespace shoal::config
