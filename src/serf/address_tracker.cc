#include "serf/address_tracker.h"

#include <algorithm>

namespace shoal::serf {
namespace {

// A longer interval would leave a node unreachable for longer after its address changes. A shorter interval would wake
// an idle process more often.
constexpr Duration kAddressCheckInterval = 1s;
/// A missing address is checked again after this delay, because an address briefly disappears while it moves between
/// interfaces.
constexpr Duration kAddressGrace = 300ms;

}  // namespace

AddressTracker::Source AddressTracker::source_of(const IpAddress& addr, std::span<const Endpoint> seeds,
                                                 bool seeds_hidden) {
  if (addr.empty() || (addr.is_loopback() && !seeds_hidden)) return Source::kFallback;
  const auto is_local = [](const Endpoint& seed) { return seed.addr.is_loopback(); };
  return !seeds.empty() && std::all_of(seeds.begin(), seeds.end(), is_local) ? Source::kLocalSeed : Source::kRoute;
}

void AddressTracker::start(Instant now, bool present) {
  // If the host lacks the configured address at startup, assume that it is a NAT's public address, and never check it.
  if (present || source_ != Source::kSettings) schedule(now + kAddressCheckInterval, kAddressCheckInterval);
}

void AddressTracker::on_contact(Instant now) {
  if (source_ == Source::kLocalSeed && state_ != State::kMissedOnce) schedule(now, {});
}

AddressTracker::Lookup AddressTracker::lookup(const Check& check) const {
  if (!check.present) {
    if (state_ == State::kPresent || source_ == Source::kSettings) return Lookup::kNone;
    return source_ == Source::kInterface ? Lookup::kInterface : Lookup::kRoute;
  }
  // kFallback means that the node started before the network was up, so keep searching for a real address. A task that
  // has reached a sidecar anyway keeps its current address.
  if (source_ == Source::kFallback) return is_task_ && check.has_sidecar ? Lookup::kNone : Lookup::kRoute;
  // A task that joined through a sidecar on its own host adopts that sidecar's address, which other hosts can reach.
  return source_ == Source::kLocalSeed && is_task_ ? Lookup::kLocalSidecars : Lookup::kNone;
}

AddressTracker::Changes AddressTracker::on_check(Instant now, const Check& check,
                                                 std::span<const IpAddress> candidates) {
  const IpAddress chosen = choose(lookup(check), candidates);
  const bool present = check.present || same_host(chosen, advertised_.addr);
  Changes changes{.regained = present && is_lost(), .moved = !chosen.empty() && !same_host(chosen, advertised_.addr)};
  schedule(now + kAddressCheckInterval, kAddressCheckInterval);
  if (changes.moved) {
    advertised_.addr = chosen.unmapped();
    if (source_ == Source::kFallback) source_ = Source::kRoute;
  }
  if (present || changes.moved) {
    state_ = State::kPresent;
  } else if (state_ == State::kPresent) {
    state_ = State::kMissedOnce;
    schedule(now + kAddressGrace, {});
  } else {
    changes.lost = !is_lost();
    state_ = State::kLost;
  }
  return changes;
}

/// Returns a usable candidate, preferring the currently advertised address. Returns an empty address if none is usable.
IpAddress AddressTracker::choose(Lookup lookup, std::span<const IpAddress> candidates) const {
  IpAddress chosen;
  if (lookup == Lookup::kNone) return chosen;
  for (const IpAddress& addr : candidates) {
    if (addr.empty() || (addr.is_loopback() && lookup != Lookup::kInterface)) continue;
    if (same_host(addr, advertised_.addr)) return addr;
    chosen = addr;
  }
  return chosen;
}

void AddressTracker::schedule(Instant at, Duration slack) {
  next_check_ = at;
  slack_ = slack;
}

}  // namespace shoal::serf
