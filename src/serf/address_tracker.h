// When a node advertises another address. A host can lose its address and get another at any time, and nobody reaches
// a node that goes on advertising the old one.
//
// At each deadline the shell checks whether the host has the address, runs the lookup that `lookup` asks for, and
// gives both results to `on_check`.
#pragma once

#include <cstdint>
#include <span>

#include "base/endpoint.h"
#include "base/time.h"

namespace shoal::serf {

class AddressTracker {
 public:
  /// Where the address comes from, which decides what may replace it.
  enum class Source : std::uint8_t {
    kSettings,   // The settings name it, or a socket is bound to it alone.
    kInterface,  // An interface or network that the settings name.
    kRoute,      // The route to a seed, or the default route.
    kLocalSeed,  // All seeds are on this host, so the route to them says little.
    kFallback,   // The host had nothing but loopback.
  };
  /// Where to look for candidates.
  enum class Lookup : std::uint8_t {
    kNone,
    kInterface,
    kRoute,          // Towards the other members, or etcd.
    kLocalSidecars,  // The addresses of this host that living sidecars advertise.
  };
  struct Check {
    bool present = true;       // The host has the advertised address.
    bool has_sidecar = false;  // A living sidecar is known.
  };
  struct Changes {
    bool regained = false;
    bool lost = false;  // And nothing can replace it yet.
    bool moved = false;
  };

  /// The source of an address that was chosen by routes. `seeds_hidden`: the seeds listen on loopback only.
  [[nodiscard]] static Source source_of(const IpAddress& addr, std::span<const Endpoint> seeds, bool seeds_hidden);

  AddressTracker() = default;
  AddressTracker(const Endpoint& advertised, Source source, bool is_task)
      : advertised_{advertised.addr.unmapped(), advertised.port}, source_(source), is_task_(is_task) {}

  /// Begins the checks. `present`: as in Check.
  void start(Instant now, bool present);
  /// The members have changed, and a sidecar (for a sidecar: any other node) is among them.
  void on_contact(Instant now);
  [[nodiscard]] Lookup lookup(const Check& check) const;
  /// `candidates`: the result of that lookup. Empty addresses are skipped.
  [[nodiscard]] Changes on_check(Instant now, const Check& check, std::span<const IpAddress> candidates);

  [[nodiscard]] const Endpoint& advertised() const { return advertised_; }
  [[nodiscard]] Source source() const { return source_; }
  [[nodiscard]] bool is_lost() const { return state_ == State::kLost; }
  [[nodiscard]] Instant next_deadline() const { return next_check_; }
  /// How much later than its deadline the next check may come, to share a wake-up.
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
