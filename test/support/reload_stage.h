// ReloadStage runs the real change::TaskReload for a task without a token. Its settings come from a text that the test
// may change, and its proxies answer when the test says so.
#pragma once

#include <span>
#include <string>
#include <string_view>
#include <utility>

#include "change/task_reload.h"
#include "config/load.h"

namespace shoal::test {

class ReloadStage final : change::Routes, change::TaskReload::Driver {
 public:
  explicit ReloadStage(const task::Supervisor& supervisor, std::string first_text = {})
      : text(std::move(first_text)), core(file_, supervisor, log, *this, *this) {
    file_.use_variables({}, [this](std::span<const std::string>) { return load(); });
  }

  [[nodiscard]] const config::Config& config() const { return file_.config(); }
  /// Gives the proxies' answer to the routes that are proposed or announced. `fault` is empty if they agree.
  void answer(const std::string& fault = {}) {
    is_busy_ = false;
    outcome_ = {fault};
    core.advance();
  }
  [[nodiscard]] bool is_busy() const override { return is_busy_; }
  [[nodiscard]] const change::Backends& announced() const override { return announced_; }

  std::string text;  // This is the file of settings.
  bool has_renewal = false;
  Log log{LogLevel::kError, LogFormat::kText, [](void*, std::string_view) {}, nullptr, [] { return std::int64_t{0}; }};

 private:
  [[nodiscard]] config::Loaded load() const {
    config::Sources sources;
    sources.file_name = "shoal.toml";
    sources.file_text = "worker.command = ['server']\n" + text;
    sources.role = config::Role::kTask;
    sources.hostname = "host";
    sources.random_hex = "00000";
    return config::load(sources);
  }

  void propose(const change::Backends&) override { is_busy_ = true; }
  void follow(const change::Backends& wanted, bool) override {
    is_busy_ = is_busy_ || wanted != announced_;
    announced_ = wanted;
  }
  [[nodiscard]] bool is_on_trial() const override { return false; }
  [[nodiscard]] const Outcome& outcome() const override { return outcome_; }

  [[nodiscard]] Instant now() const override { return {}; }
  void wake_at(Instant) override {}
  [[nodiscard]] bool is_renewing() const override { return has_renewal; }
  [[nodiscard]] const config::Loaded& serving_settings() const override { return serving_; }
  [[nodiscard]] bool are_settings_undecided() const override { return has_renewal; }
  [[nodiscard]] const status::WorkerTrouble* leak_of(const change::Backends&) const override { return nullptr; }
  [[nodiscard]] bool encrypts_with(const config::Gossip&) const override { return false; }
  bool take_token(const std::string&) override { return false; }
  [[nodiscard]] bool has_shown_token() const override { return true; }
  [[nodiscard]] bool is_own_token(const std::string&) const override { return false; }
  [[nodiscard]] std::string objection_of(const std::string&, const change::Backends&) const override { return {}; }
  [[nodiscard]] std::string narrow_token(const config::Config&) const override { return {}; }
  void on_new_allow() override {}
  void on_applied(bool, bool) override {}
  void on_refused() override {}

  config::SettingsFile file_{load(), [this] { return load(); }};
  const config::Loaded serving_ = file_.in_force();
  change::Backends announced_ = backends_of(config().task);
  bool is_busy_ = false;
  Outcome outcome_;

 public:
  change::TaskReload core;
};

}  // namespace shoal::test
