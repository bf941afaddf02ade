#include "doctor/hold_script.h"

#include <string_view>

namespace shoal::doctor {
namespace {

bool script_has(std::string_view script, std::string_view word) { return script.find(word) != std::string_view::npos; }

bool is_current_script(std::string_view script, const haproxy::Configuration& config) {
  // HAProxy refuses this call, which the script makes only if the variable is set. No request would wait then.
  if (script_has(script, "fe_conn()") && config.find_global("set-var proc.shoal_maxconn") != nullptr) return false;
  return script_has(script, "txn.shoal_yielded_at") && script_has(script, "proc.shoal_maxconn");
}

}  // namespace

HoldScript HoldScript::find(const ScriptFiles& files, const haproxy::Configuration& config) {
  HoldScript out;
  if (const haproxy::ConfigLine* const line = haproxy::hold_script_line(config)) {
    const std::string loaded(line->word(1));
    const std::string script = files.read(loaded);
    if (is_current_script(script, config) || !script_has(script, "shoal_hold")) return {loaded, true};
    out.is_outdated = true;
  }
  const std::string directory = files.config_directory();
  // We never overwrite a script from an earlier release, because a running HAProxy's configuration may still load it.
  // So we look for a name that either has the current script or is unused.
  for (const char* name : {"hold.lua", "shoal-hold.lua"}) {
    out.exists = is_current_script(files.read(directory + name), config);
    const bool is_free = !files.exists(directory + name);
    if (out.exists || (is_free && out.path.empty())) out.path = directory + name;
    if (out.exists) return out;
  }
  constexpr const char* kInstalled = "/usr/share/shoal/hold.lua";
  out.exists = is_current_script(files.read(kInstalled), config);
  if (out.exists || out.path.empty()) out.path = kInstalled;
  return out;
}

}  // namespace shoal::doctor
