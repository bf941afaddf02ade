// ReloadDriver connects change::TaskReload to a task's timer, routes, token and remembered settings.
#pragma once

#include <functional>
#include <string>

#include "app/gossip/gossip_driver.h"
#include "app/task/change_parts.h"
#include "app/task/port_closer.h"
#include "app/task/route_change.h"
#include "change/task_reload.h"

namespace shoal::app {

class ReloadDriver final : public change::TaskReload::Driver {
 public:
  /// `is_held_out` returns true if an operator keeps the task out of rotation.
  ReloadDriver(const ChangeParts& parts, config::SettingsFile& file, GossipDriver& gossip, GossipControl& control,
               const PortCloser& closer, std::function<bool()> is_held_out);

  [[nodiscard]] change::TaskReload& core() { return core_; }
  [[nodiscard]] bool is_renewing() const override;

 private:
  [[nodiscard]] Instant now() const override { return parts_.task.loop.now(); }
  void wake_at(Instant at) override { timer_.at(at); }
  [[nodiscard]] const config::Loaded& serving_settings() const override;
  [[nodiscard]] bool are_settings_undecided() const override { return parts_.settings.is_undecided(); }
  [[nodiscard]] const status::WorkerTrouble* leak_of(const change::Backends& backends) const override;
  [[nodiscard]] bool encrypts_with(const config::Gossip& wanted) const override {
    return gossip_.encrypts_with(wanted.key);
  }
  bool take_token(const std::string& token) override;
  [[nodiscard]] bool has_shown_token() const override { return gossip_.trust()->guard().has_shown_token(); }
  [[nodiscard]] bool is_own_token(const std::string& token) const override;
  [[nodiscard]] std::string objection_of(const std::string& token, const change::Backends& backends) const override;
  [[nodiscard]] std::string narrow_token(const config::Config& wanted) const override;
  void on_new_allow() override { parts_.renewal.on_new_allow(); }
  void on_applied(bool has_changed, bool renews) override;
  void on_refused() override { parts_.releases.on_refused(); }

  const ChangeParts& parts_;
  GossipDriver& gossip_;
  const PortCloser& closer_;
  RouteChange routes_;
  reactor::Timer timer_;
  change::TaskReload core_;
};

}  // namespace shoal::app
