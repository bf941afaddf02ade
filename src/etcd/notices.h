// What tasks and sidecars tell each other about failures through etcd, by the flags of lease_flags.h.
//
//   flag             raised by      means
//   kFailing         a task         Its key is deleted or draining because its worker is unhealthy or restarting.
//   kSharedFailure   any sidecar    Most other tasks of that task's backend fail too.
//   kReadmit         a task         An operator has just run `shoal ready`, which ends an ejection.
//
// Nobody polls a flag while all is well.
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

/// The task's side, for one of its keys.
class KeyNotices {
 public:
  static constexpr std::size_t kCallsMax = 2;

  /// `calls` outlives this object.
  KeyNotices(Calls& calls, Rng rng) : flags_(calls, kCallsMax, rng) {}

  /// Follows the key's state. `lease` is the last one that the key had, or 0.
  void follow(Instant now, std::int64_t lease, bool is_failing);
  /// Asks the sidecars to end an ejection of the key's server.
  void readmit(Instant now);
  /// Returns true if a sidecar has said since the last call that the failure is shared.
  [[nodiscard]] bool take_shared_failure();

  void on_deadline(Instant now);
  [[nodiscard]] Instant next_deadline() const { return earlier(flags_.next_deadline(), readmit_until_); }

 private:
  LeaseFlags flags_;
  std::int64_t lease_ = 0;
  bool is_failing_ = false;
  Instant readmit_until_ = kNever;
};

/// The sidecar's side, for all keys.
class SidecarNotices {
 public:
  static constexpr std::size_t kCallsMax = 4;

  enum class News : std::uint8_t { kFailing, kNotFailing, kReadmit };
  using OnNews = std::function<void(std::string_view node, News)>;

  /// `calls` outlives this object. Keys beyond `nodes_max` are not followed.
  SidecarNotices(Calls& calls, std::size_t nodes_max, Rng rng) : flags_(calls, kCallsMax, rng), nodes_max_(nodes_max) {}

  /// The key of `node`, which had `lease`, is deleted or draining. We find out whether its worker fails.
  void on_withdrawn(Instant now, std::string_view node, std::int64_t lease);
  // The effects of these two last for a few seconds, so the caller repeats them while they are true.
  void on_ejected(Instant now, std::string_view node, std::int64_t lease);
  void tell_shared_failure(Instant now, std::string_view node);

  /// Passes what etcd has answered about the flags to `on_news`. Call this at the end of each turn of the loop.
  void on_answers(Instant now, const OnNews& on_news);
  void on_deadline(Instant now) { flags_.on_deadline(now); }
  [[nodiscard]] Instant next_deadline() const { return flags_.next_deadline(); }

 private:
  /// A flag that we poll or raise.
  struct Interest {
    std::string node;
    Instant until{};
    bool is_raised = false;
  };

  void add(Instant now, std::string_view node, LeaseFlags::Id id);

  LeaseFlags flags_;
  std::size_t nodes_max_;
  std::map<LeaseFlags::Id, Interest> interests_;
  std::map<std::string, std::int64_t, std::less<>> failing_;  // This has the lease of each node whose worker fails.
};

}  // namespace shoal::etcd
