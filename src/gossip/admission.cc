#include "gossip/admission.h"

#include <algorithm>
#include <utility>

#include "config/private_ranges.h"
#include "swim/core.h"

namespace shoal::gossip {
namespace {

/// This is as many addresses as gossip.join may have entries.
constexpr std::size_t kSeedAddressesMax = 64;

constexpr const char* kCloseGossip = "set SHOAL_GOSSIP_KEY everywhere to one key from `shoal keygen`";

Cidr range_of(const IpAddress& address) {
  return {address.unmapped(), static_cast<std::uint8_t>(address.is_v4() ? 32 : 128)};
}

std::string range_text(const Cidr& range) {
  return std::string(to_text(range.addr).view()) + "/" + std::to_string(range.bits);
}

bool is_private(const Cidr& range) {
  const auto covers = [&range](const Cidr& known) { return known.bits <= range.bits && known.contains(range.addr); };
  return std::any_of(config::private_ranges().begin(), config::private_ranges().end(), covers);
}

}  // namespace

void Admission::on_host(std::vector<IpAddress> addresses, const IpAddress& advertised) {
  host_ = std::move(addresses);
  advertised_ = advertised;
}

bool Admission::on_seed(std::string_view seed, std::span<const Endpoint> addresses, const HasMember& has_member) {
  if (config_.gossip.has_key()) return false;
  const std::vector<config::Seed>& join = config_.gossip.join;
  const auto is_current = [&](const SeedAddress& known) {
    if (known.seed != seed)
      return std::any_of(join.begin(), join.end(), [&known](const auto& one) { return one.text == known.seed; });
    return std::any_of(addresses.begin(), addresses.end(),
                       [&known](const Endpoint& one) { return same_host(one.addr, known.address); });
  };
  bool has_changed =
      std::erase_if(seeds_, [&](const SeedAddress& one) { return !is_current(one) && !has_member(one.address); }) > 0;
  for (const Endpoint& one : addresses) {
    if (!one.addr.is_loopback() && !std::exchange(has_remote_seed_, true)) has_changed = true;
    const auto is_it = [&](const SeedAddress& known) {
      return known.seed == seed && same_host(known.address, one.addr);
    };
    if (!config::is_public(one.addr) || std::any_of(seeds_.begin(), seeds_.end(), is_it)) continue;
    if (seeds_.size() == kSeedAddressesMax) seeds_.erase(seeds_.begin());
    seeds_.push_back({std::string(seed), one.addr});
    has_changed = true;
  }
  return has_changed;
}

bool Admission::is_for_this_host() const {
  const config::Gossip& gossip = config_.gossip;
  if (!gossip.allow.empty()) return false;
  // A wildcard socket must not become a way into a cluster that is on loopback. A node has followed its seed there,
  // unless it has started before that seed.
  const bool follows_local_seed = !gossip.has_key() && !has_remote_seed_ && gossip.bind.addr.is_unspecified() &&
                                  gossip.advertise.kind == config::Advertise::Kind::kAuto &&
                                  (advertised_.is_loopback() || has_local_sidecar_);
  return config_.node.local || gossip.is_loopback_by_default || follows_local_seed;
}

std::vector<Cidr> Admission::ranges() const {
  const config::Gossip& gossip = config_.gossip;
  const bool is_local = is_for_this_host();
  if (!gossip.allow.empty() || (!is_local && (gossip.has_key() || !gossip.public_needs_key))) return gossip.allow;
  std::vector<Cidr> out;
  for (const Cidr& range : config::private_ranges()) {
    if (!is_local || range.addr.is_loopback()) out.push_back(range);
  }
  const auto admit = [&out](const IpAddress& address) {
    if (address.empty() || address.is_link_local() || config::is_in(out, address)) return;
    if (out.size() < swim::kAllowedRangesMax) out.push_back(range_of(address));
  };
  // Behind NAT, the advertised address is on no interface, and this host's other members advertise it too.
  admit(advertised_);
  for (const SeedAddress& seed : seeds_) admit(seed.address);
  std::for_each(host_.begin(), host_.end(), admit);
  return out;
}

bool Admission::ignores(const IpAddress& outsider) const {
  const config::Gossip& gossip = config_.gossip;
  return !gossip.has_key() && (gossip.allow.empty() || (gossip.public_needs_key && config::is_public(outsider)));
}

std::string Admission::line_that_admits(const IpAddress& outsider) const {
  std::string line = "gossip.allow = \"";
  for (const Cidr& range : ranges()) line.append(range_text(range)).append(",");
  return line + range_text(range_of(outsider)) + "\"";
}

std::optional<admin::Finding> Admission::exposure() const {
  const config::Gossip& gossip = config_.gossip;
  if (!gossip.enabled || gossip.has_key() || gossip.bind.addr.is_loopback()) return std::nullopt;
  const auto finding = [](const std::string& whom, const char* matters, admin::Severity severity) {
    return admin::Finding{std::string(kAboutExposure), "gossip has no key, and admits " + whom, matters, kCloseGossip,
                          severity};
  };
  constexpr const char* kHarm =
      "whoever has or forges such an address can add servers, take over routes and stop tasks";
  std::vector<Cidr> others = ranges();
  if (others.empty()) return finding("every public address", kHarm, admin::kError);
  std::erase_if(others, [this](const Cidr& range) {
    const auto is_it = [&range](const IpAddress& own) {
      return same_host(own, range.addr) && range_of(own).bits == range.bits;
    };
    return range.addr.is_loopback() || is_it(advertised_) || std::any_of(host_.begin(), host_.end(), is_it);
  });
  if (others.empty()) return std::nullopt;
  if (const auto open = std::find_if_not(others.begin(), others.end(), is_private); open != others.end())
    return finding("the public range " + range_text(*open), kHarm, admin::kError);
  admin::Finding found = finding("private addresses", kHarm, admin::kInfo);
  found.intended = true;  // Many clusters trust their private network.
  return found;
}

}  // namespace shoal::gossip
