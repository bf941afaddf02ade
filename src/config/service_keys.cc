#include "config/service_keys.h"

#include <algorithm>
#include <cstddef>

#include "base/ascii.h"
#include "config/checks.h"
#include "config/proxy.h"
#include "config/text.h"
#include "config/values.h"
#include "route/option_table.h"

namespace shoal::config {
namespace {

constexpr std::string_view kRouteOptionKey = "route_option";

/// Parses a service's name. Few characters are allowed, because the name is used in the environment variables
/// SHOAL_PORT_<NAME> and LISTEN_FDNAMES.
std::string read_name_of(std::string_view /*key*/, std::string_view text, Service& out) {
  constexpr std::size_t kServiceNameMax = 32;
  const auto is_allowed = [](char c) { return is_ascii_letter(c) || is_ascii_digit(c) || c == '_' || c == '-'; };
  out.name = text;
  if (!text.empty() && text.size() <= kServiceNameMax && std::all_of(text.begin(), text.end(), is_allowed)) return {};
  return "has a name that is not 1 to 32 of A-Z a-z 0-9 _ -";
}

std::string read_backends_of(std::string_view /*key*/, std::string_view text, Service& out) {
  for (const std::string_view part : split(text, ',')) {
    const std::string_view backend = unquoted(part);
    if (std::string wrong = check_pool_name(backend); !wrong.empty()) return in_quotes(backend) + " " + wrong;
    out.backends.emplace_back(backend);
  }
  return {};
}

std::string read_listen_of(std::string_view /*key*/, std::string_view text, Service& out) {
  std::string wrong = read_listen(text, out.listen);
  out.has_bare_port = is_bare_port(text);
  out.names_all_addresses = !out.has_bare_port && out.listen.addr.is_unspecified();
  return wrong;
}

template <auto kField, std::uint16_t kMax>
std::string read_number_of(std::string_view /*key*/, std::string_view text, Service& out) {
  std::int64_t number = 0;
  std::string wrong = read_integer(text, 1, kMax, number);
  out.*kField = static_cast<std::uint16_t>(number);
  return wrong;
}

std::string read_ready_of(std::string_view /*key*/, std::string_view text, Service& out) {
  Worker read;
  if (std::string wrong = read_ready(text, read); !wrong.empty()) return wrong;
  out.ready = read.ready;
  out.ready_path = read.ready_path;
  const bool is_of_worker = read.ready == Ready::kNotify || read.ready == Ready::kDelay;
  return is_of_worker ? "applies to the whole worker; write it as worker.ready" : "";
}

std::string read_health_of(std::string_view /*key*/, std::string_view text, Service& out) {
  Worker read;
  std::string wrong = read_health(text, read);
  out.health = read.health;
  out.health_path = read.health_path;
  return wrong;
}

/// Parses one field of a readiness or health check. `key` names both the check and the field, as in "ready_port".
std::string read_check_of(std::string_view key, std::string_view text, Service& out) {
  const std::string_view field = key.substr(key.find('_') + 1);
  Words words;
  if (field == "command") {
    if (!parse_json_strings(text, words)) return R"(is not a JSON array of strings; write it as ["./check","{port}"])";
  } else if (field == "status") {
    for (const std::string_view status : split(text, ',')) words.emplace_back(status);
  } else {
    words.emplace_back(text);
  }
  return read_check(field, words, key.starts_with("ready") ? out.ready_check : out.health_check);
}

/// Parses `backup`, which is true, false, or a list of the backends in which this service is a backup server.
std::string read_backup_of(std::string_view /*key*/, std::string_view text, Service& out) {
  std::vector<std::string>& chosen = out.backup_in.emplace();
  const std::string word = lowered(text);
  if (word == "true") chosen = out.backends;
  if (word == "true" || word == "false" || word.empty()) return {};
  for (const std::string_view part : split(text, ',')) {
    const std::string& backend = chosen.emplace_back(unquoted(part));
    if (std::find(out.backends.begin(), out.backends.end(), backend) == out.backends.end())
      return "backup = " + in_quotes(backend) + " is neither true, false nor a backend of this service";
  }
  return {};
}

std::string read_routes_of(std::string_view /*key*/, std::string_view text, Service& out) {
  Words routes;
  for (const std::string_view route : split(text, ',')) routes.emplace_back(unquoted(route));
  const std::string wrong = read_routes(routes, out);
  return wrong.empty() ? wrong : "route " + wrong;
}

std::string read_protocol_of(std::string_view /*key*/, std::string_view text, Service& out) {
  out.protocol = text == "h2" ? Protocol::kHttp2 : text == "https" ? Protocol::kHttps : Protocol::kHttp1;
  return text == "h2" || text == "https" || text == "http1" ? "" : "is not one of http1, h2, https";
}

/// Collects a route option for settle_routes(). `key` is the option's name, or "route_option" if the value names it.
/// The value may be a JSON array of several.
std::string read_option_of(std::string_view key, std::string_view text, Service& out) {
  Words values;
  if (!parse_json_strings(text, values)) values = {std::string(text)};
  const std::string start = key == kRouteOptionKey ? "" : std::string(key) + "=";
  for (const std::string& value : values) out.written_options.push_back(start + value);
  return {};
}

using KeyForm = ServiceKey::Form;

constexpr ServiceKey kServiceKeys[] = {
    {.name = "name", .read = &read_name_of, .has_whole_message = true},
    {.name = "backend", .read = &read_backends_of, .form = KeyForm::kList, .has_whole_message = true},
    {.name = "listen", .read = &read_listen_of},
    {.name = "weight", .read = &read_number_of<&Service::weight, 256>, .form = KeyForm::kNumber},
    {.name = "ready", .read = &read_ready_of},
    {.name = "ready_port", .read = &read_check_of, .form = KeyForm::kNumber},
    {.name = "ready_host", .read = &read_check_of},
    {.name = "ready_status", .read = &read_check_of, .form = KeyForm::kStatuses},
    {.name = "ready_command", .read = &read_check_of, .form = KeyForm::kCommand},
    {.name = "health", .read = &read_health_of},
    {.name = "health_port", .read = &read_check_of, .form = KeyForm::kNumber},
    {.name = "health_host", .read = &read_check_of},
    {.name = "health_status", .read = &read_check_of, .form = KeyForm::kStatuses},
    {.name = "health_command", .read = &read_check_of, .form = KeyForm::kCommand},
    {.name = "advertise_port", .read = &read_number_of<&Service::advertise_port, 65535>, .form = KeyForm::kNumber},
    {.name = "backup",
     .read = &read_backup_of,
     .form = KeyForm::kBooleanOrList,
     .has_whole_message = true,
     .needs_backends = true},
    {.name = "route", .read = &read_routes_of, .form = KeyForm::kList, .has_whole_message = true},
    {.name = kRouteOptionKey, .read = &read_option_of, .form = KeyForm::kOption},
    {.name = "protocol", .read = &read_protocol_of},
};

/// Returns the key for a route option. Every route option can also be written as a key of a service.
ServiceKey key_for_option(const route::OptionSpec& option) {
  const bool is_boolean = option.form == route::OptionSpec::Form::kBoolean;
  return {.name = option.name, .read = &read_option_of, .form = is_boolean ? KeyForm::kBoolean : KeyForm::kOption};
}

}  // namespace

std::vector<ServiceKey> service_keys() {
  std::vector<ServiceKey> out;
  for (const ServiceKey& key : kServiceKeys) {
    out.push_back(key);
    if (key.name != "route") continue;
    for (const route::OptionSpec& option : route::option_table()) {
      if (!option.is_internal) out.push_back(key_for_option(option));
    }
  }
  return out;
}

std::optional<ServiceKey> find_service_key(std::string_view name) {
  for (const ServiceKey& key : kServiceKeys) {
    if (key.name == name) return key;
  }
  const route::OptionSpec* const option = route::find_option(name);
  return option == nullptr || option->is_internal ? std::nullopt : std::optional(key_for_option(*option));
}

std::string_view nearest_service_key(std::string_view name) {
  std::vector<std::string_view> names;
  for (const ServiceKey& key : service_keys()) names.push_back(key.name);
  return nearest(name, names);
}

}  // namespace shoal::config
