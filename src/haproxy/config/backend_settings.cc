#include "haproxy/config/backend_settings.h"

#include "haproxy/words.h"

namespace shoal::haproxy {
namespace {

/// Returns `check`, or null if it is a `tcp-check` that only connects to the server's port. `check` is the `option` or
/// `type` line that selects the section's health check.
const ConfigLine* unless_it_only_connects(const Configuration& config, const ConfigSection& section,
                                          const ConfigLine* check) {
  if (check == nullptr || check->word(1) != "tcp-check") return check;
  for (const ConfigLine* line : config.find_all(section, "tcp-check")) {
    if (line->word(1) == "expect" || line->mentions("port")) return check;
  }
  return nullptr;
}

}  // namespace

ServerWords default_server_of(const Configuration& config, const ConfigSection& backend) {
  ServerWords words;
  for (const ConfigLine* line : config.find_all(backend, "default-server")) {
    words.append_defaults(std::span(line->words).subspan(1));
  }
  return words;
}

const ConfigLine* find_application_check(const Configuration& config, const ConfigSection& backend) {
  constexpr std::string_view kOptions =
      "httpchk tcp-check pgsql-check mysql-check redis-check ldap-check smtpchk spop-check ssl-hello-chk "
      "external-check";
  const ConfigLine* check = nullptr;
  for (const ConfigLine* line : config.find_all(backend, "option")) {
    if (is_one_of(line->word(1), kOptions)) check = line;  // HAProxy uses the last check option.
  }
  return unless_it_only_connects(config, backend, check);
}

const ConfigLine* find_application_check(const Configuration& config, const ConfigSection& backend,
                                         const ServerWords& server) {
  const ServerWord* const name = server.find("healthcheck");
  if (name == nullptr) return find_application_check(config, backend);
  for (const ConfigSection& section : config.sections()) {
    if (section.header.word(0) != "healthcheck" || section.name != name->value) continue;
    return unless_it_only_connects(config, section, config.find(section, "type"));
  }
  return nullptr;
}

bool slots_have_application_check(const Configuration& config, const ConfigSection& backend) {
  constexpr std::size_t kFirstOption = 4;  // The options follow `server-template PREFIX RANGE ADDRESS`.
  for (const ConfigLine* line : config.find_all(backend, "server-template")) {
    if (line->words.size() < kFirstOption) continue;
    ServerWords words = default_server_of(config, backend);
    words.append(std::span(line->words).subspan(kFirstOption));
    if (find_application_check(config, backend, words) != nullptr) return true;
  }
  return false;
}

bool has_dynamic_cookie(const Configuration& config, const ConfigSection& backend) {
  const ConfigLine* const cookie = config.find(backend, "cookie");
  return cookie != nullptr && is_one_of("dynamic", cookie->text(2)) &&
         config.find(backend, "dynamic-cookie-key") != nullptr;
}

}  // namespace shoal::haproxy
