// EtcdKeys registers a `shoal task` process in etcd, where the sidecar beside each HAProxy finds it. There is one key
// per backend under etcd.prefix. If the task's name is NODE, the first key is named NODE, and the others NODE.BACKEND.
// If etcd.endpoints is not set, the methods do nothing and report that there is nothing to wait for.
#pragma once

#include <cstdint>
#include <functional>
#include <memory>
#include <span>
#include <string_view>
#include <vector>

#include "app/etcd/etcd_link.h"
#include "app/etcd/etcd_rule_store.h"
#include "app/task/etcd_registrar.h"
#include "config/task_backends.h"
#include "etcd/roll_call.h"

namespace shoal::app {

class EtcdKeys {
 public:
  EtcdKeys(reactor::Loop& loop, const config::Config& config, Log& log, Rng rng);

  [[nodiscard]] bool is_on() const { return link_ != nullptr; }
  [[nodiscard]] bool is_json() const { return config_.etcd.value == config::EtcdValue::kJson; }
  /// Sets up the etcd client, and lets `share_service`, which handles traffic-splitting rules, use it to reach the
  /// sidecars. `share_service` must stay valid while this object is in use. An error message names the setting and the
  /// file at fault, and how to fix the problem.
  [[nodiscard]] Result<void> open(ShareService& share_service);
  void start(std::span<const config::Tag> tags);
  void close();

  // In these methods, `service` is an index into config::Task::services. See etcd::ServiceKey for the other arguments.
  void say_ready(std::size_t service, const Endpoint& place, std::uint16_t weight, WarmUp warm_up);
  void step_aside(std::size_t service);
  void step_aside() { step_aside(kAllServices); }
  /// Updates the keys after the task's advertised address has changed. A key that holds its service's listen address
  /// instead is not affected.
  void move_to(const IpAddress& addr);
  /// Sets the operator's tags. They are written to etcd only if the values are in JSON format.
  void set_tags(std::span<const config::Tag> tags);
  /// See Announcements::set_routes.
  void set_routes(std::size_t backend, const route::Declaration& routes, bool is_on_trial);
  void depart(EtcdRegistrar::Depart how);
  /// If `holds` is true and the task leaves rotation temporarily, the sidecars are asked to queue requests for longer
  /// than usual until the task returns.
  void hold_requests(bool holds);
  void set_wish(bool is_out);
  void leave();
  /// Asks the sidecars to restore any of the task's servers that they took out of rotation for failed or slow
  /// responses.
  void readmit();
  /// Calls `take` for each key, with the index of its service and what the sidecars have said since the last call.
  void take_news(const std::function<void(std::size_t service, const etcd::KeyNotices::News&)>& take);

  /// Asks the sidecars whether they support a task changing its port, if `roll_call` decides that such a query is due.
  /// `roll_call` receives the responses, and must stay valid until the event loop has stopped.
  void call_roll(etcd::RollCall& roll_call);
  /// Returns the means to ask the sidecars through etcd, or null without etcd.
  [[nodiscard]] EtcdRuleStore* sidecars() const { return rules_.get(); }
  /// Sets whether a port change counts as complete only after a sidecar has confirmed it.
  void require_confirmation(bool is_required);
  /// Returns the proxies' progress in switching to the new port, after say_ready() has changed a port.
  [[nodiscard]] announce::MoveProgress move_progress() const;
  /// Returns true if, during the current drain, a sidecar has reported that this task is a backend's only server.
  [[nodiscard]] bool is_needed() const;

  // is_aside() returns true once the proxies have had time to take every key's server out of rotation. is_over()
  // returns true if the task may exit, because its keys are deleted or the wait for that has timed out.
  [[nodiscard]] bool is_aside() const;
  [[nodiscard]] bool is_over() const;
  /// registered() returns the worst state of any key. From worst to best, the states are kNo, kOutOfReach (etcd does
  /// not respond), kUnwanted (withdrawn on purpose) and kYes. trouble() returns the first error of any key.
  [[nodiscard]] admin::Registered registered() const;
  [[nodiscard]] std::string_view trouble() const;
  /// Returns true if etcd has each key, even if it has not stored the latest value.
  [[nodiscard]] bool has_all_keys() const;

  /// Returns the status of each key in the order of backends_of(), or an empty vector if etcd is not used.
  [[nodiscard]] std::vector<admin::EtcdKey> status() const;

 private:
  static constexpr std::size_t kAllServices = SIZE_MAX;

  /// Calls `f(key, now)` for each key of the service.
  template <typename F>
  void drive(std::size_t service, F&& f);

  reactor::Loop& loop_;
  const config::Config& config_;
  Log& log_;
  Rng rng_;
  const std::vector<config::TaskBackend> backends_;
  std::unique_ptr<EtcdLink> link_;                    // This is null if etcd is not configured.
  std::vector<std::unique_ptr<EtcdRegistrar>> keys_;  // open() creates one registrar for each backend.
  std::unique_ptr<EtcdRuleStore> rules_;              // This is null before open().
};

}  // namespace shoal::app
