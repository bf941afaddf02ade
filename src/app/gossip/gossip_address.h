// The address that this node advertises. Asks the kernel for what own_address.h needs to choose the first one, and for
// what serf::AddressTracker needs to replace it.
#pragma once

#include <functional>
#include <span>
#include <string>
#include <vector>

#include "base/log.h"
#include "base/result.h"
#include "config/config.h"
#include "reactor/loop.h"
#include "serf/address_tracker.h"
#include "serf/node.h"

namespace shoal::app {

class GossipAddress {
 public:
  /// How long `find`, and with it the worker, waits for names to be resolved.
  static constexpr Duration kResolveTimeout = 1s;
  /// The same on a host with several addresses, which may choose the wrong one without them, for good.
  static constexpr Duration kResolveTimeoutWithChoice = 5s;

  /// The owner answers `check_due` with a call of `check`.
  GossipAddress(reactor::Loop& loop, const config::Config& config, Log& log, std::function<void()> check_due);

  /// Chooses the first address and calls `ready`. False: that waits for the names of the seeds (without gossip: of
  /// etcd), which the caller has to resolve.
  [[nodiscard]] bool find(const Endpoint& bound, std::function<void()> ready);
  void on_resolved(std::span<const Endpoint> peers);
  /// Every name has failed: there is nothing more to wait for.
  void on_none_resolved() {
    if (ready_) resolve_timer_.at(loop_.now());
  }
  /// Fails if gossip.advertise names an interface or network in which this host has no usable address.
  [[nodiscard]] Result<void> check_interface() const;

  // As in serf::AddressTracker.
  void start();
  void on_contact();
  /// True: another address is advertised from now on.
  [[nodiscard]] bool check(const serf::Node& node, bool has_sidecar);

  [[nodiscard]] const Endpoint& advertised() const { return tracker_.advertised(); }
  /// Why nobody can reach the advertised address; empty while the host has it.
  [[nodiscard]] const std::string& unreachable() const { return unreachable_; }

 private:
  using Tracker = serf::AddressTracker;

  void choose(std::span<const Endpoint> peers);
  /// Of the interface or network in gossip.advertise; empty when there is none.
  [[nodiscard]] IpAddress interface_address() const;
  [[nodiscard]] IpAddress route_address(std::span<const Endpoint> towards, bool seeds_hide) const;
  [[nodiscard]] std::vector<IpAddress> candidates(Tracker::Lookup lookup, const serf::Node& node) const;
  void report_loss();
  void arm() { check_timer_.at(tracker_.next_deadline(), tracker_.slack()); }

  reactor::Loop& loop_;
  const config::Config& config_;
  Log& log_;
  Endpoint bound_;
  std::function<void()> ready_;           // Set until the first address is chosen.
  std::vector<Endpoint> etcd_endpoints_;  // Without gossip the proxies are taken to be where etcd is.
  Tracker tracker_;
  std::string unreachable_;
  reactor::Timer resolve_timer_;
  reactor::Timer check_timer_;
};

}  // namespace shoal::app
