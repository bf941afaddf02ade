// Decides when a drain is over, from what its witnesses report: the sidecars, etcd, and the connections to the worker.
//
// The supervisor says which phase the task is in, and keeps the time limit of each. A phase has at most one verdict:
//
//   phase        the task                          verdict       when
//   StepAside    says `unready` for a renewal      Aside         the sidecars and etcd have it out of rotation
//   Withdraw     departs until a worker is ready   Drained       the sidecars and etcd report no request in flight
//                                                  Unconfirmed   etcd does, and a sidecar cannot confirm a drain
//   Depart       departs for good                  Drained       as in Withdraw
//                                                  Unconfirmed   a sidecar cannot confirm a drain; LeaveFirst follows
//   LeaveFirst   leaves the cluster while the      Drained       as in Withdraw
//                worker serves on                  PortsIdle     for 2 s the service ports have had no connection,
//                                                                etcd has been drained, and no sidecar was silent
//
// In any phase, the verdict Left says once that the task has left the cluster and etcd.
//
// A witness that is switched off (no gossip, no etcd) reports agreement.
#pragma once

#include <cstdint>
#include <optional>

#include "base/time.h"

namespace shoal::task {

class Drain final {
 public:
  enum class Phase : std::uint8_t { kNone, kStepAside, kWithdraw, kDepart, kLeaveFirst };
  enum class Verdict : std::uint8_t { kAside, kDrained, kUnconfirmed, kPortsIdle, kLeft };

  /// What the witnesses report now.
  struct Witnesses {
    bool sidecars_aside = false;  // Every live sidecar has put `unready` into force.
    bool sidecar_silent = false;  // One that the departure waits for has not answered it.
    bool etcd_aside = false;      // The readers of etcd have had time to send requests elsewhere.
    bool etcd_drained = false;    // That, and afterwards the worker had no request in flight.
    bool etcd_left = false;       // The keys are deleted, or etcd has had its time.
  };

  /// After each input to the supervisor, before its effects are carried out. The same phase again changes nothing.
  void set_phase(Instant now, Phase phase);

  /// The sidecars' one result for the present departure. Not `confirmed`: one of them cannot confirm a drain.
  void on_sidecars_drained(bool confirmed);
  /// When the service ports are to be checked for connections next.
  [[nodiscard]] Instant next_port_check() const { return next_port_check_; }
  /// `idle`: nobody is connected to any of them. False also where the kernel does not say.
  void on_port_check(Instant now, bool idle);
  void on_gossip_left();

  /// The next verdict for the supervisor. Call it after any change, until there is none.
  [[nodiscard]] std::optional<Verdict> poll(const Witnesses& witnesses);

 private:
  enum class Sidecars : std::uint8_t { kWaiting, kDrained, kCannotConfirm };
  enum class Leave : std::uint8_t { kMember, kLeftGossip, kReported };

  [[nodiscard]] std::optional<Verdict> judge(const Witnesses& witnesses) const;

  Phase phase_ = Phase::kNone;
  std::optional<Verdict> verdict_;  // Of this phase, once it is given.
  Sidecars sidecars_ = Sidecars::kWaiting;
  Leave leave_ = Leave::kMember;
  Instant next_port_check_ = kNever;
  std::uint32_t idle_checks_ = 0;  // In a row.
};

}  // namespace shoal::task
