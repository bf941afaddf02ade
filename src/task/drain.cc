#include "task/drain.h"

#include "base/check.h"

namespace shoal::task {
namespace {

// Two seconds in all: a leave has been heard by then, and HAProxy has had time to send what it was about to.
constexpr Duration kPortCheckInterval = 500ms;
constexpr std::uint32_t kIdleChecksNeeded = 5;

}  // namespace

void Drain::set_phase(Instant now, Phase phase) {
  if (phase == phase_) return;
  phase_ = phase;
  verdict_.reset();
  idle_checks_ = 0;
  next_port_check_ = phase == Phase::kLeaveFirst ? now : kNever;
  // LeaveFirst continues the departure. Otherwise the result of an earlier one says nothing about this phase.
  if (phase != Phase::kLeaveFirst) sidecars_ = Sidecars::kWaiting;
}

void Drain::on_sidecars_drained(bool confirmed) {
  sidecars_ = confirmed ? Sidecars::kDrained : Sidecars::kCannotConfirm;
}

void Drain::on_port_check(Instant now, bool idle) {
  if (now < next_port_check_) return;
  idle_checks_ = idle ? idle_checks_ + 1 : 0;
  next_port_check_ = now + kPortCheckInterval;
}

void Drain::on_gossip_left() {
  if (leave_ == Leave::kMember) leave_ = Leave::kLeftGossip;
}

std::optional<Drain::Verdict> Drain::poll(const Witnesses& witnesses) {
  if (leave_ == Leave::kLeftGossip && witnesses.etcd_left) {
    leave_ = Leave::kReported;
    return Verdict::kLeft;
  }
  if (verdict_) return std::nullopt;
  // Idle ports stand in for a sidecar that cannot confirm, not for others whose HAProxy may still send requests.
  if (!witnesses.etcd_drained || witnesses.sidecar_silent) idle_checks_ = 0;
  verdict_ = judge(witnesses);
  return verdict_;
}

std::optional<Drain::Verdict> Drain::judge(const Witnesses& witnesses) const {
  const bool all_drained = sidecars_ == Sidecars::kDrained && witnesses.etcd_drained;
  switch (phase_) {
    case Phase::kNone: return std::nullopt;
    case Phase::kStepAside:
      if (witnesses.sidecars_aside && witnesses.etcd_aside) return Verdict::kAside;
      return std::nullopt;
    case Phase::kWithdraw:
      if (sidecars_ == Sidecars::kWaiting || !witnesses.etcd_drained) return std::nullopt;
      return all_drained ? Verdict::kDrained : Verdict::kUnconfirmed;
    case Phase::kDepart:
      if (all_drained) return Verdict::kDrained;
      // Without waiting for etcd: such a sidecar goes on sending requests until it hears the leave.
      if (sidecars_ == Sidecars::kCannotConfirm) return Verdict::kUnconfirmed;
      return std::nullopt;
    case Phase::kLeaveFirst:
      if (all_drained) return Verdict::kDrained;
      if (idle_checks_ >= kIdleChecksNeeded) return Verdict::kPortsIdle;
      return std::nullopt;
  }
  SHOAL_UNREACHABLE();
}

}  // namespace shoal::task
