#include "gossip/gossip_troubles.h"

#include <algorithm>

namespace shoal::gossip {

void GossipTroubles::note(Instant now, std::string_view what, const admin::Finding& finding, const Cure& cure) {
  std::erase_if(troubles_, [&](const Trouble& t) { return t.what == what || now - t.at >= kRecent; });
  if (troubles_.size() < kMost) troubles_.push_back({std::string(what), now, finding, cure});
}

void GossipTroubles::forget_seed(std::string_view seed) {
  std::erase_if(troubles_, [seed](const Trouble& t) { return t.cure.seed == seed; });
}

void GossipTroubles::on_member_joined(std::string_view name, const Endpoint& at) {
  std::erase_if(troubles_, [&](const Trouble& t) {
    return t.cure.joined == at.addr || (t.cure.renamed == at && t.cure.member != name);
  });
}

void GossipTroubles::on_member_gone(std::string_view name) {
  std::erase_if(troubles_, [name](const Trouble& t) { return t.cure.member == name; });
}

void GossipTroubles::on_allowed(const std::vector<Cidr>& ranges) {
  std::erase_if(troubles_, [&](const Trouble& t) {
    const auto has_it = [&t](const Cidr& range) { return range.contains(t.cure.allowed); };
    return !t.cure.allowed.empty() && (ranges.empty() || std::any_of(ranges.begin(), ranges.end(), has_it));
  });
}

void GossipTroubles::forget_seeds() {
  std::erase_if(troubles_, [](const Trouble& t) { return !t.cure.seed.empty(); });
}

void GossipTroubles::tell(Instant now, std::vector<admin::Finding>& out) const {
  for (const Trouble& trouble : troubles_) {
    const Duration age = now - trouble.at;
    if (age >= kRecent) continue;
    out.push_back(trouble.finding);
    if (age >= 10s) out.back().seen += " (last seen " + std::to_string(to_ms(age) / 1000) + " s ago)";
  }
}

}  // namespace shoal::gossip
