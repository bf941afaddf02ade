// The tags that a sidecar publishes: the operator's, shoal's own, and the digest of its rules.
#pragma once

#include "app/control/share_desk.h"
#include "app/gossip/gossip_driver.h"
#include "reactor/loop.h"
#include "sidecar/stop.h"

namespace shoal::app {

class OwnTags {
 public:
  /// Between two digests: each change of a tag is gossiped to every member.
  static constexpr Duration kPause = 200ms;

  OwnTags(reactor::Loop& loop, GossipDriver& gossip, const ShareDesk& desk, const sidecar::Stop& stop);

  /// The caller publishes them.
  [[nodiscard]] Tags all();
  void publish();

 private:
  void follow();

  reactor::Loop& loop_;
  GossipDriver& gossip_;
  const ShareDesk& desk_;
  const sidecar::Stop& stop_;
  share::DigestText digest_;
  bool is_joining_ = false;  // As published.
  Instant paused_until_{};
  reactor::Timer timer_;
};

}  // namespace shoal::app
