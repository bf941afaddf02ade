// GossipAddress determines the address that this node advertises. It queries the kernel for routes and interfaces. From
// these, gossip/own_address.h chooses the initial address, and serf::AddressTracker decides when to change it.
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
  /// The initial address depends on the routes to the peers (gossip.join or etcd), so the choice waits this long for
  /// their names to resolve. The timeout is short because the wait delays the start of the user's server.
  static constexpr Duration kResolveTimeout = 1s;
  /// A host with several addresses waits longer for DNS, because without its peers' addresses it might permanently
  /// choose the wrong local address.
  static constexpr Duration kResolveTimeoutWithChoice = 5s;

  /// When the `check_due` callback runs, the owner must call `check`.
  GossipAddress(reactor::Loop& loop, const config::Config& config, Log& log, std::function<void()> check_due);

  /// Chooses the initial address and calls `ready`. Returns false if the choice has to wait for DNS. The caller must
  /// then resolve the hosts in gossip.join (or etcd's hosts if gossip is off) and call on_resolved.
  [[nodiscard]] bool find(const Endpoint& bound, std::function<void()> ready);
  void on_resolved(std::span<const Endpoint> peers);
  /// Stops waiting for DNS. Call this when all lookups have failed.
  void on_none_resolved() {
    if (ready_) resolve_timer_.at(loop_.now());
  }
  /// Fails if gossip.advertise names an interface or network in which this host has no usable address.
  [[nodiscard]] Result<void> check_interface() const;

  // `start` begins the periodic address checks. Call `on_contact` when the member list changes, provided that this node
  // knows a sidecar, or is a sidecar and knows any other member.
  void start();
  void on_contact();
  /// Checks whether the advertised address is still suitable. Returns true if it has been replaced.
  [[nodiscard]] bool check(const serf::Node& node, bool has_sidecar);

  [[nodiscard]] const Endpoint& advertised() const { return tracker_.advertised(); }
  /// Returns the address that tells this host from others. If gossip is on loopback only by default, that is the host's
  /// private address, provided that it has one. Otherwise it is the advertised address.
  [[nodiscard]] IpAddress host_address() const;
  /// Returns an error message if the host has lost the advertised address, and an empty string otherwise.
  [[nodiscard]] const std::string& unreachable() const { return unreachable_; }

 private:
  using Tracker = serf::AddressTracker;

  void choose(std::span<const Endpoint> peers);
  [[nodiscard]] bool hide(std::span<const Endpoint> peers) const;
  /// Returns this host's address on the interface or network named in gossip.advertise, or an empty address.
  [[nodiscard]] IpAddress interface_address() const;
  [[nodiscard]] IpAddress route_address(std::span<const Endpoint> towards, bool seeds_hide) const;
  [[nodiscard]] std::vector<IpAddress> candidates(Tracker::Lookup lookup, const serf::Node& node) const;
  void report_loss();
  void arm() { check_timer_.at(tracker_.next_deadline(), tracker_.slack()); }

  reactor::Loop& loop_;
  const config::Config& config_;
  Log& log_;
  Endpoint bound_;
  std::function<void()> ready_;  // This is cleared once the initial address is chosen.
  // If gossip is off, we advertise the source address of the route to these endpoints, assuming that the proxies can
  // reach that address too.
  std::vector<Endpoint> etcd_endpoints_;
  Tracker tracker_;
  std::string unreachable_;
  reactor::Timer resolve_timer_;
  reactor::Timer check_timer_;
};

}  // namespace shoal::app
