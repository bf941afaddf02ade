#include "app/task/worker_settings.h"

namespace shoal::app {

void WorkerSettings::on_start(std::uint32_t generation, bool is_renewal) {
  is_awaited_ = false;
  on_trial_ = is_renewal ? generation : 0;
  (is_renewal ? tried_ : good_) = file_.of_worker();
}

void WorkerSettings::on_passed() {
  on_trial_ = 0;
  good_ = tried_;
  failure_.clear();
}

std::string WorkerSettings::on_rejected(const std::string& reason) {
  on_trial_ = 0;
  failure_ = reason;
  if (is_awaited_) return {};
  std::string keys = file_.of_worker().keys_unlike(good_);
  file_.put_back(good_);
  if (!keys.empty()) log_.warn("the rejected worker's settings are undone", {{"settings", keys}});
  return keys;
}

std::string WorkerSettings::unapplied(bool renews) const {
  if (!file_.refusal().empty()) return "no setting was applied, because the file cannot be used: " + file_.refusal();
  std::string keys = file_.waiting();
  const std::string of_worker = renews ? "" : file_.of_worker().keys_unlike(on_trial_ != 0 ? tried_ : good_);
  keys.append(keys.empty() || of_worker.empty() ? "" : ", ").append(of_worker);
  return keys.empty() ? keys : "these changed settings were not applied, and need a restart of the task: " + keys;
}

}  // namespace shoal::app
