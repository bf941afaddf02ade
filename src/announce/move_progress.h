// MoveProgress reports how far the proxies have got in switching to the new port of the user's server.
#pragma once

#include <string_view>

#include "announce/messages.h"

namespace shoal::announce {

struct MoveProgress {
  MoveStage stage = MoveStage::kDone;  // This is never kUnsupported, the value for a sidecar that reports no stage.
  // `reason` explains what delays the switch, if known. It is valid until the object that reported it is next modified.
  std::string_view reason{};

  /// Replaces this value with `other` if `other` is at an earlier stage, or supplies a missing reason for the same
  /// stage.
  void add(const MoveProgress& other) {
    if (other.stage < stage || (other.stage == stage && reason.empty())) *this = other;
  }
};

}  // namespace shoal::announce
