// The sidecar's side of a drain through etcd (lease_flags.h): asks why a key is gone, and tells its task for how long
// HAProxy still sends requests. A reload takes longer than a task would wait by itself.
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
  static constexpr std::size_t kCallsMax = 4;
  static constexpr Duration kWaitMax = 10s;   // For a task's flag, and then for its server to leave.
  static constexpr Duration kUnseenFor = 3s;  // A HAProxy that cannot be asked has its new file by then.

  enum class Reason : std::uint8_t { kUnknown, kUnready, kLeaving };
  enum class Rotation : std::uint8_t {
    kOut,
    kLeaving,  // Still in rotation somewhere.
    kHeld,     // By the removal floor.
    kUnseen,   // There is no HAProxy to ask.
  };
  struct Servers {
    std::function<void(std::string_view node, Reason)> on_reason;
    std::function<Rotation(std::string_view node)> rotation_of;
  };

  /// `calls` outlives this. More than `nodes_max` departures at once count as lost keys.
  Departures(Calls& calls, std::size_t nodes_max, Rng rng) : flags_(calls, kCallsMax, rng), nodes_max_(nodes_max) {}

  /// The key of `node`, which had `lease`, is deleted or draining.
  void add(Instant now, std::string_view node, std::int64_t lease);
  /// It is ready again.
  void remove(Instant now, std::string_view node);
  /// After `calls` may have delivered something.
  void on_answers(Instant now, const Servers& servers);
  void on_deadline(Instant now) { flags_.on_deadline(now); }
  [[nodiscard]] Instant next_deadline() const { return flags_.next_deadline(); }

 private:
  struct Departure {
    std::string node;
    Instant since;  // Of the present reason.
    Reason reason = Reason::kUnknown;
  };

  LeaseFlags flags_;
  std::size_t nodes_max_;
  std::map<std::int64_t, Departure> by_lease_;
  std::map<std::string, std::int64_t, std::less<>> leases_;  // By node.
};

}  // namespace shoal::etcd
