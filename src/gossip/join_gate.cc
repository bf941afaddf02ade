#include "gossip/join_gate.h"

#include <algorithm>
#include <utility>

#include "gossip/seed_hint.h"

namespace shoal::gossip {

void JoinGate::on_resolved(std::size_t seed, std::span<const Endpoint> addresses) {
  if (seed >= seeds_.size()) return;
  const std::vector<Address> before = std::exchange(seeds_[seed].addresses, {});
  for (const Endpoint& place : addresses) {
    const auto known =
        std::find_if(before.begin(), before.end(), [&](const Address& one) { return same_place(one.place, place); });
    seeds_[seed].addresses.push_back(known == before.end() ? Address{place} : *known);
  }
  seeds_[seed].is_looked_up = true;
  open_if_clear();
}

void JoinGate::on_own_address(Instant now) {
  if (!std::exchange(is_a_seed_, true)) wait_until_ = now + kFoundWithin;
}

void JoinGate::on_deadline(Instant now) {
  if (now < wait_until_) return;
  wait_until_ = kNever;
  open_if_clear();
}

void JoinGate::on_lookup_failed(std::size_t seed) {
  if (seed >= seeds_.size()) return;
  seeds_[seed].is_looked_up = true;
  open_if_clear();
}

void JoinGate::on_join(Instant now, const Endpoint& to, std::string_view error) {
  for (Seed& seed : seeds_) {
    for (Address& address : seed.addresses) {
      if (!same_place(address.place, to)) continue;
      address.is_tried = true;
      if (!error.empty() && seed_fault_of(error) != SeedFault::kNobodyThere) {
        address.refusal = error;
        address.refused_at = now;
      } else if (error.empty() || now - address.refused_at >= kRestartTakes) {
        address.refusal.clear();
      }
    }
  }
  open_if_clear();
}

void JoinGate::open() {
  is_open_ = true;
  seeds_.clear();
}

void JoinGate::open_if_clear() {
  if (wait_until_ != kNever) return;
  const auto is_in_the_way = [](const Address& address) { return !address.is_tried || !address.refusal.empty(); };
  for (const Seed& seed : seeds_) {
    if (!seed.is_looked_up || std::any_of(seed.addresses.begin(), seed.addresses.end(), is_in_the_way)) return;
  }
  open();
}

bool JoinGate::has_untried_seed() const {
  for (const Seed& seed : seeds_) {
    const auto is_tried = [](const Address& address) { return address.is_tried; };
    if (!seed.is_looked_up || !std::all_of(seed.addresses.begin(), seed.addresses.end(), is_tried)) return true;
  }
  return false;
}

void JoinGate::add_blockers(admin::Blockers& out) const {
  for (const Seed& seed : seeds_) {
    for (const Address& address : seed.addresses) {
      if (address.refusal.empty()) continue;
      const std::string place(to_text(address.place).view());
      const auto is_same = [&](const admin::Blocker& b) { return b.cause == admin::kCauseJoin && b.about == place; };
      if (std::any_of(out.begin(), out.end(), is_same)) continue;  // Two seeds can resolve to the same address.
      admin::add_blocker(out, admin::kCauseJoin, place,
                         "the seed " + place + " is reachable but cannot be joined: " + address.refusal,
                         "this sidecar sees none of that cluster's tasks, and is not ready",
                         hint_at_seed(seed_fault_of(address.refusal)), true)
          .logged = admin::Blocker::Logged::kNothing;
    }
  }
}

}  // namespace shoal::gossip
