// SidecarHistory tells a draining task (an application instance) when its count of requests in flight may be
// incomplete. The count comes from the sidecar beside each HAProxy, and there are two such cases.
//
// A sidecar is "lost" if it has disappeared after the task announced its server to it. Its HAProxy may keep sending
// requests indefinitely, so the sidecar is remembered until it is replaced, even after gossip forgets it. The
// replacement must have the same gossip address, or monitor the same HAProxy process on the same host.
//
// A sidecar is "unsure" if it has recently restarted or reconnected to HAProxy, and monitors different HAProxy
// processes than before. The earlier processes may still be finishing requests to the task, but nobody counts those
// requests. Newer sidecars identify the monitored processes in their responses, in a ProcessWatch.
#pragma once

#include <cstddef>
#include <cstdint>
#include <string_view>

#include "announce/messages.h"
#include "base/containers.h"
#include "base/endpoint.h"
#include "base/time.h"

namespace shoal::announce {

class SidecarHistory {
 public:
  /// When the history is full, the oldest lost sidecar is evicted.
  explicit SidecarHistory(std::size_t capacity) : sidecars_(capacity) {}

  void on_announced_to(std::string_view name, const Endpoint& gossip);
  /// Records that a sidecar has joined, disappeared or changed its address.
  void on_member(std::string_view name, const Endpoint& gossip, bool is_here);
  void on_answer(const Endpoint& gossip, const ProcessWatch& watch);
  /// Records that a sidecar requested a new announcement although it had already accepted the task. For a sidecar that
  /// sends no ProcessWatch, this is the only sign of a restart.
  void on_forgotten_by(Instant now, const Endpoint& gossip);

  [[nodiscard]] bool has_lost() const;
  [[nodiscard]] bool is_unsure(Instant now) const;
  /// Returns true if the sidecars' counts include all connections from `peer`. This requires a live sidecar at that
  /// address, and no lost or unsure sidecar there.
  [[nodiscard]] bool covers(Instant now, const IpAddress& peer) const;

 private:
  struct Sidecar {
    Endpoint gossip;
    std::uint64_t name = 0;  // This is a hash of the node name.
    bool is_here = true;
    bool has_answered = false;
    // `watch` is the sidecar's last trusted report. It is not updated by a response that makes the sidecar unsure.
    ProcessWatch watch;
    Instant unsure_until{};
  };

  Sidecar* find(const Endpoint& gossip);

  FixedVector<Sidecar> sidecars_;  // The oldest entry comes first.
};

}  // namespace shoal::announce
