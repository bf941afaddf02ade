#include "config/settings_file.h"

#include <algorithm>
#include <string>
#include <vector>

#include "config/changes.h"

namespace shoal::config {

std::string joined_keys(const std::vector<std::string>& keys) {
  std::string out;
  for (const std::string& key : keys) out += (out.empty() ? "" : ", ") + key;
  return out;
}

std::string restart_refusal(const std::vector<std::string>& keys) {
  return "these changed settings need a restart: " + joined_keys(keys);
}

std::string restart_fix(std::string_view role) {
  return "restart the " + std::string(role) + ", or undo these changes and reload again";
}

void SettingsFile::use_variables(Variables first, LoadWith load) {
  in_force_.config.worker.inherited = std::move(first);
  load_with_ = std::move(load);
}

Loaded SettingsFile::load_with(const Variables& variables) const {
  Loaded loaded = load_with_(variables);
  loaded.config.worker.inherited = variables;
  return loaded;
}

std::vector<std::string> SettingsFile::put_back(const Loaded& earlier) {
  std::vector<std::string> keys = take_changes(earlier, in_force_, "worker.").taken;
  for (std::string& key : take_changes(earlier, in_force_, "task.").taken) keys.push_back(std::move(key));
  return keys;
}

bool SettingsFile::reread(Log& log) { return has_file() && take(load_(), log); }

bool SettingsFile::take(const Loaded& anew, Log& log) {
  for (const Problem& error : anew.errors) {
    log.error("SIGHUP: the settings stay as they are", {{"reason", error.text}});
  }
  refusal_ = anew.errors.empty() ? "" : anew.errors.front().text;
  if (!anew.errors.empty()) return false;
  // Use the more verbose of the old and new log levels, so that a reload that changes the level cannot suppress the
  // warnings below.
  log.set_level(std::min(in_force_.config.log.level, anew.config.log.level));
  const Changes changes = take_changes(anew, in_force_);
  for (const RemovedRule& rule : changes.removed_rules) {
    log.warn("SIGHUP: an access rule was removed", {{"setting", rule.key}, {"now", rule.now}, {"before", rule.before}});
  }
  log.set_level(in_force_.config.log.level);
  for_restart_ = changes.for_restart;
  if (!changes.waiting.empty())
    log.warn("SIGHUP: changed settings need a restart", {{"settings", joined_keys(changes.waiting)}});
  if (!changes.taken.empty()) {
    log.info("SIGHUP: changed settings are in force", {{"settings", joined_keys(changes.taken)}});
  } else if (changes.waiting.empty()) {
    log.info("SIGHUP: the settings file has nothing new");
  }
  return !changes.taken.empty();
}

}  // namespace shoal::config
