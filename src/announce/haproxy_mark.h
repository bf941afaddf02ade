// A HaproxyMark tells the cluster which HAProxy a sidecar (the shoal process beside HAProxy) manages, and whether that
// HAProxy keeps serving when the sidecar leaves. The mark follows the tags in the sidecar's gossip metadata. serf
// passes these bytes on without reading them, and users do not see them as a tag.
#pragma once

#include <cstdint>
#include <optional>
#include <string>

#include "base/bytes.h"

namespace shoal::announce {

struct HaproxyMark {
  /// The values are sent on the wire.
  enum class Fate : std::uint8_t {
    kManaged = 1,   // The sidecar has not begun to leave.
    kOutlives = 2,  // The sidecar is leaving, and its HAProxy keeps serving.
    kNone = 3,      // No HAProxy depends on the sidecar, because HAProxy has stopped or the sidecar makes a dry run.
  };

  // `site` is a hash of the sidecar's host and of HAProxy's sockets, so a restarted sidecar has the same value. `run`
  // is chosen at random when the sidecar starts. Both are 0 for a sidecar that sends no mark.
  std::uint32_t site = 0;
  std::uint32_t run = 0;
  Fate fate = Fate::kManaged;
};

/// Returns the bytes to append to the encoded tags.
[[nodiscard]] std::string encoded_mark(const HaproxyMark& mark);
/// Returns the mark in a member's metadata, or nullopt if it has none.
[[nodiscard]] std::optional<HaproxyMark> haproxy_mark_in(Bytes meta);

}  // namespace shoal::announce
