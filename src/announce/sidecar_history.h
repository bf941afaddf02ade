// SidecarHistory tells a draining task (an application instance) when its count of requests in flight may be
// incomplete. The count comes from the sidecar beside each HAProxy, and there are two such cases.
//
// A sidecar is "lost" if it has disappeared after the task announced its server to it. Its HAProxy may keep sending
// requests indefinitely, so the sidecar is remembered until it is replaced, even after gossip forgets it. The
// replacement must have the same gossip address, or monitor the same HAProxy process on the same host.
//
// A sidecar is "unsure" if it has recently restarted or reconnected to HAProxy, and monitors different HAProxy
// processes than before. The earlier processes may still be finishing requests to the task, but nobody counts those
// requests. Sidecars identify the monitored processes in their responses, in a ProcessWatch.
#pragma once

#include <cstddef>
#include <cstdint>
#include <string_view>

#include "announce/messages.h"
#include "base/containers.h"
#include "base/endpoint.h"

namespace shoal::announce {

class SidecarHistory {
 public:
  /// When the history is full, the oldest lost sidecar is evicted.
  explicit SidecarHistory(std::size_t capacity) : sidecars_(capacity) {}

  void on_announced_to(std::string_view name, const Endpoint& gossip);
  /// Records that a sidecar has joined, disappeared or changed its address.
  void on_member(std::string_view name, const Endpoint& gossip, bool is_here);
  void on_answer(const Endpoint& gossip, const ProcessWatch& watch);

  [[nodiscard]] bool has_lost() const;
  [[nodiscard]] bool is_unsure() const;
  /// Returns true if the sidecars' counts include all connections from `peer`. This requires a live sidecar at that
  /// address, and no lost or unsure sidecar there.
  [[nodiscard]] bool covers(const IpAddress& peer) const;

 private:
  struct Sidecar {
    Endpoint gossip;
    std::uint64_t name = 0;  // This is a hash of the node name.
    bool is_here = true;
    bool has_answered = false;
    // `watch` is the sidecar's last trusted report. It is not updated by a response that makes the sidecar unsure.
    ProcessWatch watch;
    bool is_unsure = false;
  };

  Sidecar* find(const Endpoint& gossip);

  FixedVector<Sidecar> sidecars_;  // The oldest entry comes first.
};

}  // namespace shoal::announce
