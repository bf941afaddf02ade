// Defines the real-time signals with which a sidecar replies to SIGHUP, after it has rendered and validated the
// template for haproxy.cfg. The reply goes to the sidecar's parent, a shoal process that also runs HAProxy. Both
// processes run the same binary, so they agree on the numbers.
#pragma once

namespace shoal::app {

inline constexpr int kReplyReload = 50;  // The parent should reload HAProxy.
// The parent should not reload HAProxy, because the template was rejected or the sidecar does the reload itself.
inline constexpr int kReplyNoReload = 51;

// The parent sends this signal to the sidecar in place of SIGQUIT if it is stopping HAProxy too.
inline constexpr int kQuitWithHaproxy = 52;

// A proxy's parent keeps the alerts of HAProxy's last failed start in the reactor::SharedNote with this name.
inline constexpr const char* kStartAlertsNote = "shoal-start-alerts";

}  // namespace shoal::app
