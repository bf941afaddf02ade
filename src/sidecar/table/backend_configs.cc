#include "sidecar/table/backend_configs.h"

#include <algorithm>
#include <utility>

#include "haproxy/config/backend_settings.h"

namespace shoal::sidecar {
namespace {

bool has_hold_rule(const haproxy::Configuration& config, const haproxy::ConfigSection& section) {
  for (const char* const keyword : {"http-request", "tcp-request"}) {
    for (const haproxy::ConfigLine* const line : config.find_all(section, keyword)) {
      if (line->mentions("lua.shoal_hold") || line->word(1) == "pause") return true;
    }
  }
  return false;
}

}  // namespace

BackendConfigs backend_configs_in(const haproxy::Configuration& config, bool is_certain, bool inherits_default_server) {
  BackendConfigs out;
  const bool has_any_hold = std::any_of(config.sections().begin(), config.sections().end(),
                                        [&config](const auto& section) { return has_hold_rule(config, section); });
  for (const haproxy::ConfigSection& section : config.sections()) {
    if (!section.is_backend()) continue;
    BackendConfig backend;
    if (inherits_default_server) backend.default_server = haproxy::default_server_of(config, section);
    const haproxy::ConfigLine* const check = haproxy::find_application_check(config, section);
    backend.has_application_check = check != nullptr || haproxy::slots_have_application_check(config, section);
    backend.has_external_check = check != nullptr && check->word(1) == "external-check";
    backend.has_stick_rule = config.find(section, "stick") != nullptr;
    backend.uses_all_backups = config.find(section, "option allbackups") != nullptr;
    backend.lacks_hold = has_any_hold && !has_hold_rule(config, section);
    // This flag makes shoal set its own dynamic-cookie-key. Require certainty, so that we never overwrite the
    // operator's key.
    backend.lacks_cookie_key = is_certain && config.unresolved().empty() && config.find(section, "cookie") != nullptr &&
                               !haproxy::has_dynamic_cookie(config, section);
    if (backend.has_application_check || backend.lacks_cookie_key || backend.has_stick_rule ||
        backend.uses_all_backups || backend.lacks_hold || !backend.default_server.all().empty()) {
      out.try_emplace(section.name, std::move(backend));
    }
  }
  return out;
}

}  // namespace shoal::sidecar
