#include "haproxy/config/backend_settings.h"

#include "haproxy/words.h"

namespace shoal::haproxy {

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
    if (is_one_of(line->word(1), kOptions)) check = line;  // The last one counts.
  }
  if (check == nullptr || check->word(1) != "tcp-check") return check;
  for (const ConfigLine* line : config.find_all(backend, "tcp-check")) {
    if (line->word(1) == "expect" || line->mentions("port")) return check;
  }
  return nullptr;
}

bool has_dynamic_cookie(const Configuration& config, const ConfigSection& backend) {
  const ConfigLine* const cookie = config.find(backend, "cookie");
  return cookie != nullptr && is_one_of("dynamic", cookie->text(2)) &&
         config.find(backend, "dynamic-cookie-key") != nullptr;
}

}  // namespace shoal::haproxy
