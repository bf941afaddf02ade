// HaproxyDirectory answers the question which HAProxies may be serving, for every command that needs all of them. It
// joins what gossip shows (announce/haproxy_list.h) with the list in etcd (etcd/haproxy_lookup.h). Every member has
// one, and so has the process that serves a command with --join.
//
// A member exchanges its list with a few others when it joins, and repeatedly while a sidecar (the shoal process beside
// HAProxy) is absent. It asks tasks too if no sidecar can know the past. With tokens, only proxies are believed. They
// seal their lists, and a task hands the last sealed list back, so that the list survives a restart of all proxies.
#pragma once

#include <cstddef>
#include <cstdint>
#include <functional>
#include <memory>
#include <string>
#include <string_view>
#include <vector>

#include "admin/haproxies.h"
#include "announce/haproxy_list.h"
#include "app/control/query_client.h"
#include "app/gossip/gossip_driver.h"
#include "base/backoff.h"
#include "base/rng.h"
#include "reactor/loop.h"

namespace shoal::app {

/// Gives access to the list of HAProxies in etcd.
class HaproxyStore {
 public:
  using Done = std::function<void(admin::Haproxies, bool has_dismissed)>;
  /// Reads the list, after removing the HAProxy of the sidecar `dismissed` unless that name is empty. Calls `done` once
  /// within 3 s, possibly before returning.
  virtual void list_haproxies(std::string dismissed, Done done) = 0;

 protected:
  ~HaproxyStore() = default;
};

class HaproxyDirectory {
 public:
  using Done = std::function<void(const admin::Haproxies&)>;

  /// `gossip` must outlive this object.
  HaproxyDirectory(reactor::Loop& loop, GossipDriver& gossip, bool is_sidecar);

  /// `store` must outlive this object.
  void set_store(HaproxyStore* store) { store_ = store; }
  /// Calls `done` once within 3 s, possibly before returning.
  void list(Done done);
  /// Takes a HAProxy off the list of the whole cluster. `done` learns whether the name was known, and why etcd could
  /// not be changed, if so. It is called once within 6 s, possibly before this function returns.
  void dismiss(const std::string& sidecar, std::function<void(bool was_known, const std::string& error)> done);
  /// Returns true if gossip shows that the HAProxy of this sidecar may be serving.
  [[nodiscard]] bool is_listed(std::string_view sidecar);
  /// Returns the record of silent sidecars that all of this member's surveys share.
  [[nodiscard]] announce::SilentSidecars& silent_sidecars() { return silent_; }

  void on_member(const serf::MemberEvent& event, const serf::Member* member);
  void on_query(std::uint64_t ref, Bytes payload);
  /// Returns false if the response belongs to another query.
  [[nodiscard]] bool on_response(std::uint64_t token, std::string_view from, Bytes payload) {
    return queries_ != nullptr && queries_->on_response(token, from, payload);
  }

 private:
  struct Reach {
    std::size_t sidecars = 0;
    std::size_t tasks = 0;
  };

  /// Brings the list up to date with the member list. Events alone are not enough, because a burst can overflow their
  /// queue.
  void follow_members();
  void follow(std::string_view name, const serf::Member* member, serf::MemberEventKind kind);
  /// Exchanges lists with other members if this member's list may be out of date, and then calls `done`.
  void refresh(std::function<void()> done);
  /// `done` learns whether a sidecar has responded that knows the cluster's past.
  void exchange(Reach reach, std::function<void(bool)> done);
  [[nodiscard]] std::string own_message();
  /// Returns true if the message comes from a sidecar that knows the cluster's past.
  bool take_message(std::string_view message);
  [[nodiscard]] admin::Haproxies joined_with(admin::Haproxies stored);
  [[nodiscard]] bool gossips() const { return gossip_.started() && gossip_.is_on(); }
  void on_timer();

  reactor::Loop& loop_;
  GossipDriver& gossip_;
  const bool is_sidecar_;
  announce::SilentSidecars silent_{is_sidecar_};
  Rng rng_;
  HaproxyStore* store_ = nullptr;
  announce::HaproxyList list_;
  std::unique_ptr<QueryClient> queries_;  // This is created on first use.
  bool has_met_a_member_ = false;
  bool knows_the_past_ = false;  // True once this member has asked others about the time before it joined.
  std::string sealed_;           // A task with a token keeps a proxy's last message here.
  DoublingWait pause_;
  reactor::Timer timer_;
};

}  // namespace shoal::app
