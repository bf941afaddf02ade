// EtcdRegistrar maintains one etcd key through which `shoal task` advertises the user's server. It runs an
// etcd::ServiceKey on the event loop, and logs changes in the key's state.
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

  /// `link` must be open, and must outlive this object.
  EtcdRegistrar(reactor::Loop& loop, Log& log, EtcdLink& link, const etcd::ServiceKey::Options& options, Rng rng);

  /// Call settle() after changing the returned key, and at the end of each event loop iteration.
  [[nodiscard]] etcd::ServiceKey& key() { return key_; }
  [[nodiscard]] etcd::KeyNotices& notices() { return notices_; }
  void hold_requests(bool holds) { holds_requests_ = holds; }
  void require_confirmation(bool is_required) { needs_confirmation_ = is_required; }
  void settle();

  [[nodiscard]] announce::MoveProgress move_progress() const;
  [[nodiscard]] bool is_needed() const { return renewal_.is_needed(); }
  [[nodiscard]] admin::Registered registered() const;
  /// Returns a human-readable error about the key or the etcd connection, or an empty string if there is none.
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
