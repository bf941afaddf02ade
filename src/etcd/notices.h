// Lets `shoal task` processes and the sidecars beside HAProxy notify each other through etcd when a worker (the user's
// server process) fails. They use flags, which are leases without keys that one side creates ("raises") and the other
// side polls (lease_flags.h).
//
//   flag             raised by     meaning
//   kFailing         a task        The task's key is deleted or draining because the worker is unhealthy or restarting.
//   kSharedFailure   any sidecar   Most tasks in the failing task's backend are failing.
//   kReadmit         a task        An operator has just run `shoal ready`, which ends an ejection.
//   kInRotation      any sidecar   The key's server has entered rotation. The flag is raised once, and expires.
//   kRefused         any sidecar   The key's server cannot enter rotation.
//   kServedWell      any sidecar   The key's server has served well. The flag is raised once, and expires.
//   kFailsUntried    any sidecar   The key's server fails requests, and that sidecar has not seen it serve well.
//
// A sidecar "ejects" a server, that is, takes it out of rotation, if its requests fail. A sidecar polls only when a
// key is deleted or draining, or its server is ejected. A task polls the last four flags in pairs, each
// pair until its first flag has been raised.
#pragma once

#include <algorithm>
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

/// KeyNotices implements the task's side of the protocol for one etcd key.
class KeyNotices {
 public:
  static constexpr std::size_t kCallsMax = 2;

  /// `calls` must outlive this object.
  KeyNotices(Calls& calls, Rng rng) : flags_(calls, kCallsMax, rng) {}

  /// Updates the flags to match the key's state. `lease` is the key's most recent lease, or 0 if it never had a lease.
  void follow(Instant now, std::int64_t lease, bool is_failing);
  /// Asks the sidecars to end an ejection of the key's server.
  void readmit(Instant now);
  /// News says which flags have been seen raised.
  struct News {
    bool is_failure_shared = false;
    bool has_served_well = false;
    bool fails_untried = false;
    bool is_in_rotation = false;
    bool is_refused = false;
  };
  [[nodiscard]] News take_news(Instant now);

  void on_deadline(Instant now);
  [[nodiscard]] Instant next_deadline() const { return std::min({flags_.next_deadline(), readmit_until_, look_at_}); }

 private:
  LeaseFlags flags_;
  std::int64_t lease_ = 0;
  bool is_failing_ = false;
  Instant readmit_until_ = kNever;
  bool was_in_rotation_ = false;
  bool has_served_well_ = false;
  Instant look_at_ = kNever;  // The pair of flags is polled next at this time.
  Instant news_at_{};         // The key last got a lease, or one of those flags, at this time.
};

/// SidecarNotices implements the sidecar's side of the protocol for all keys.
class SidecarNotices {
 public:
  static constexpr std::size_t kCallsMax = 4;

  enum class News : std::uint8_t { kFailing, kNotFailing, kReadmit };
  using OnNews = std::function<void(std::string_view node, News)>;

  /// `calls` must outlive this object. The object tracks at most four times `nodes_max` flags.
  SidecarNotices(Calls& calls, std::size_t nodes_max, Rng rng) : flags_(calls, kCallsMax, rng), nodes_max_(nodes_max) {}

  /// Starts to poll kFailing for a deleted or draining key. `node` names the key's task, and `lease` is its last lease.
  void on_withdrawn(Instant now, std::string_view node, std::int64_t lease);
  /// Forgets the failure of a task whose key is ready again, so that its next withdrawal is judged afresh.
  void on_ready(Instant now, std::string_view node);
  // `on_ejected` polls kReadmit, and `tell_shared_failure` raises kSharedFailure. The effect of either call ends after
  // a few seconds, so repeat the call while the ejection or the failure persists.
  void on_ejected(Instant now, std::string_view node, std::int64_t lease);
  void tell_shared_failure(Instant now, std::string_view node);
  /// Raises one of the last four flags. Repeat the call for kRefused or kFailsUntried while it holds.
  void tell(Instant now, std::string_view node, LeaseFlags::Id id);

  /// Reports changes of the polled flags to `on_news`. Call this at the end of each event loop iteration.
  void on_answers(Instant now, const OnNews& on_news);
  void on_deadline(Instant now) { flags_.on_deadline(now); }
  [[nodiscard]] Instant next_deadline() const { return flags_.next_deadline(); }

 private:
  /// Describes a flag that we poll or raise.
  struct Interest {
    std::string node;
    Instant until{};
    bool is_raised = false;
  };

  void add(Instant now, std::string_view node, LeaseFlags::Id id);

  LeaseFlags flags_;
  std::size_t nodes_max_;
  std::map<LeaseFlags::Id, Interest> interests_;
  std::map<std::string, std::int64_t, std::less<>> failing_;  // Maps each node whose worker is failing to its lease.
};

}  // namespace shoal::etcd
