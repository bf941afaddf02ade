// Departures runs in the sidecar beside HAProxy, and helps drain a `shoal task` process that is registered in etcd. The
// task and the sidecar signal each other with boolean flags in etcd (lease_flags.h). When a task's key disappears, the
// sidecar reads the task's flags to learn why. The sidecar then sets a flag of its own until the task's server has left
// rotation or kWaitMax has passed, and the task waits for that flag to clear. Otherwise the task could stop before a
// HAProxy reload has removed its server.
#pragma once

#include <cstddef>
#include <cstdint>
#include <functional>
#include <map>
#include <string>
#include <string_view>

#include "base/rng.h"
#include "base/time.h"
#include "etcd/calls.h"
#include "etcd/lease_flags.h"

namespace shoal::etcd {

class Departures {
 public:
  // Departures has at most this many etcd calls in flight. When many tasks stop at once, further calls are queued.
  static constexpr std::size_t kCallsMax = 4;
  // We wait at most this long for the task to set a flag, and as long again for its server to leave rotation. A longer
  // wait would be useless, because the task waits at most 8 s for the sidecars (ServiceKey::kSidecarsWaitMax).
  static constexpr Duration kWaitMax = 10s;
  // If we cannot query HAProxy, we assume that it loads the updated configuration within this time. On a busy machine
  // with 10,000 servers in haproxy.cfg, checking the file and reloading took about 3 s.
  static constexpr Duration kUnseenFor = 3s;

  enum class Reason : std::uint8_t { kUnknown, kUnready, kLeaving };
  enum class Rotation : std::uint8_t {
    kOut,
    kLeaving,  // Some HAProxy still has the server in rotation.
    kHeld,     // The server is kept in rotation because too few others are left.
    kUnseen,   // We cannot query any HAProxy.
  };
  struct Servers {
    std::function<void(std::string_view node, Reason)> on_reason;
    std::function<Rotation(std::string_view node)> rotation_of;
  };

  /// `calls` must outlive this object. At most `nodes_max` departing tasks are tracked at once. The flags of any
  /// further task are not read, so the sidecar treats that task as failed.
  Departures(Calls& calls, std::size_t nodes_max, Rng rng) : flags_(calls, kCallsMax, rng), nodes_max_(nodes_max) {}

  /// Starts tracking `node`, whose key was deleted or marked as draining. `lease` is the ID of the key's lease.
  void add(Instant now, std::string_view node, std::int64_t lease);
  /// Stops tracking `node`, for example because it is ready again.
  void remove(Instant now, std::string_view node);
  /// Processes etcd's responses about the flags. Call it whenever the etcd client may have received a response.
  void on_answers(Instant now, const Servers& servers);
  void on_deadline(Instant now) { flags_.on_deadline(now); }
  [[nodiscard]] Instant next_deadline() const { return flags_.next_deadline(); }

 private:
  struct Departure {
    std::string node;
    Instant since;  // This is when the departure began or `reason` last changed.
    Reason reason = Reason::kUnknown;
  };

  LeaseFlags flags_;
  std::size_t nodes_max_;
  std::map<std::int64_t, Departure> by_lease_;
  std::map<std::string, std::int64_t, std::less<>> leases_;  // This maps a node name to its lease ID.
};

}  // namespace shoal::etcd
