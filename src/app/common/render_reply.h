// Defines the real-time signals with which a sidecar replies to SIGHUP, after it has rendered and validated the
// template for haproxy.cfg. The reply goes to the sidecar's parent, a shoal process that also runs HAProxy. Both
// processes run the same binary, so they agree on the numbers.
#pragma once

namespace shoal::app {

inline constexpr int kReplyReload = 50;    // The parent should reload HAProxy.
inline constexpr int kReplyNoReload = 51;  // The template is rejected, or the sidecar reloads HAProxy itself.

}  // namespace shoal::app
