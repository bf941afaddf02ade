// AddressTracker decides when a gossip node must change the address that it advertises. A host's address can change at
// any time, and a node that keeps advertising the old address is unreachable. A node is either a sidecar, which runs
// beside HAProxy, or a task, which runs the user's server.
//
// The class does no I/O. At each deadline, the caller checks whether the host still has the address, performs the
// search that lookup() returns, and passes both results to on_check().
#pragma once

#include <cstdint>
#include <span>

#include "base/endpoint.h"
#include "base/time.h"

namespace shoal::serf {

class AddressTracker {
 public:
  /// Source records how the address was chosen, which determines what may replace it. A seed is an address through
  /// which the node joins the cluster.
  enum class Source : std::uint8_t {
    kSettings,   // The address is configured, or a socket is bound to that specific address.
    kInterface,  // The address belongs to a configured interface or network.
    kRoute,      // The address is the source address of the IP route to a seed, or of the default route.
    kLocalSeed,  // All seeds are on this host, so the IP route to them does not show what other hosts can reach.
    kFallback,   // The host had only a loopback address.
  };
  /// Lookup tells the caller where to search for replacement addresses.
  enum class Lookup : std::uint8_t {
    kNone,
    kInterface,
    kRoute,          // Use the source address of the IP route to the other members or to etcd.
    kLocalSidecars,  // Use the addresses of this host that live sidecars advertise.
  };
  struct Check {
    bool present = true;       // True if the host has the advertised address.
    bool has_sidecar = false;  // True if this node knows of a live sidecar.
  };
  struct Changes {
    bool regained = false;
    bool lost = false;  // True if the address is gone, and there is no replacement yet.
    bool moved = false;
  };

  /// Classifies an address that was chosen from the kernel's routing table. `seeds_hidden` means that the seeds listen
  /// only on loopback, in which case a loopback `addr` is intended and is not a kFallback.
  [[nodiscard]] static Source source_of(const IpAddress& addr, std::span<const Endpoint> seeds, bool seeds_hidden);

  AddressTracker() = default;
  AddressTracker(const Endpoint& advertised, Source source, bool is_task)
      : advertised_{advertised.addr.unmapped(), advertised.port}, source_(source), is_task_(is_task) {}

  /// Starts the periodic checks. `present` is true if the host has the advertised address.
  void start(Instant now, bool present);
  /// Call this when the member list changes, provided that the list includes a sidecar (if this node is a task) or any
  /// other node (if this node is a sidecar). For a kLocalSeed address, this brings the next check forward, because a
  /// sidecar on this host may advertise a better address.
  void on_contact(Instant now);
  [[nodiscard]] Lookup lookup(const Check& check) const;
  /// `candidates` holds the addresses found by the search that lookup() requested. Empty addresses are skipped.
  [[nodiscard]] Changes on_check(Instant now, const Check& check, std::span<const IpAddress> candidates);

  [[nodiscard]] const Endpoint& advertised() const { return advertised_; }
  [[nodiscard]] Source source() const { return source_; }
  [[nodiscard]] bool is_lost() const { return state_ == State::kLost; }
  [[nodiscard]] Instant next_deadline() const { return next_check_; }
  /// Returns how long the next check may be delayed, so that it can share a wake-up with other timers.
  [[nodiscard]] Duration slack() const { return slack_; }

 private:
  enum class State : std::uint8_t { kPresent, kMissedOnce, kLost };

  [[nodiscard]] IpAddress choose(Lookup lookup, std::span<const IpAddress> candidates) const;
  void schedule(Instant at, Duration slack);

  Endpoint advertised_;
  Source source_ = Source::kRoute;
  bool is_task_ = false;
  State state_ = State::kPresent;
  Instant next_check_ = kNever;
  Duration slack_{};
};

}  // namespace shoal::serf
