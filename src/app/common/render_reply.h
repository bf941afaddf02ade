// How a supervised sidecar answers SIGHUP, once it has rendered and checked the template: with a real-time signal to
// its parent, which runs the same program.
#pragma once

namespace shoal::app {

inline constexpr int kReplyReload = 50;    // The parent is to reload HAProxy.
inline constexpr int kReplyNoReload = 51;  // The template is rejected, or the sidecar reloads HAProxy itself.

}  // namespace shoal::app
