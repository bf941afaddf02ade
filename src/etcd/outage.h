// Outage tracks when etcd was unavailable, and decides how long the sidecar keeps a server in HAProxy if its key is
// missing afterwards. Each server is run by a task (`shoal task`), which registers it by writing that key.
//
// An outage can remove the keys of healthy tasks: leases expire while their owners cannot reach etcd, and a store
// restored from a snapshot lacks newer keys. So a key written before the last outage ended gets a grace period to
// reappear, which lasts for kGrace from the end of the outage. A key written later gets no grace period, because it
// disappears only if it is deleted on purpose or its owner dies. If a second outage begins during the grace period, the
// period restarts when that outage ends.
//
// A suspension of the sidecar's process also counts as an outage, because etcd and the tasks may have been suspended
// too.
#pragma once

#include <cstdint>
#include <functional>
#include <map>
#include <string>
#include <string_view>
#include <unordered_map>

#include "base/endpoint.h"
#include "base/time.h"
#include "etcd/calls.h"
#include "etcd/quorum_probe.h"

namespace shoal::etcd {

class Outage {
 public:
  /// The grace period must let a task reconnect (up to 3 s of backoff and 2 s to connect) and write its key again. A
  /// longer period would keep the servers of dead tasks for longer.
  static constexpr Duration kGrace = 8s;

  /// `prefix` is the watched key prefix. `calls` must outlive this object.
  Outage(std::string_view prefix, Calls& calls, Instant now) : probe_(prefix, calls), away_since_(now) {}

  enum class Event : std::uint8_t { kNone, kWatchLost, kWatchResumed };
  /// Records the Watcher's state. Call this after each input to the Watcher, before handling the key changes that it
  /// reports.
  Event on_watcher(Instant now, bool is_current, bool has_stale_copy);
  void on_deadline(Instant now);
  [[nodiscard]] Instant next_deadline() const { return earlier(probe_.next_deadline(), check_at_); }

  void on_put(Instant now, std::string_view key);
  /// Returns the end of the removed key's grace period, or a time in the past if the key gets none.
  [[nodiscard]] Instant on_removed(std::string_view key);
  /// Returns the end of the grace period for servers that the sidecar remembers from its previous run, but whose keys
  /// are not in the first full read of etcd.
  [[nodiscard]] static Instant on_first_read(Instant now) { return now + kGrace; }

  struct Tolerated {
    Endpoint address;
    Instant until;
  };
  /// Call this whenever a server that comes from an etcd key changes. `tolerated.until` is the end of the server's
  /// grace period, or a time in the past if it has none.
  void on_server(Instant now, std::string_view server, const Tolerated& tolerated);
  /// Extends the grace periods that would end less than kGrace after the last outage, and calls `extended` for each.
  /// Call this after `on_watcher`.
  void extend(Instant now, const std::function<void(std::string_view server, const Tolerated&)>& extended);

  /// Returns true if any key is in its grace period. If so, the caller must reread all keys when the watch resumes. A
  /// restore from a snapshot rewinds etcd's revision, so the key may have reappeared at a revision that the watch
  /// skips.
  [[nodiscard]] bool awaits_keys() const { return !tolerated_.empty(); }

  /// Returns how long the watch has been down, or zero if it is running.
  [[nodiscard]] Duration away_for(Instant now) const { return state_ == State::kWatching ? 0s : now - away_since_; }

 private:
  enum class State : std::uint8_t {
    kStarting,  // Startup is not an outage, because we know no key yet that could go missing.
    kOldCopy,   // The keys were read from an etcd member without a quorum, and may be stale.
    kWatching,
    kAway,
  };

  void notice_suspension(Instant now);

  QuorumProbe probe_;
  State state_ = State::kStarting;
  Instant away_since_;
  Instant ended_at_{};  // This is when the last outage ended. During an outage it follows the current time.
  // Maps a key's hash to the time of its last write. The Watcher limits the number of keys.
  std::unordered_map<std::uint64_t, Instant> put_at_;
  std::map<std::string, Tolerated, std::less<>> tolerated_;
  Instant check_at_ = kNever;
  // This is the last deadline of `probe_` that was missed because the sidecar was suspended.
  Instant missed_probe_ = kNever;
};

}  // namespace shoal::etcd
