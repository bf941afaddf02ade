#include "config/services.h"

#include <algorithm>
#include <optional>
#include <set>

#include "config/route_options.h"
#include "config/service_keys.h"
#include "config/text.h"

namespace shoal::config {
namespace {

constexpr std::string_view kForm = "write name=http,backend=web";

bool is_space(char c) { return c == ' ' || c == '\t' || c == '\r' || c == '\n'; }

/// Returns the length of the JSON array that begins at `at` as the value of a command or a route option, or 0 if
/// there is none. Callers skip the array because the commas, spaces and semicolons in it are not separators.
std::size_t command_size(std::string_view text, std::size_t at) {
  if (text[at] != '[') return 0;
  const std::string_view before = trimmed(text.substr(0, at));
  if (!before.ends_with('=')) return 0;
  const std::string_view name = trimmed(before.substr(0, before.size() - 1));
  const std::optional<ServiceKey> key = find_service_key(name.substr(name.find_last_of(",; \t\r\n") + 1));
  if (!name.ends_with("_command") && (!key || key->form != ServiceKey::Form::kOption)) return 0;
  bool in_string = false;
  for (std::size_t i = at; i < text.size(); ++i) {
    if (text[i] == '\\') {
      ++i;
    } else if (text[i] == '"') {
      in_string = !in_string;
    } else if (text[i] == ']' && !in_string) {
      return i + 1 - at;
    }
  }
  return text.size() - at;
}

std::vector<std::string_view> split_at_commas(std::string_view word) {
  std::vector<std::string_view> parts;
  std::size_t begin = 0;
  for (std::size_t i = 0; i < word.size(); i += std::max<std::size_t>(command_size(word, i), 1)) {
    if (word[i] != ',') continue;
    parts.push_back(word.substr(begin, i - begin));
    begin = i + 1;
  }
  parts.push_back(word.substr(begin));
  return parts;
}

using ServiceParts = std::vector<std::pair<std::string, std::string>>;

/// Runs one of two parsing passes. If `has_backends` is true, it parses only the keys that depend on the service's
/// backends. Otherwise it parses all other keys.
std::string read_parts(const ServiceParts& parts, bool has_backends, Service& out) {
  for (const auto& [name, value] : parts) {
    const ServiceKey key = *find_service_key(name);
    if (key.needs_backends != has_backends) continue;
    const std::string wrong = key.read(name, value, out);
    if (wrong.empty()) continue;
    std::string message;
    if (!key.has_whole_message) message.append(name).append(" = ").append(in_quotes(value)).append(" ");
    return message + wrong;
  }
  return {};
}

std::string read_service(std::string_view word, Service& out) {
  ServiceParts parts;
  if (std::string wrong = split_service(word, parts); !wrong.empty()) return wrong;
  out.listen = Endpoint{IpAddress::v4(0, 0, 0, 0), 0};
  if (std::string wrong = read_parts(parts, false, out); !wrong.empty()) return wrong;
  if (out.name.empty()) return "has no name; " + std::string(kForm);
  if (std::string wrong = settle_routes(out); !wrong.empty()) return "has a wrong route option: " + wrong;
  if (out.backends.empty()) out.backends.push_back(out.routes.empty() ? "" : route::backend_name_of(out.routes[0]));
  if (out.ready.value_or(Ready::kAuto) == Ready::kAuto && !out.ready_check.command.empty()) out.ready = Ready::kCommand;
  if (!out.health && !out.health_check.command.empty()) out.health = WorkerHealth::kCommand;
  return read_parts(parts, true, out);
}

/// Returns all values that `parts` has for a route option, as one TOML value.
std::string option_in_toml(std::string_view name, const ServiceParts& parts) {
  Words all;
  for (const auto& [key, value] : parts) {
    Words values;
    if (!parse_json_strings(value, values)) values = {value};
    if (key == name) all.insert(all.end(), values.begin(), values.end());
  }
  return all.size() == 1 ? in_quotes(all[0]) : toml_value(*find_setting("task.route_option"), all);
}

/// Returns the port that will be announced to HAProxy, or 0 if the port is not known until the socket is bound.
std::uint16_t announced_port(const Service& service) { return service.advertise_port.value_or(service.listen.port); }

std::string check_pair(const Service& one, const Service& other) {
  const std::string both = in_quotes(one.name) + " and " + in_quotes(other.name);
  if (name_in_variables(one.name) == name_in_variables(other.name))
    return "has two services with one name, " + both + "; their ports would be in one variable, SHOAL_PORT_" +
           name_in_variables(one.name);
  for (const std::string& route : one.routes) {
    if (std::find(other.routes.begin(), other.routes.end(), route) != other.routes.end())
      return "has two services with the route " + in_quotes(route) + ", " + both + "; give it to one";
  }
  const bool is_one_port = one.listen.port != 0 && one.listen.port == other.listen.port;
  const bool is_announced_twice = announced_port(one) != 0 && announced_port(one) == announced_port(other);
  if (is_one_port || is_announced_twice)
    return "has two services with port " + std::to_string(is_one_port ? one.listen.port : announced_port(one)) + ", " +
           both + "; one service may have several backends: backend = [\"web\", \"mobile\"]";
  return {};
}

std::string check_backends(const std::vector<Service>& services) {
  std::set<std::string_view> known;
  for (const Service& service : services) {
    for (const std::string& backend : service.backends) {
      if (!known.insert(backend).second) {
        return backend.empty() ? "has two services without a backend; only one can use the sidecar's haproxy.backend"
                               : "has the backend " + in_quotes(backend) +
                                     " twice; a task is one server of a backend, so give it to one service";
      }
    }
  }
  if (known.size() <= kTaskBackendsMax) return {};
  return "has " + std::to_string(known.size()) + " backends in all; at most " + std::to_string(kTaskBackendsMax) +
         " are allowed";
}

}  // namespace

std::string name_in_variables(std::string_view service) {
  std::string out(service);
  for (char& c : out) {
    if (c >= 'a' && c <= 'z') c = static_cast<char>(c - 'a' + 'A');
    if (c == '-') c = '_';
  }
  return out;
}

std::string split_service(std::string_view word, std::vector<std::pair<std::string, std::string>>& out) {
  for (const std::string_view part : split_at_commas(word)) {
    const std::size_t equals = part.find('=');
    const std::string_view key = trimmed(part.substr(0, equals));
    const bool has_key = equals != std::string_view::npos;
    if (const std::optional<ServiceKey> row = find_service_key(key); has_key && row) {
      const std::string_view value = unquoted(part.substr(equals + 1));
      const auto known = std::find_if(out.begin(), out.end(), [key](const auto& pair) { return pair.first == key; });
      if (known == out.end() || row->form == ServiceKey::Form::kOption) {
        out.emplace_back(key, value);
      } else if (row->form == ServiceKey::Form::kList) {
        known->second += "," + std::string(value);
      } else {
        return "has " + std::string(key) + " twice";
      }
    } else if (out.empty() && (!has_key || key.find('/') != std::string_view::npos)) {
      return "is not a service; " + std::string(kForm);
    } else if (has_key && key.find('/') == std::string_view::npos &&
               (out.empty() || (out.back().first != "health" && out.back().first != "ready"))) {
      // The key is unknown. The condition exempts text that follows `health` or `ready`, because their value may be a
      // URL path that contains "," and "=".
      return "has no key " + in_quotes(key) + did_you_mean(nearest_service_key(key));
    } else {
      out.back().second += "," + std::string(trimmed(part));
    }
  }
  return {};
}

Words services_from_text(std::string_view text) {
  text = unquoted(text);
  Words out;
  std::string word;
  const auto ends_open = [&word] { return !word.empty() && (word.back() == ',' || word.back() == '='); };
  const auto take = [&] {
    if (const std::string_view service = unquoted(word); !service.empty()) out.emplace_back(service);
    word.clear();
  };
  for (std::size_t i = 0; i < text.size(); ++i) {
    const char c = text[i];
    if (c != ';' && !is_space(c)) {
      const std::size_t size = std::max<std::size_t>(command_size(text, i), 1);
      word += text.substr(i, size);
      i += size - 1;
      continue;
    }
    const std::size_t next = text.find_first_not_of(" \t\r\n", i);
    const bool goes_on = next != std::string_view::npos && (text[next] == ',' || text[next] == '=');
    // Skip the whole run of whitespace, so that it is scanned only once.
    if (next > i) i = std::min(next, text.size()) - 1;
    if (c != ';' && (ends_open() || goes_on)) continue;
    take();
  }
  take();
  return out;
}

std::string service_in_toml(std::string_view word) {
  ServiceParts parts;
  if (!split_service(word, parts).empty()) return in_quotes(word);
  std::string out;
  std::set<std::string_view> written;
  for (const auto& [key, value] : parts) {
    if (!written.insert(key).second) continue;
    out += (out.empty() ? "{ " : ", ") + key + " = ";
    const ServiceKey row = *find_service_key(key);
    if (row.form == ServiceKey::Form::kOption) {
      out += option_in_toml(key, parts);
      continue;
    }
    const bool is_flag = row.takes_boolean() && (value == "true" || value == "false");
    const bool is_number = !value.empty() && value.find_first_not_of("0123456789") == std::string::npos;
    if (row.takes_list() && value.find(',') != std::string::npos) {
      std::string list;
      for (const std::string_view backend : split(value, ',')) list += (list.empty() ? "" : ", ") + in_quotes(backend);
      out += "[" + list + "]";
    } else if (Words command; row.form == ServiceKey::Form::kCommand && parse_json_strings(value, command)) {
      out += toml_value(*find_setting("worker.command"), command);
    } else if (is_flag || (is_number && row.form == ServiceKey::Form::kNumber)) {
      out += value;
    } else {
      out += in_quotes(value);
    }
  }
  return out + " }";
}

Service only_service(Task& task) {
  Service service = task.unnamed;
  if (task.backend.empty() && !service.routes.empty()) task.backend = route::backend_name_of(service.routes[0]);
  service.backends = {task.backend};
  service.listen = task.listen;
  service.weight = task.weight;
  return service;
}

std::string read_services(const Words& words, std::vector<Service>& out) {
  out.clear();
  if (words.size() > kTaskServicesMax) {
    return "has " + std::to_string(words.size()) + " services; at most " + std::to_string(kTaskServicesMax) +
           " are allowed";
  }
  for (const std::string& word : words) {
    Service service;
    if (std::string wrong = read_service(word, service); !wrong.empty()) return in_quotes(word) + " " + wrong;
    for (const Service& other : out) {
      if (std::string wrong = check_pair(other, service); !wrong.empty()) return wrong;
    }
    out.push_back(std::move(service));
  }
  return check_backends(out);
}

void reload_routes(const Config& from, Config& to) {
  for (std::size_t i = 0; i < from.task.services.size() && i < to.task.services.size(); ++i) {
    const Service& source = from.task.services[i];
    Service& service = to.task.services[i];
    service.routes = source.routes;
    service.route_options = source.route_options;
    service.written_routes = source.written_routes;
    service.written_options = source.written_options;
  }
}

std::vector<std::pair<std::string, std::string>> fixed_keys_of(std::string_view word) {
  ServiceParts parts;
  static_cast<void>(split_service(word, parts));
  std::erase_if(parts, [](const auto& part) {
    const std::string& key = part.first;
    return key == "backend" || key == "route" || key == "route_option" || route::find_option(key) != nullptr;
  });
  std::sort(parts.begin(), parts.end());
  return parts;
}

}  // namespace shoal::config
