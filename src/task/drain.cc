#include "task/drain.h"

#include <utility>

#include "base/check.h"

namespace shoal::task {
namespace {

constexpr Duration kPortCheckInterval = 100ms;
constexpr Duration kDecisiveCheckInterval = 25ms;
// A sidecar has been asked three times by then. A block delays requests, so a lost datagram must not cause one.
constexpr Duration kBlockAfter = 2s;
// A plain etcd value cannot say "draining", so the floor of a sidecar that misses the task's flag, as older releases
// do, may hold the server until other stopping tasks have ended. A block would fail those requests, so it comes late.
// A drain of 20 s still has time for HAProxy's check to fail and for requests of 5 s.
constexpr Duration kBlockHeldAfter = 9s;
// With the default server options: 2 s until the next check, and three that time out after 1 s.
constexpr Duration kCheckFailsWithin = 6s;
// A leave has been heard by then, and HAProxy has had time to send what it was about to.
constexpr Duration kUnconnectedFor = 2s;
constexpr Duration kBusyInRotationFor = 2s;
constexpr Duration kBusyWithdrawnFor = 5s;

bool has_lasted(Instant since, Duration duration, Instant now) { return since != kNever && now - since >= duration; }

}  // namespace

void Drain::set_phase(Instant now, Phase phase) {
  if (phase == phase_) return;
  const auto is_withdrawal = [](Phase p) { return p == Phase::kWithdraw || p == Phase::kWithdrawn; };
  // The result of an earlier departure says nothing about this one.
  const bool continues = phase == Phase::kLeaveFirst || (is_withdrawal(phase) && is_withdrawal(phase_));
  if (!continues) sidecars_ = Sidecars::kWaiting;
  const bool was_departing = is_departing();
  phase_ = phase;
  if (!was_departing || !is_departing()) {
    began_ = now;
    blocked_since_ = kNever;
    block_failed_ = is_reader_lost_ = false;
  }
  is_judged_ = is_decisive_ = false;
  traffic_.reset();
  decisive_since_ = only_short_since_ = unconnected_since_ = kNever;
  next_port_check_ = phase == Phase::kNone || phase == Phase::kWithdrawn ? kNever : now + kPortCheckInterval;
}

void Drain::on_sidecars_drained(bool confirmed) {
  sidecars_ = confirmed ? Sidecars::kDrained : Sidecars::kCannotConfirm;
}

void Drain::on_gossip_left() {
  if (leave_ == Leave::kMember) leave_ = Leave::kLeftGossip;
}

bool Drain::have_senders_stopped() const {
  if (!is_departing() || !witnesses_.etcd_aside) return false;
  if (witnesses_.sidecar_awaited) return false;
  return sidecars_ == Sidecars::kDrained || (sidecars_ == Sidecars::kCannotConfirm && phase_ == Phase::kWithdraw);
}

bool Drain::has_check_failed(Instant now) const { return has_lasted(blocked_since_, kCheckFailsWithin, now); }

Drain::Criteria Drain::criteria(Instant now) const {
  if (!is_departing()) return {Evidence::kCurrent, Evidence::kCurrent, is_decisive_};
  const bool is_confirmed = !witnesses_.uses_etcd && sidecars_ != Sidecars::kCannotConfirm;
  const Evidence usual = is_confirmed ? Evidence::kClear : Evidence::kLikely;
  if (witnesses_.sidecar_unsure) return {usual, Evidence::kOpen, is_decisive_};
  if (!witnesses_.sidecar_lost) return {usual, usual, is_decisive_};
  // Until its check has failed, that HAProxy sends new requests over the connections that it has.
  return {usual, has_check_failed(now) ? Evidence::kLikely : Evidence::kOpen, is_decisive_};
}

void Drain::on_port_check(Instant now, const Traffic& traffic) {
  if (now < next_port_check_) return;
  traffic_ = traffic;
  const bool may_be_held = !witnesses_.etcd_says_draining && now - began_ < kBlockHeldAfter;
  // Only in a stop. In a withdrawal the floor may hold the server on purpose, and a new worker is to serve there.
  const bool is_stop_overdue =
      phase_ >= Phase::kDepart && !may_be_held && has_lasted(decisive_since_, kBlockAfter, now);
  is_reader_lost_ = is_reader_lost_ || (witnesses_.uses_etcd && is_stop_overdue && traffic.has_fresh_request);
  only_short_since_ = is_decisive_ && !traffic.has_long_request ? earlier(only_short_since_, now) : kNever;
  unconnected_since_ = traffic.has_connection ? kNever : earlier(unconnected_since_, now);
  next_port_check_ = now + (is_decisive_ ? kDecisiveCheckInterval : kPortCheckInterval);
}

void Drain::follow_senders(Instant now) {
  const bool is_overdue = is_departing() && now - began_ >= kBlockAfter;
  const bool blocks = witnesses_.sidecar_lost ? is_overdue || have_senders_stopped() || blocks_connections()
                                              : is_reader_lost_ || (is_overdue && !witnesses_.sidecars_aside);
  const bool begins_to_block = blocks && !blocks_connections();
  blocked_since_ = blocks ? earlier(blocked_since_, now) : kNever;

  const bool is_decisive = phase_ == Phase::kInRotation || have_senders_stopped();
  const bool became_decisive = !std::exchange(is_decisive_, is_decisive) && is_decisive;
  decisive_since_ = is_decisive ? earlier(decisive_since_, now) : kNever;
  if (became_decisive || begins_to_block) {  // A request may have come since the last check.
    traffic_.reset();
    next_port_check_ = now;
  }
  // Idle ports stand in for a sidecar that cannot confirm, not for others whose HAProxy may still send requests.
  if (!witnesses_.etcd_aside || witnesses_.sidecar_silent) unconnected_since_ = kNever;
}

std::optional<Drain::Outcome> Drain::poll(Instant now, const Witnesses& witnesses) {
  if (leave_ == Leave::kLeftGossip && witnesses.etcd_left) {
    leave_ = Leave::kReported;
    return Outcome::kLeft;
  }
  if (is_judged_) return std::nullopt;
  witnesses_ = witnesses;
  follow_senders(now);
  const std::optional<Outcome> verdict = judge(now);
  traffic_.reset();
  // A withdrawal goes on where the worker that was to be renewed has to be restarted instead.
  is_judged_ = verdict.has_value() && phase_ != Phase::kWithdraw;
  return verdict;
}

std::optional<Drain::Outcome> Drain::judge(Instant now) const {
  if (phase_ == Phase::kStepAside || phase_ == Phase::kInRotation) {
    if (witnesses_.sidecars_aside && witnesses_.etcd_aside) return Outcome::kAside;
  }
  // Without waiting for etcd: such a sidecar goes on sending requests until it hears the leave.
  if (phase_ == Phase::kDepart && sidecars_ == Sidecars::kCannotConfirm) return Outcome::kUnconfirmed;
  if (!traffic_) return std::nullopt;
  if (is_decisive_ && traffic_->requests == 0) {
    return sidecars_ == Sidecars::kCannotConfirm ? Outcome::kUnconfirmed : Outcome::kDrained;
  }
  if (phase_ == Phase::kInRotation && has_lasted(only_short_since_, kBusyInRotationFor, now)) {
    return Outcome::kStillBusy;
  }
  if (phase_ == Phase::kWithdraw) {
    if (has_lasted(only_short_since_, kBusyWithdrawnFor, now)) return Outcome::kStillBusy;
    // Nobody is connected and nobody can connect. A stop waits on, so that a sidecar that returns can be told.
    if (has_check_failed(now) && !block_failed_ && !traffic_->has_connection) return Outcome::kUnconfirmed;
  }
  if (phase_ == Phase::kLeaveFirst && has_lasted(unconnected_since_, kUnconnectedFor, now)) return Outcome::kPortsIdle;
  return std::nullopt;
}

}  // namespace shoal::task
