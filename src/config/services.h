// task.service: the services of a task that has several, or names for them. Each is one word, whatever source it came
// from: "name=http,backend=web,mobile,listen=0.0.0.0:8080".
#pragma once

#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "config/config.h"
#include "config/settings.h"

namespace shoal::config {

/// Key and value of each part: "backend" and "web,mobile". Gives what is wrong, empty when all is well.
[[nodiscard]] std::string split_service(std::string_view word, std::vector<std::pair<std::string, std::string>>& out);
/// From a variable or a flag, with a space, a semicolon or a new line between two services.
[[nodiscard]] Words services_from_text(std::string_view text);
/// As it stands in a file: { name = "http", backend = ["web", "mobile"] }
[[nodiscard]] std::string service_in_toml(std::string_view word);

/// All of them, and what they may not have in common. A weight of 0: none was given.
[[nodiscard]] std::string read_services(const Words& words, std::vector<Service>& out);

/// That of a task without task.service. Its first route names its backend, unless task.backend does.
[[nodiscard]] Service only_service(Task& task);

/// "HTTP_API" for "http-api": as it stands in SHOAL_PORT_HTTP_API.
[[nodiscard]] std::string name_in_variables(std::string_view service);

}  // namespace shoal::config
