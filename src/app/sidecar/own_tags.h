// OwnTags publishes a sidecar's gossip tags: those that the operator set, shoal's built-in tags, and a digest of the
// traffic-splitting rules that the sidecar knows.
#pragma once

#include "app/control/share_service.h"
#include "app/gossip/gossip_driver.h"
#include "reactor/loop.h"
#include "sidecar/stop.h"

namespace shoal::app {

class OwnTags {
 public:
  /// A change of the digest alone is published no sooner than this after the last tag update, because tag updates are
  /// gossiped to every member.
  static constexpr Duration kPause = 200ms;

  OwnTags(reactor::Loop& loop, GossipDriver& gossip, const ShareService& share_service, const sidecar::Stop& stop);

  /// Returns the current tags and records them as published, so the caller must publish them.
  [[nodiscard]] Tags all();
  void publish();

 private:
  void follow();

  reactor::Loop& loop_;
  GossipDriver& gossip_;
  const ShareService& share_service_;
  const sidecar::Stop& stop_;
  share::DigestText digest_;
  bool is_joining_ = false;  // This is true if the last published state was "joining".
  Instant paused_until_{};
  reactor::Timer timer_;
};

}  // namespace shoal::app
