#include "app/control/member_sample.h"

#include <cstdint>

#include "base/rng.h"
#include "reactor/system.h"

namespace shoal::app {

std::vector<const serf::Member*> sample_members(const GossipDriver& gossip, MemberRole role, std::size_t count,
                                                bool (*fits)(const serf::Member&)) {
  std::vector<const serf::Member*> picked;
  if (!gossip.is_on()) return picked;
  Rng rng(reactor::entropy_u64());
  std::uint64_t seen = 0;
  const serf::Members& members = gossip.members();
  for (const serf::Slot slot : members.slots()) {
    const serf::Member& member = members[slot];
    if (member.status != serf::Status::kAlive || member.role() != role || member.name == gossip.name()) continue;
    if (!fits(member)) continue;
    const std::uint64_t place = rng.below(++seen);
    if (picked.size() < count) {
      picked.push_back(&member);
    } else if (place < count) {
      picked[place] = &member;
    }
  }
  return picked;
}

}  // namespace shoal::app
