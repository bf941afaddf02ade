// A task's key in etcd, for one of its backends: there while the worker accepts and is to get requests, and gone before
// the worker is stopped.
//
//   what the task says       value = "address"    value = "json"
//   ready                    IP:PORT              with pool and weight
//   aside (unhealthy, or     gone                 gone: a sidecar weighs it against haproxy.removal_floor
//     about to be renewed)
//   an operator's wish       gone                 state "draining": a sidecar obeys, whatever the floor says
//   withdrawn: its worker    gone                 "draining", unless it was aside already
//     has crashed
//   departing for good       gone                 "draining" for kMarkedFor, then gone
//
// Nobody who reads etcd says when he has acted: a controller sees the change, writes its file, checks it and reloads in
// 0.1 to 0.6 s, and a request may come until then, and once more on each connection that its old HAProxy still has. So
// the drain is over when the key has been gone for kControllersAct and then no connection to the worker has a request
// in flight (task/in_flight.h). An etcd that does not confirm the removal is waited for kRemovalMost: its readers go on
// with what they know, and those who can still send show that they do.
#pragma once

#include <memory>
#include <optional>
#include <string>
#include <string_view>

#include "admin/status.h"
#include "app/etcd/etcd_link.h"
#include "app/worker/worker_requests.h"
#include "base/log.h"
#include "base/result.h"
#include "base/rng.h"
#include "config/config.h"
#include "etcd/backend_value.h"
#include "etcd/registration.h"
#include "reactor/loop.h"

namespace shoal::app {

class EtcdRegistrar {
 public:
  static constexpr Duration kControllersAct = 1s;
  static constexpr Duration kMarkedFor = 500ms;
  static constexpr Duration kRemovalMost = 5s;

  /// `link` is opened, and outlives this.
  EtcdRegistrar(reactor::Loop& loop, const config::Config& config, Log& log, EtcdLink& link, std::string key, Rng rng);

  /// The worker serves there. Said again it changes what has changed.
  void say_ready(const etcd::BackendValue& what);
  /// This host has got another address.
  void move_to(const IpAddress& addr);
  /// It serves on, and is to get no requests for now.
  void step_aside();
  enum class Depart : std::uint8_t { kForAWhile, kForGood, kAtOnce };  // kAtOnce: for good, and nobody waits.
  /// Its last requests are waited for, at `port` of this host.
  void depart(std::uint16_t port, Depart how);
  /// An operator wants the task out of rotation, or no longer.
  void set_wish(bool is_out);

  /// Whoever reads etcd has had time to send requests elsewhere.
  [[nodiscard]] bool is_aside() const;
  /// After `depart`: and no request is left.
  [[nodiscard]] bool is_drained() const { return is_drained_; }
  /// This program ends: there is no time for a mark any more.
  void leave();
  /// The key is gone, or no longer waited for.
  [[nodiscard]] bool is_over() const;

  [[nodiscard]] admin::Registered registered() const;
  /// Why it is not as it should be, for people; empty when all is well.
  [[nodiscard]] std::string_view trouble() const;
  [[nodiscard]] admin::EtcdKey status() const;

 private:
  enum class Said : std::uint8_t { kNothing, kReady, kAside, kDeparting };

  void apply();
  void settle();
  void look();
  void tell(admin::Registered now_is);

  reactor::Loop& loop_;
  const config::Config& config_;
  Log& log_;
  EtcdLink& link_;
  etcd::Registration registration_;
  reactor::Timer registration_timer_;
  reactor::Timer look_timer_;

  Said said_ = Said::kNothing;
  etcd::BackendValue what_;
  bool is_out_by_wish_ = false;
  Instant marked_until_{};     // As draining, after `depart`.
  std::string value_;          // As it is to stand there; empty: it is to be gone.
  Instant asked_at_ = kNever;  // To be out.
  Instant out_at_{};           // The store has had it so since; kNever = it has not. From the beginning it has.
  bool was_there_ = false;
  std::uint16_t port_ = 0;
  WorkerRequests requests_;
  bool is_drained_ = false;
  admin::Registered told_ = admin::Registered::kUnwanted;
  std::string trouble_told_;
};

}  // namespace shoal::app
