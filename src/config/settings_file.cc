#include "config/settings_file.h"

#include <algorithm>
#include <string>
#include <vector>

#include "config/changes.h"

namespace shoal::config {
namespace {

std::string joined_keys(const std::vector<std::string>& keys) {
  std::string out;
  for (const std::string& key : keys) out += (out.empty() ? "" : ", ") + key;
  return out;
}

}  // namespace

bool SettingsFile::reread(Log& log) {
  if (!has_file()) return false;
  const Loaded anew = load_();
  for (const Problem& error : anew.errors) {
    log.error("SIGHUP: the settings stay as they are", {{"reason", error.text}});
  }
  if (!anew.errors.empty()) return false;
  // Use the more verbose of the old and new log levels, so that a reload that changes the level cannot suppress the
  // warnings below.
  log.set_level(std::min(in_force_.config.log.level, anew.config.log.level));
  const Changes changes = take_changes(anew, in_force_);
  for (const RemovedRule& rule : changes.removed_rules) {
    log.warn("SIGHUP: an access rule was removed", {{"setting", rule.key}, {"now", rule.now}, {"before", rule.before}});
  }
  log.set_level(in_force_.config.log.level);
  if (!changes.waiting.empty()) {
    log.warn("SIGHUP: changed settings need a restart", {{"settings", joined_keys(changes.waiting)}});
  }
  if (!changes.taken.empty()) {
    log.info("SIGHUP: changed settings are in force", {{"settings", joined_keys(changes.taken)}});
  } else if (changes.waiting.empty()) {
    log.info("SIGHUP: the settings file has nothing new");
  }
  return !changes.taken.empty();
}

}  // namespace shoal::config
