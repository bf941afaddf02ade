#include "config/settings_file.h"

#include <algorithm>
#include <iterator>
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

bool shapes_worker(const Given& value) {
  return can_change(*value.setting) && main_row(*value.setting).key.starts_with("worker.");
}

}  // namespace

std::string SettingsFile::OfWorker::keys_unlike(const OfWorker& other) const {
  std::vector<std::string> keys;
  if (dir != other.dir) keys.emplace_back("worker.dir");
  if (env != other.env) keys.emplace_back("worker.env");
  return joined_keys(keys);
}

SettingsFile::OfWorker SettingsFile::of_worker() const {
  OfWorker out{config().worker.dir, config().worker.env, {}};
  std::copy_if(in_force_.values.begin(), in_force_.values.end(), std::back_inserter(out.values), shapes_worker);
  return out;
}

void SettingsFile::put_back(const OfWorker& earlier) {
  in_force_.config.worker.dir = earlier.dir;
  in_force_.config.worker.env = earlier.env;
  std::erase_if(in_force_.values, shapes_worker);
  in_force_.values.insert(in_force_.values.end(), earlier.values.begin(), earlier.values.end());
}

bool SettingsFile::reread(Log& log) {
  if (!has_file()) return false;
  const Loaded anew = load_();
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
  waiting_ = joined_keys(changes.waiting);
  if (!waiting_.empty()) log.warn("SIGHUP: changed settings need a restart", {{"settings", waiting_}});
  if (!changes.taken.empty()) {
    log.info("SIGHUP: changed settings are in force", {{"settings", joined_keys(changes.taken)}});
  } else if (changes.waiting.empty()) {
    log.info("SIGHUP: the settings file has nothing new");
  }
  return !changes.taken.empty();
}

}  // namespace shoal::config
