// Runs one etcd::ServiceKey on the loop and logs what becomes of it.
#pragma once

#include <string>
#include <string_view>

#include "admin/status.h"
#include "announce/move_progress.h"
#include "app/etcd/etcd_link.h"
#include "base/log.h"
#include "base/rng.h"
#include "etcd/notices.h"
#include "etcd/renewal_flags.h"
#include "etcd/service_key.h"
#include "reactor/loop.h"

namespace shoal::app {

class EtcdRegistrar {
 public:
  static constexpr Duration kControllersAct = etcd::ServiceKey::kControllersAct;
  using Depart = etcd::ServiceKey::Depart;

  /// `link` is opened, and outlives this.
  EtcdRegistrar(reactor::Loop& loop, Log& log, EtcdLink& link, const etcd::ServiceKey::Options& options, Rng rng);

  /// Call `settle` after an input, and at the end of each turn.
  [[nodiscard]] etcd::ServiceKey& key() { return key_; }
  [[nodiscard]] etcd::KeyNotices& notices() { return notices_; }
  void hold_requests(bool holds) { holds_requests_ = holds; }
  void require_confirmation(bool is_required) { needs_confirmation_ = is_required; }
  void settle();

  [[nodiscard]] announce::MoveProgress move_progress() const;
  [[nodiscard]] bool is_needed() const { return renewal_.is_needed(); }
  [[nodiscard]] admin::Registered registered() const;
  /// Why it is not as it should be, for people; empty when all is well.
  [[nodiscard]] std::string_view trouble() const;
  [[nodiscard]] admin::EtcdKey status() const;

 private:
  void tell(admin::Registered now_is);

  reactor::Loop& loop_;
  Log& log_;
  EtcdLink& link_;
  etcd::ServiceKey key_;
  etcd::KeyNotices notices_;
  etcd::KeyRenewal renewal_;
  reactor::Timer timer_;
  bool holds_requests_ = false;
  bool needs_confirmation_ = false;
  bool was_there_ = false;
  admin::Registered told_ = admin::Registered::kUnwanted;
  std::string trouble_told_;
};

}  // namespace shoal::app
