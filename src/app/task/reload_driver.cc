#include "app/task/reload_driver.h"

#include <utility>

#include "app/common/host_proxy.h"
#include "app/common/trust_settings.h"
#include "base/variables.h"

namespace shoal::app {

ReloadDriver::ReloadDriver(const ChangeParts& parts, config::SettingsFile& file, GossipDriver& gossip,
                           GossipControl& control, const PortCloser& closer, std::function<bool()> is_held_out)
    : parts_(parts),
      gossip_(gossip),
      closer_(closer),
      routes_(
          parts.task, control,
          [this, is_out = std::move(is_held_out)] { return parts_.task.supervisor.is_serving() && !is_out(); },
          [this] { core_.advance(); }),
      timer_(parts.task.loop, [this] { core_.advance(); }),
      core_(file, parts.task.supervisor, parts.task.log, routes_, *this) {}

bool ReloadDriver::is_renewing() const {
  return parts_.task.supervisor.is_renewing() || parts_.renewal.renewer().is_renewing() || parts_.before.is_busy();
}

const config::Loaded& ReloadDriver::serving_settings() const {
  return parts_.settings.of(parts_.task.supervisor.generation());
}

const status::WorkerTrouble* ReloadDriver::leak_of(const change::Backends& backends) const {
  const PortCloser::Leak* const leak = closer_.objection(backends);
  return leak == nullptr ? nullptr : &leak->trouble;
}

bool ReloadDriver::take_token(const std::string& token) {
  return gossip_.started() && gossip_.trust() != nullptr && gossip_.trust()->take_token(token);
}

bool ReloadDriver::is_own_token(const std::string& token) const {
  return gossip_.trust() != nullptr && gossip_.trust()->is_own_token(token);
}

std::string ReloadDriver::objection_of(const std::string& token, const change::Backends& backends) const {
  return objection_of_token(token, backends);
}

std::string ReloadDriver::narrow_token(const config::Config& wanted) const {
  return gossip_.trust() == nullptr ? "" : std::string(variable_in(wanted.worker.inherited, kNextTokenVariable));
}

void ReloadDriver::on_applied(bool has_changed, bool renews) {
  if (has_changed) gossip_.settings_changed();
  parts_.settings.on_reread(renews);
  if (!parts_.task.config.gossip.keyring_file.empty()) gossip_.reload_keys();
}

}  // namespace shoal::app
