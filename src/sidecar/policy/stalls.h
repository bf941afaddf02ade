// Tells a server that hangs from one that holds long polls, slow uploads or connections that stay open. Pure.
//
// HAProxy's counters show both alike: requests are in flight, and none is answered. Neither their number nor their age
// proves anything. So the requests that raise the suspicion are not evidence. Those that come afterwards are:
//
//   - The balancer gives the peers requests of the same kinds. If those are answered, and every one that goes to this
//     server waits, chance soon ceases to explain it.
//   - Requests that a cookie or a hash binds to the server may differ from the peers'. They count if they keep pouring
//     in, or if their clients give up and ask again.
//
// A single answer ends the suspicion.
#pragma once

#include <cstdint>

#include "base/time.h"
#include "sidecar/policy/traffic.h"

namespace shoal::sidecar {

class StallEvidence {
 public:
  /// What one reading shows of a server, or of its peers together.
  struct Sample {
    double balanced = 0;  // New requests for which the balancer could have chosen any server.
    double waiting = 0;   // Requests in flight without a response.
  };

  void add(Instant now, const ServerTraffic& traffic, const Sample& own, const Sample& peers);

  /// Its peers have answered requests like those that it leaves waiting. One that is on trial needs less evidence.
  [[nodiscard]] bool is_worse_than_peers(bool is_on_trial) const;
  /// Its own requests look like those of a server that hangs, whatever its peers do.
  [[nodiscard]] bool looks_hung() const { return is_flooded_ || is_given_up(); }
  /// The same, but a flood counts only if the server used to answer: a new one may be taking over many long polls.
  [[nodiscard]] bool has_stopped_answering() const { return (is_flooded_ && was_answering_) || is_given_up(); }

 private:
  [[nodiscard]] bool is_given_up() const;

  Instant waiting_since_ = kNever;  // Of the suspicion that the rest is about.
  Instant read_at_{};
  double started_ = 0;
  double balanced_ = 0;
  double lost_ = 0;   // Requests that were aborted or have failed.
  double flood_ = 0;  // Like `started_`, but a burst counts little, and it fades with time.
  Sample peers_;
  bool is_flooded_ = false;
  bool was_answering_ = false;
};

}  // namespace shoal::sidecar
