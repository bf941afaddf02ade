#include "app/gossip/gossip_troubles.h"

#include <algorithm>

namespace shoal::app {

void GossipTroubles::note(Instant now, std::string_view what, const admin::Finding& finding) {
  std::erase_if(troubles_, [&](const Trouble& t) { return t.what == what || now - t.at >= kRecent; });
  if (troubles_.size() < kMost) troubles_.push_back({std::string(what), now, finding});
}

void GossipTroubles::forget_seeds() {
  std::erase_if(troubles_, [](const Trouble& t) { return t.what.rfind(kSeed, 0) == 0; });
}

void GossipTroubles::tell(Instant now, std::vector<admin::Finding>& out) const {
  for (const Trouble& trouble : troubles_) {
    if (now - trouble.at < kRecent) out.push_back(trouble.finding);
  }
}

}  // namespace shoal::app
