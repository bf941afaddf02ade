// What the sidecars that answer now cannot say about a drain.
//
//   lost     A sidecar that was told of the task is gone. Its HAProxy may serve on for ever, so it is remembered long
//            after gossip has forgotten it, until a successor takes its place: one at the same gossip address, or one
//            on the same host that watches the same HAProxy process.
//   unsure   A sidecar has lately begun to watch, and other HAProxy processes than those that had the task
//            (ProcessWatch). Those may still finish requests, and nobody can ask them.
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
  /// When it is full, the oldest lost sidecar makes room.
  explicit SidecarHistory(std::size_t capacity) : sidecars_(capacity) {}

  void on_announced_to(std::string_view name, const Endpoint& gossip);
  /// A sidecar has come, gone or moved.
  void on_member(std::string_view name, const Endpoint& gossip, bool is_here);
  void on_answer(const Endpoint& gossip, const ProcessWatch& watch);
  /// It had accepted the task and asks for it again: all that shows the restart of a sidecar that sends no watch.
  void on_forgotten_by(Instant now, const Endpoint& gossip);

  [[nodiscard]] bool has_lost() const;
  [[nodiscard]] bool is_unsure(Instant now) const;
  /// A live sidecar has this address, and none that is lost or unsure: its count covers the connections from there.
  [[nodiscard]] bool covers(Instant now, const IpAddress& peer) const;

 private:
  struct Sidecar {
    Endpoint gossip;
    std::uint64_t name = 0;  // Its hash.
    bool is_here = true;
    bool has_answered = false;
    ProcessWatch watch;  // The last one that left no doubt.
    Instant unsure_until{};
  };

  Sidecar* find(const Endpoint& gossip);

  FixedVector<Sidecar> sidecars_;  // Oldest first.
};

}  // namespace shoal::announce
