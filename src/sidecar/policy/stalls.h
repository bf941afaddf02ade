// StallEvidence distinguishes a hung server from a server that is handling long polls, slow uploads or long-lived
// connections. It does no I/O.
//
// Both look the same in HAProxy's counters: requests are in flight, and none is answered. Neither their number nor
// their age proves anything. So the first unanswered requests only make the server suspect, and the evidence comes from
// the requests that arrive afterwards:
//
//   - Load-balanced requests are of the same kinds at every server. If the other servers (the peers) answer theirs
//     while this server answers none, that is unlikely to be chance.
//   - Requests that a cookie or a hash binds to this server may differ from the peers' requests. They count only if
//     they keep arriving at a high rate (a "flood"), or if their clients give up and retry.
//
// A single response clears the suspicion.
#pragma once

#include <cstdint>

#include "base/time.h"
#include "sidecar/policy/traffic.h"

namespace shoal::sidecar {

class StallEvidence {
 public:
  /// Holds one reading of HAProxy's counters, either for the server or summed over its peers.
  struct Sample {
    double balanced = 0;  // Counts new requests for which the balancer could have chosen any server.
    double waiting = 0;   // Counts requests in flight that have no response yet.
  };

  void add(Instant now, const ServerTraffic& traffic, const Sample& own, const Sample& peers);

  /// Returns true if the server leaves load-balanced requests waiting while its peers answer theirs. Less evidence is
  /// needed if `is_on_trial`, which means that the server was ejected from rotation recently.
  [[nodiscard]] bool is_worse_than_peers(bool is_on_trial) const;
  /// Returns true if the server's own requests suggest a hang, regardless of its peers.
  [[nodiscard]] bool looks_hung() const { return is_flooded_ || is_given_up(); }
  /// Works like looks_hung(), but counts a flood only if the server was responding before. A new server may just be
  /// taking over many long polls.
  [[nodiscard]] bool has_stopped_answering() const { return (is_flooded_ && was_answering_) || is_given_up(); }

 private:
  [[nodiscard]] bool is_given_up() const;

  // The current suspicion began at this time. All other fields are reset when it changes.
  Instant waiting_since_ = kNever;
  Instant read_at_{};
  double started_ = 0;
  double balanced_ = 0;
  double lost_ = 0;   // Counts requests that were aborted or failed.
  double flood_ = 0;  // Counts started requests, but is capped per second and decays over time.
  Sample peers_;
  bool is_flooded_ = false;
  bool was_answering_ = false;
};

}  // namespace shoal::sidecar
