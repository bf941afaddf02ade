#include "app/inspect/hold_script.h"

#include "reactor/fs/directory.h"
#include "reactor/fs/file.h"

namespace shoal::app {
namespace {

/// Returns an empty text if the script cannot be read.
std::string read_script(const LocatedConfig& located, const std::string& name) {
  constexpr std::size_t kScriptBytesMax = 1U << 16U;
  const Result<std::string> script = reactor::read_file(located.paths.path_of(name), kScriptBytesMax);
  return script.ok() ? script.value() : std::string();
}

bool script_has(std::string_view script, std::string_view word) { return script.find(word) != std::string_view::npos; }

bool is_current_script(std::string_view script) {
  return script_has(script, "shoal_last_try") && script_has(script, "proc.shoal_maxconn");
}

}  // namespace

HoldScript HoldScript::find(const LocatedConfig& located, const haproxy::Configuration& config) {
  HoldScript out;
  if (const haproxy::ConfigLine* const line = haproxy::hold_script_line(config)) {
    const std::string loaded(line->word(1));
    const std::string script = read_script(located, loaded);
    if (is_current_script(script) || !script_has(script, "shoal_hold")) return {loaded, true};
    if (!script_has(script, "proc.shoal_hold_until")) out.outdated = loaded;
    out.lacks_last_try = !script_has(script, "shoal_last_try");
    out.ignores_maxconn = !script_has(script, "proc.shoal_maxconn");
  }
  const std::string& first = located.loaded.files.front().name;
  std::string directory = first.substr(0, first.rfind('/') + 1);
  if (!first.starts_with('/')) directory = reactor::real_path(located.paths.path_of(directory + ".")) + "/";
  // Scripts of earlier releases keep their names, because a running HAProxy's file may still load them.
  for (const char* name : {"hold.lua", "shoal-hold.lua", "shoal-2-hold.lua", "shoal-3-hold.lua"}) {
    out.exists = is_current_script(read_script(located, directory + name));
    const bool is_free = !reactor::owner_of(located.paths.path_of(directory + name)).has_value();
    if (out.exists || (is_free && out.path.empty())) out.path = directory + name;
    if (out.exists) return out;
  }
  constexpr const char* kInstalled = "/usr/share/shoal/hold.lua";
  out.exists = is_current_script(read_script(located, kInstalled));
  if (out.exists || out.path.empty()) out.path = kInstalled;
  return out;
}

}  // namespace shoal::app
