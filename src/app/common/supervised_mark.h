// Marks the sidecar that a supervising shoal process starts, so that it and others can tell it from its parent.
#pragma once

namespace shoal::app {

/// The parent starts the same program with this first argument, followed by its own arguments.
inline constexpr const char* kSupervisedMark = "--supervised";

}  // namespace shoal::app
