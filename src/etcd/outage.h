// When etcd was out of service, and how long a key that is missing afterwards is tolerated.
//
// Leases expire while their owners cannot reach etcd, and a restored store lacks the keys that are newer than its
// snapshot. So a key from before the end of the last outage has kGrace from that end to come back. A key that was put
// after it and is gone was deleted on purpose, or its owner is dead. If another outage begins before a key's time is
// up, its owner cannot come back either, and the time counts from the end of that one.
//
// A time in which the sidecar did not run counts as an outage: etcd and the tasks may have been suspended with it.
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
  static constexpr Duration kGrace = 8s;

  /// `prefix`: the one that is watched. `calls` outlives this.
  Outage(std::string_view prefix, Calls& calls, Instant now) : probe_(prefix, calls), away_since_(now) {}

  enum class Event : std::uint8_t { kNone, kWatchLost, kWatchResumed };
  /// What the Watcher says of itself, after each input and before its changes are handled.
  Event on_watcher(Instant now, bool is_current, bool has_old_copy);
  void on_deadline(Instant now);
  [[nodiscard]] Instant next_deadline() const { return earlier(probe_.next_deadline(), check_at_); }

  void on_put(Instant now, std::string_view key);
  /// Returns until when the key's absence is tolerated; a time in the past if it is not.
  [[nodiscard]] Instant on_removed(std::string_view key);
  /// The same for the servers from the state file that the first complete read lacks.
  [[nodiscard]] static Instant on_first_read(Instant now) { return now + kGrace; }

  struct Tolerated {
    Endpoint address;
    Instant until;
  };
  /// Each change of a server that was made of the keys. `until` is in the past unless its key's absence is tolerated.
  void on_server(Instant now, std::string_view server, const Tolerated& tolerated);
  /// After `on_watcher`: calls `extended` for each server whose time would end too soon after an outage.
  void extend(Instant now, const std::function<void(std::string_view server, const Tolerated&)>& extended);

  /// Then the keys are to be read again when the watch resumes: on a restored store it can miss a key's return.
  [[nodiscard]] bool awaits_keys() const { return !tolerated_.empty(); }

  /// How long there has been no watch; zero while there is one.
  [[nodiscard]] Duration away_for(Instant now) const { return state_ == State::kWatching ? 0s : now - away_since_; }

 private:
  enum class State : std::uint8_t {
    kStarting,  // Not an outage: no key is known that could go missing.
    kOldCopy,   // Keys were read from a member without a quorum.
    kWatching,
    kAway,
  };

  void notice_suspension(Instant now);

  QuorumProbe probe_;
  State state_ = State::kStarting;
  Instant away_since_;
  Instant ended_at_{};                                 // Of the last outage; advances while one lasts.
  std::unordered_map<std::uint64_t, Instant> put_at_;  // By the key's hash. The Watcher limits the number of keys.
  std::map<std::string, Tolerated, std::less<>> tolerated_;
  Instant check_at_ = kNever;
  Instant missed_probe_ = kNever;  // When the last probe was due that a suspension delayed.
};

}  // namespace shoal::etcd
