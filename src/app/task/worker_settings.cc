#include "app/task/worker_settings.h"

#include <utility>

#include "config/changes.h"

namespace shoal::app {

void WorkerSettings::on_reread(bool renews) {
  latest_ = in_force();
  is_awaited_ = is_awaited_ || renews;
  undone_.clear();
  if (is_undecided()) return;
  // No new worker follows, so the routes belong to the running one at once.
  good_ = latest_;
  for (auto& [generation, settings] : started_with_) give_good_routes(settings);
  if (prepared_) give_good_routes(prepared_);
}

void WorkerSettings::give_good_routes(Snapshot& settings) const {
  auto changed = std::make_shared<config::Loaded>(*settings);
  static_cast<void>(config::take_changes(*good_, *changed, "task."));
  settings = std::move(changed);
}

void WorkerSettings::on_preparation(bool is_renewal) {
  is_awaited_ = false;
  prepared_ = latest_;
  prepares_renewal_ = is_renewal;
}

bool WorkerSettings::drop_preparation() {
  if (!std::exchange(prepared_, nullptr)) return false;
  prepares_renewal_ = false;
  if (!is_undecided()) put_back();
  return true;
}

void WorkerSettings::on_start(std::uint32_t generation, bool is_renewal, std::uint32_t serving) {
  if (!prepared_) on_preparation(is_renewal);
  prepares_renewal_ = false;
  on_trial_ = is_renewal ? generation : 0;
  if (!is_renewal) good_ = prepared_;
  remember(generation, std::exchange(prepared_, nullptr), serving);
}

void WorkerSettings::on_restart_with_good(std::uint32_t generation, std::uint32_t serving) {
  remember(generation, good_, serving);
}

void WorkerSettings::remember(std::uint32_t generation, Snapshot settings, std::uint32_t serving) {
  std::erase_if(started_with_, [serving](const auto& row) { return row.first != serving; });
  started_with_[generation] = std::move(settings);
}

void WorkerSettings::on_passed() {
  if (const auto tried = started_with_.find(std::exchange(on_trial_, 0)); tried != started_with_.end()) {
    good_ = tried->second;
  }
  failure_.clear();
}

std::string WorkerSettings::on_rejected(const std::string& reason) {
  // If the old worker was stopped first, the rejected one still counts as serving.
  if (const auto tried = started_with_.find(std::exchange(on_trial_, 0)); tried != started_with_.end()) {
    give_good_routes(tried->second);
  }
  prepared_ = nullptr;
  prepares_renewal_ = false;
  failure_ = reason;
  return is_awaited_ ? std::string() : put_back();
}

void WorkerSettings::on_cancelled() {
  if (std::exchange(is_awaited_, false) && !is_undecided()) put_back();
}

std::string WorkerSettings::put_back() {
  std::string keys = config::joined_keys(file_.put_back(*good_));
  latest_ = in_force();
  if (!keys.empty()) undone_ = keys;
  if (!keys.empty()) log_.warn("the rejected worker's settings are undone", {{"settings", keys}});
  return keys;
}

const config::Loaded& WorkerSettings::of(std::uint32_t generation) const {
  const auto found = started_with_.find(generation);
  return *(found != started_with_.end() ? found->second : latest_);
}

}  // namespace shoal::app
