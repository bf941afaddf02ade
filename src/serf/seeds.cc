#include "serf/seeds.h"

#include <algorithm>

namespace shoal::serf {

bool is_worth_joining(const Endpoint& address, const Node& node) {
  for (const Slot slot : node.members().slots()) {
    const Member& member = node.members()[slot];
    if (member.status == Status::kAlive && !member.is_replaced && same_place(member.endpoint(), address)) return false;
  }
  return !same_place(address, node.swim().self().endpoint());
}

Seeds::Seeds(const SeedOptions& options, Rng rng)
    : options_(options), rng_(rng), pause_(options.retry_first, options.retry_most) {
  SHOAL_ASSERT(options.seeds <= kSeedsMax);
}

void Seeds::on_contact(Instant now, bool known, std::size_t members_alive) {
  const Duration shared = kClusterRound * static_cast<std::int64_t>(members_alive);
  round_ = std::min(options_.keep_interval, std::max(kRoundMin, shared));
  if (known == contact_ || options_.seeds == 0) return;
  contact_ = known;
  lonely_rounds_ = 0;
  pause_.reset();
  next_round_ = now + rng_.jittered(known ? round_ : pause_.peek());
}

void Seeds::on_joined(Instant now, const Endpoint& address, const Node& node) {
  const std::span<const Slot> slots = node.members().slots();
  const auto is_there = [&](Slot slot) { return same_place(node.members()[slot].endpoint(), address); };
  if (std::any_of(slots.begin(), slots.end(), is_there)) return;
  if (aliases_.full()) aliases_.erase(0);
  aliases_.push_back({address, now});
}

bool Seeds::is_fresh_alias(Instant now, const Endpoint& address) const {
  return std::any_of(aliases_.begin(), aliases_.end(), [&](const Alias& alias) {
    return same_place(alias.address, address) && now - alias.joined_at < options_.keep_interval;
  });
}

void Seeds::on_member_replaced(Instant now) {
  if (options_.seeds == 0) return;
  next_round_ = earlier(next_round_, now);
}

void Seeds::on_deadline(Instant now, Effects& out) {
  if (next_round_ > now) return;
  ++rounds_;
  if (!contact_) ++lonely_rounds_;
  for (const Attempt& last : last_attempts_) {
    if (!contact_ && is_unanswered_[last.join.seed] && now - last.resolved_at < kAnswerLasts) out.push_back(last.join);
  }
  is_unanswered_.set();
  // From another one each time: where the first ones hold every stream until they time out, the last has its turn too.
  const std::size_t first = rng_.below(std::uint64_t{options_.seeds});
  for (std::size_t i = 0; i < options_.seeds; ++i) {
    out.push_back({SeedEffect::Kind::kResolve, (first + i) % options_.seeds, {}});
  }
  next_round_ = now + rng_.jittered(contact_ ? round_ : pause_.take());
}

void Seeds::on_resolved(Instant now, std::size_t seed, std::span<const Endpoint> addresses, const Node& node,
                        Effects& out, std::size_t preferred) {
  SHOAL_ASSERT(seed < options_.seeds);
  is_unanswered_[seed] = false;
  for (std::size_t i = last_attempts_.size(); i-- > 0;) {
    if (last_attempts_[i].join.seed == seed) last_attempts_.erase(i);
  }
  preferred = std::min(preferred, addresses.size());
  join_each(now, seed, addresses.first(preferred), node, out);
  if (contact_ || lonely_rounds_ > 1) join_each(now, seed, addresses.subspan(preferred), node, out);
}

void Seeds::join_each(Instant now, std::size_t seed, std::span<const Endpoint> addresses, const Node& node,
                      Effects& out) {
  if (addresses.empty()) return;
  const std::size_t first = rng_.below(std::uint64_t{addresses.size()});
  for (std::size_t i = 0; i < addresses.size() && i < kAddressesMax; ++i) {
    const Endpoint& address = addresses[(first + i) % addresses.size()];
    if (out.full()) return;
    if (contact_ && is_fresh_alias(now, address)) continue;
    if (!is_worth_joining(address, node)) continue;
    const SeedEffect join{SeedEffect::Kind::kJoin, seed, address};
    out.push_back(join);
    if (last_attempts_.full()) last_attempts_.erase(0);
    last_attempts_.push_back({join, now});
  }
}

}  // namespace shoal::serf
