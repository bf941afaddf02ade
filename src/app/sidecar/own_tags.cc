#include "app/sidecar/own_tags.h"

#include <algorithm>

namespace shoal::app {

OwnTags::OwnTags(reactor::Loop& loop, GossipDriver& gossip, const ShareService& share_service,
                 const sidecar::Stop& stop)
    : loop_(loop), gossip_(gossip), share_service_(share_service), stop_(stop), timer_(loop, [this] { publish(); }) {
  loop_.at_end_of_turn([this] { follow(); });
}

Tags OwnTags::all() {
  is_joining_ = !gossip_.gate().is_open();
  Tags tags = tags_of(gossip_.operator_tags(), "sidecar", is_joining_ ? gossip::kStateJoining : "ready");
  digest_ = share_service_.digest_tag();
  // The digest is a hash of this sidecar's traffic-splitting rules. It always fits within gossip's size limit for tags,
  // because check_tags() reserves room for a tag that only tasks use, and for the state "starting", which is longer
  // than "ready".
  if (!digest_.empty() && !is_joining_) tags.emplace_back(share::kDigestTag, digest_.view());
  return tags;
}

void OwnTags::publish() {
  if (stop_.is_leaving()) return;
  paused_until_ = loop_.now() + kPause;
  gossip_.set_tags(all());
}

void OwnTags::follow() {
  const bool gossips = gossip_.started() && gossip_.is_on() && !stop_.is_leaving();
  if (!gossips) return;
  if (is_joining_ && gossip_.gate().is_open()) return timer_.at(loop_.now());
  if (share_service_.digest_tag() != digest_) timer_.at(std::max(paused_until_, loop_.now()));
}

}  // namespace shoal::app
