// A task's keys in etcd: PREFIX and its node's name for its first backend, with a dot and the backend's name behind it
// for each further one. Without etcd.endpoints all of this does nothing, and keeps nobody waiting.
#pragma once

#include <cstdint>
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
  /// `desk` gets its way to the sidecars through etcd, and outlives this object's use.
  /// The error names the setting, the file and the fix.
  [[nodiscard]] Result<void> open(ShareDesk& desk);
  void start(std::span<const config::Tag> tags);
  void close();

  // `service`: its place in config::Task::services. The rest as etcd::ServiceKey has it.
  void say_ready(std::size_t service, const Endpoint& place, std::uint16_t weight, WarmUp warm_up);
  void step_aside(std::size_t service);
  void step_aside() { step_aside(kAllServices); }
  /// The task advertises this address now. A service that is bound to one address keeps that.
  void move_to(const IpAddress& addr);
  /// The operator's. Only JSON values have room for them.
  void set_tags(std::span<const config::Tag> tags);
  void depart(EtcdRegistrar::Depart how);
  /// Sets whether a departure for a while asks the sidecars to let requests wait longer for this task.
  void hold_requests(bool holds);
  void set_wish(bool is_out);
  void leave();
  /// Asks the sidecars to end the ejections of the task's servers.
  void readmit();
  /// Returns a bit for each service whose failure a sidecar has called shared since the last call.
  [[nodiscard]] std::uint32_t take_shared_failures();

  /// Asks the sidecars whether they follow moves, if `roll_call` is due. It outlives the loop's last turn.
  void call_roll(etcd::RollCall& roll_call);
  /// Sets whether a move to a new port is only done when a sidecar has confirmed it.
  void require_confirmation(bool is_required);
  /// Returns how far the readers of etcd have followed the last change of a port by `say_ready`.
  [[nodiscard]] announce::MoveProgress move_progress() const;
  /// Returns true if a sidecar has said during the present departure that one of the backends has no other server.
  [[nodiscard]] bool is_needed() const;

  // Of all keys.
  [[nodiscard]] bool is_aside() const;
  [[nodiscard]] bool is_over() const;
  /// The worst of them, and the first trouble.
  [[nodiscard]] admin::Registered registered() const;
  [[nodiscard]] std::string_view trouble() const;

  /// In the order of backends_of; empty where etcd is not used.
  [[nodiscard]] std::vector<admin::EtcdKey> status() const;

 private:
  static constexpr std::size_t kAllServices = SIZE_MAX;

  /// `f(key, now)` for each key of the service.
  template <typename F>
  void drive(std::size_t service, F&& f);

  reactor::Loop& loop_;
  const config::Config& config_;
  Log& log_;
  Rng rng_;
  const std::vector<config::TaskBackend> backends_;
  std::unique_ptr<EtcdLink> link_;                    // None: etcd is not set.
  std::vector<std::unique_ptr<EtcdRegistrar>> keys_;  // From `open` on; one for each backend.
  std::unique_ptr<EtcdRuleStore> rules_;              // From `open` on.
};

}  // namespace shoal::app
