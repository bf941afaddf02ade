// Decides when a worker may be stopped. One rule serves a stop, a restart and a renewal; it has two witnesses:
//
//   1. No HAProxy sends new requests. The sidecars confirm that, and the readers of etcd are given time. Where a
//      sidecar is dead or cannot act, the listener drops new connections, so that HAProxy's check fails. Of a reader
//      of etcd only the requests that keep coming say so.
//   2. After that, no connection to the worker has a request (in_flight.h). The less the sidecars can confirm, the less
//      it takes for a connection to count.
//
// The supervisor says which phase the task is in, and keeps the time limit of each.
//
//   phase        the task                          verdict       when
//   StepAside    says `unready` for a renewal      Aside         the sidecars and etcd have it out of rotation
//   InRotation   could not step aside in time      Aside         they have after all
//                                                  Drained       the old worker has no request at this moment
//                                                  StillBusy     it has had short ones only, without a gap, for 2 s
//   Withdraw     departs until a worker is ready,  Drained       both witnesses agree
//                and a worker waits to be stopped  Unconfirmed   they do, but a sidecar cannot confirm a drain
//                                                  StillBusy     short requests keep coming 5 s after the first agreed
//   Withdrawn    the same, and no worker waits
//   Depart       departs for good                  Drained       both witnesses agree
//                                                  Unconfirmed   a sidecar cannot confirm a drain; LeaveFirst follows
//   LeaveFirst   leaves the cluster while the      Drained       both witnesses agree
//                worker serves on                  PortsIdle     for 2 s the service ports have had no connection,
//                                                                etcd has had its time, and no sidecar was silent
//
// In any phase, the verdict Left says once that the task has left the cluster and etcd.
//
// A source that is switched off (no gossip, no etcd) reports agreement.
#pragma once

#include <cstdint>
#include <optional>

#include "base/time.h"
#include "task/in_flight.h"

namespace shoal::task {

class Drain final {
 public:
  enum class Phase : std::uint8_t { kNone, kStepAside, kInRotation, kWithdraw, kWithdrawn, kDepart, kLeaveFirst };
  enum class Outcome : std::uint8_t { kAside, kDrained, kUnconfirmed, kStillBusy, kPortsIdle, kLeft };

  /// What is known now of those who send requests.
  struct Witnesses {
    bool sidecars_aside = false;   // Every live sidecar has the task out of rotation, and they are not all lost.
    bool sidecar_awaited = false;  // The departure waits for one, which may have come after the others' result.
    bool sidecar_silent = false;   // Such a one has not answered it.
    bool sidecar_lost = false;     // One is gone, and its HAProxy may serve on.
    bool sidecar_unsure = false;   // One cannot know what an old HAProxy process still does.
    bool uses_etcd = false;
    bool etcd_says_draining = false;  // JSON values announce a stop, which no floor overrules.
    bool etcd_aside = false;          // The readers of etcd have had time to send requests elsewhere.
    bool etcd_left = false;           // The keys are deleted, or etcd has had its time.
  };
  /// What makes a connection count as a request, by where it comes from.
  struct Criteria {
    Evidence from_live_sidecars = Evidence::kClear;  // From hosts whose sidecars are all live and sure.
    Evidence from_others = Evidence::kClear;
    bool is_decisive = false;  // A result without requests ends the drain.
  };
  /// The result of one check of the service ports.
  struct Traffic {
    std::uint64_t requests = 0;
    bool has_long_request = false;
    bool has_connection = false;  // Also where the kernel does not say.
    bool has_fresh_request = false;
  };

  /// After each input to the supervisor, before its effects are carried out. The same phase again changes nothing.
  void set_phase(Instant now, Phase phase);
  /// The sidecars' one result for the present departure. Not `confirmed`: one of them cannot confirm a drain.
  void on_sidecars_drained(bool confirmed);
  void on_gossip_left();
  /// The next verdict for the supervisor. Call it after any change, until there is none.
  [[nodiscard]] std::optional<Outcome> poll(Instant now, const Witnesses& witnesses);

  /// Whether the listeners are to drop new connections. Changes with `set_phase` and `poll`.
  [[nodiscard]] bool blocks_connections() const { return blocked_since_ != kNever; }
  /// They cannot.
  void on_block_failed() { block_failed_ = true; }

  /// When the service ports are to be checked next, and how.
  [[nodiscard]] Instant next_port_check() const { return next_port_check_; }
  [[nodiscard]] Criteria criteria(Instant now) const;
  void on_port_check(Instant now, const Traffic& traffic);

 private:
  enum class Sidecars : std::uint8_t { kWaiting, kDrained, kCannotConfirm };
  enum class Leave : std::uint8_t { kMember, kLeftGossip, kReported };

  [[nodiscard]] bool is_departing() const { return phase_ == Phase::kWithdraw || phase_ >= Phase::kDepart; }
  [[nodiscard]] bool have_senders_stopped() const;
  [[nodiscard]] bool has_check_failed(Instant now) const;
  void follow_senders(Instant now);
  [[nodiscard]] std::optional<Outcome> judge(Instant now) const;

  Phase phase_ = Phase::kNone;
  Instant began_{};
  bool is_judged_ = false;
  Witnesses witnesses_;
  Sidecars sidecars_ = Sidecars::kWaiting;
  Leave leave_ = Leave::kMember;
  Instant blocked_since_ = kNever;
  bool block_failed_ = false;
  Instant decisive_since_ = kNever;
  bool is_reader_lost_ = false;  // A reader of etcd has not acted on the stop: requests keep coming.
  bool is_decisive_ = false;     // Nothing but the connections is left to wait for.
  Instant next_port_check_ = kNever;
  std::optional<Traffic> traffic_;  // Of the last check, until `poll` has judged it.
  Instant only_short_since_ = kNever;
  Instant unconnected_since_ = kNever;
};

}  // namespace shoal::task
