// HaproxyFate works out whether a sidecar's HAProxy keeps serving after the sidecar has stopped. The sidecar tells the
// cluster, which then keeps or drops that HAProxy in its list of those that may be serving (announce/haproxy_list.h).
#pragma once

#include "announce/haproxy_mark.h"
#include "base/endpoint.h"
#include "config/config.h"
#include "sidecar/core.h"

namespace shoal::app {

class HaproxyFate {
 public:
  /// Identifies the HAProxy by this host and by the sockets in `haproxy`. Call this before mark().
  void start(const config::Haproxy& haproxy, const IpAddress& own_address);
  /// Records that a HAProxy has closed its socket, or that nobody listens there.
  void on_haproxy_missed() { was_missed_ = true; }
  void on_haproxy_found() { was_missed_ = false; }
  /// Records that the sidecar's parent process is stopping HAProxy.
  void on_stop_by_parent() { is_stopped_by_parent_ = true; }
  /// Records that the sidecar has been told to stop, and waits for HAProxy to do so too.
  void on_serving_on() { serves_on_ = true; }
  /// Decides the fate. Call this when the sidecar begins to leave.
  void decide(const sidecar::Core& core);

  [[nodiscard]] const announce::HaproxyMark& mark() const { return mark_; }

 private:
  announce::HaproxyMark mark_;
  bool was_missed_ = false;
  bool is_stopped_by_parent_ = false;
  bool serves_on_ = false;
};

}  // namespace shoal::app
