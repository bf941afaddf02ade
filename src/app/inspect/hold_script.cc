#include "app/inspect/hold_script.h"

#include "reactor/fs/directory.h"
#include "reactor/fs/file.h"

namespace shoal::app {

HoldScript HoldScript::find(const LocatedConfig& located, const haproxy::Configuration& config) {
  constexpr std::size_t kScriptBytesMax = 1U << 16U;
  const auto contains = [&](const std::string& name, std::string_view text) {
    const Result<std::string> script = reactor::read_file(located.paths.path_of(name), kScriptBytesMax);
    return script.ok() && script.value().find(text) != std::string::npos;
  };
  const auto is_current = [&](const std::string& name) { return contains(name, "shoal_last_try"); };
  std::string outdated;
  const haproxy::ConfigLine* const line = haproxy::hold_script_line(config);
  if (line != nullptr) {
    const std::string loaded(line->word(1));
    if (is_current(loaded) || !contains(loaded, "shoal_hold")) return {loaded, true};
    if (!contains(loaded, "proc.shoal_hold_until")) outdated = loaded;
  }
  const std::string& first = located.loaded.files.front().name;
  std::string directory = first.substr(0, first.rfind('/') + 1);
  if (!first.starts_with('/')) directory = reactor::real_path(located.paths.path_of(directory + ".")) + "/";
  for (const std::string& name :
       {directory + "hold.lua", directory + "shoal-hold.lua", std::string("/usr/share/shoal/hold.lua")}) {
    if (is_current(name)) return {name, true, outdated, line != nullptr};
  }
  const bool is_taken = reactor::owner_of(located.paths.path_of(directory + "hold.lua")).has_value();
  return {directory + (is_taken ? "shoal-hold.lua" : "hold.lua"), false, outdated, line != nullptr};
}

}  // namespace shoal::app
