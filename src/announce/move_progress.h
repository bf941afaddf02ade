// How far the proxies have followed a task to a new port.
#pragma once

#include <string_view>

#include "announce/messages.h"

namespace shoal::announce {

struct MoveProgress {
  MoveStage stage = MoveStage::kDone;  // This is never kUnsupported.
  std::string_view reason{};           // This says what holds the move up, if known. It is valid until the next input.

  /// Keeps whichever of the two is further behind.
  void add(const MoveProgress& other) {
    if (other.stage < stage || (other.stage == stage && reason.empty())) *this = other;
  }
};

}  // namespace shoal::announce
