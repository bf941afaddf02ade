#include "serf/seeds.h"

#include <algorithm>

namespace shoal::serf {

bool is_worth_joining(const Endpoint& address, const Node& node) {
  for (const Slot slot : node.members().slots()) {
    const Member& member = node.members()[slot];
    if (member.status == Status::kAlive && same_place(member.endpoint(), address)) return false;
  }
  return !same_place(address, node.swim().self().endpoint());
}

Seeds::Seeds(const SeedOptions& options, Rng rng) : options_(options), rng_(rng), pause_(options.retry_first) {
  SHOAL_ASSERT(options.seeds <= kSeedsMax);
}

void Seeds::on_contact(Instant now, bool known) {
  if (known == contact_ || options_.seeds == 0) return;
  contact_ = known;
  lonely_rounds_ = 0;
  pause_ = options_.retry_first;
  next_round_ = now + rng_.jittered(known ? options_.keep_interval : pause_);
}

void Seeds::on_deadline(Instant now, Effects& out) {
  if (next_round_ > now) return;
  ++rounds_;
  if (!contact_) ++lonely_rounds_;
  // From another one each time: where the first ones hold every stream until they time out, the last has its turn too.
  const std::size_t first = rng_.below(std::uint64_t{options_.seeds});
  for (std::size_t i = 0; i < options_.seeds; ++i) {
    out.push_back({SeedEffect::Kind::kResolve, (first + i) % options_.seeds, {}});
  }
  next_round_ = now + rng_.jittered(contact_ ? options_.keep_interval : pause_);
  if (!contact_) pause_ = std::min(pause_ * 2, options_.retry_most);
}

void Seeds::on_resolved(Instant, std::size_t seed, std::span<const Endpoint> addresses, const Node& node, Effects& out,
                        std::size_t preferred) {
  SHOAL_ASSERT(seed < options_.seeds);
  preferred = std::min(preferred, addresses.size());
  join_each(seed, addresses.first(preferred), node, out);
  if (contact_ || lonely_rounds_ > 1) join_each(seed, addresses.subspan(preferred), node, out);
}

void Seeds::join_each(std::size_t seed, std::span<const Endpoint> addresses, const Node& node, Effects& out) {
  if (addresses.empty()) return;
  const std::size_t first = rng_.below(std::uint64_t{addresses.size()});
  for (std::size_t i = 0; i < addresses.size() && i < kAddressesMax; ++i) {
    const Endpoint& address = addresses[(first + i) % addresses.size()];
    if (out.full()) return;
    if (is_worth_joining(address, node)) out.push_back({SeedEffect::Kind::kJoin, seed, address});
  }
}

}  // namespace shoal::serf
