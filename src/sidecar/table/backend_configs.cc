#include "sidecar/table/backend_configs.h"

#include <algorithm>
#include <charconv>
#include <optional>
#include <utility>

#include "haproxy/config/backend_settings.h"

namespace shoal::sidecar {
namespace {

// The `http-request pause` rules in docs/reference/haproxy-configuration.md add up to this time.
constexpr Duration kHoldWithoutLua = 3s;

/// Returns the time of a `tcp-request inspect-delay` line. Any unit above seconds exceeds the longest hold.
Duration inspect_delay_of(const haproxy::ConfigLine* line) {
  if (line == nullptr) return {};
  const std::string_view text = line->word(2);
  std::uint32_t number = 0;
  const std::string_view unit(std::from_chars(text.begin(), text.end(), number).ptr, text.end());
  if (number == 0 || unit == "us") return {};
  if (unit.empty() || unit == "ms") return std::chrono::milliseconds(number);
  return unit == "s" ? std::chrono::seconds(number) : Pause::kLongestHold;
}

/// Returns how long the section's rules can let a request wait, or nullopt if it has no such rule.
std::optional<Duration> hold_of(const haproxy::Configuration& config, const haproxy::ConfigSection& section) {
  for (const haproxy::ConfigLine* const line : config.find_all(section, "http-request")) {
    if (line->mentions("lua.shoal_hold")) return Pause::kLongestHold;
    if (line->word(1) == "pause") return kHoldWithoutLua;
  }
  for (const haproxy::ConfigLine* const line : config.find_all(section, "tcp-request")) {
    if (line->mentions("lua.shoal_hold"))
      return std::min(Pause::kLongestHold, inspect_delay_of(config.find(section, "tcp-request inspect-delay")));
  }
  return std::nullopt;
}

}  // namespace

BackendConfigs backend_configs_in(const haproxy::Configuration& config, bool is_certain, bool inherits_default_server) {
  BackendConfigs out;
  const bool has_any_hold =
      std::any_of(config.sections().begin(), config.sections().end(),
                  [&config](const auto& section) { return hold_of(config, section).has_value(); });
  for (const haproxy::ConfigSection& section : config.sections()) {
    if (!section.is_backend()) continue;
    BackendConfig backend;
    if (inherits_default_server) backend.default_server = haproxy::default_server_of(config, section);
    const haproxy::ConfigLine* const check = haproxy::find_application_check(config, section);
    backend.has_application_check = check != nullptr || haproxy::slots_have_application_check(config, section);
    backend.has_external_check = check != nullptr && check->word(1) == "external-check";
    backend.has_stick_rule = config.find(section, "stick") != nullptr;
    backend.uses_all_backups = config.find(section, "option allbackups") != nullptr;
    if (has_any_hold) backend.hold = hold_of(config, section).value_or(Duration{});
    // This flag makes shoal set its own dynamic-cookie-key. Require certainty, so that we never overwrite the
    // operator's key.
    backend.lacks_cookie_key = is_certain && config.unresolved().empty() && config.find(section, "cookie") != nullptr &&
                               !haproxy::has_dynamic_cookie(config, section);
    if (backend.has_application_check || backend.lacks_cookie_key || backend.has_stick_rule ||
        backend.uses_all_backups || backend.hold != Pause::kLongestHold || !backend.default_server.all().empty()) {
      out.try_emplace(section.name, std::move(backend));
    }
  }
  return out;
}

}  // namespace shoal::sidecar
