// Decides when a worker can be stopped without losing requests. If a sidecar fails to take the server out of rotation,
// the task "blocks" connections: its listening socket drops new connections, so that HAProxy's health check fails.
#include "task/drain.h"

#include <utility>

#include "base/check.h"

namespace shoal::task {
namespace {

// The worker's connections are normally polled every kPortCheckInterval. Once the drain is waiting only for requests to
// finish, polling speeds up to kDecisiveCheckInterval, because any delay then lengthens the drain.
constexpr Duration kPortCheckInterval = 100ms;
constexpr Duration kDecisiveCheckInterval = 25ms;
// The task waits this long for the sidecars before it blocks connections. Each sidecar has been asked three times by
// then, so a single lost datagram cannot cause a block, which would delay requests.
constexpr Duration kBlockAfter = 2s;
// With a plain (not JSON) etcd value, the task waits at least this long before it blocks connections.
//
// A plain value cannot say "draining", so the task deletes its key and reports the stop in a separate flag. A sidecar
// that misses the flag, as older releases do, takes the stop for a failure. If most tasks seem to fail at once, that
// sidecar deliberately keeps some of them in rotation until the others have exited. Blocking during that time fails
// requests unless HAProxy has `option redispatch`, as was seen with a wait of 3 s.
//
// The value is the default drain time (20 s), minus kCheckFailsWithin, minus 5 s for requests to finish.
constexpr Duration kBlockHeldAfter = 9s;
// HAProxy marks a blocked server down within this time. With the default server options, it takes up to 2 s until the
// next check, and then three checks time out after 1 s each.
constexpr Duration kCheckFailsWithin = 6s;
// The ports count as idle after this long without a connection. By then the sidecars have learned that the task left
// the cluster, and HAProxy has sent its pending requests.
constexpr Duration kUnconnectedFor = 2s;
// A steady stream of short requests may never leave the worker idle. These limits end the wait for an idle moment,
// while the task is still in rotation and after it has left rotation, respectively. Shorter limits would interrupt more
// requests, and longer limits would delay the worker's replacement.
constexpr Duration kBusyInRotationFor = 2s;
constexpr Duration kBusyWithdrawnFor = 5s;

bool has_lasted(Instant since, Duration duration, Instant now) { return since != kNever && now - since >= duration; }

}  // namespace

void Drain::set_phase(Instant now, Phase phase) {
  if (phase == phase_) return;
  const auto is_withdrawal = [](Phase p) { return p == Phase::kWithdraw || p == Phase::kWithdrawn; };
  // Discard the sidecars' result unless the new phase continues the same drain.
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
  if (!witnesses_.sidecar_lost && !is_reader_lost_) return {usual, usual, is_decisive_};
  // A HAProxy whose sidecar has disappeared keeps sending requests over its existing connections until its health check
  // fails. Until then, every open connection counts as a request.
  return {usual, has_check_failed(now) ? Evidence::kLikely : Evidence::kOpen, is_decisive_};
}

void Drain::on_port_check(Instant now, const Traffic& traffic) {
  if (now < next_port_check_) return;
  traffic_ = traffic;
  const bool may_be_held = !witnesses_.etcd_says_draining && now - began_ < kBlockHeldAfter;
  // If requests keep arriving during a permanent stop, assume that a sidecar which reads etcd has died. This does not
  // hold during a restart, when a sidecar that is short of servers may keep this server in rotation on purpose.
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
  // If a sidecar is unable to confirm drains, idle ports count as its confirmation. But more requests may still arrive
  // until every sidecar has responded and the programs that read etcd have had time to react, so idle time does not
  // count before then.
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
  // An outcome normally ends its phase, so no second outcome is reported. kWithdraw is the exception. If a planned
  // replacement of the worker turns into a restart, the phase stays the same, and the restart needs an outcome too.
  is_judged_ = verdict.has_value() && phase_ != Phase::kWithdraw;
  return verdict;
}

std::optional<Drain::Outcome> Drain::judge(Instant now) const {
  if (phase_ == Phase::kStepAside || phase_ == Phase::kInRotation) {
    if (witnesses_.sidecars_aside && witnesses_.etcd_aside) return Outcome::kAside;
  }
  // Do not wait for etcd here. A sidecar that cannot confirm drains keeps the server in rotation until the task leaves
  // the cluster, which this outcome triggers.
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
    // No client is connected and the block keeps new clients out, so the worker can be replaced without the sidecars'
    // confirmation. A permanent stop keeps waiting instead, because once the task has exited, it cannot tell a
    // returning sidecar to remove its server.
    if (has_check_failed(now) && !block_failed_ && !traffic_->has_connection) return Outcome::kUnconfirmed;
  }
  if (phase_ == Phase::kLeaveFirst && has_lasted(unconnected_since_, kUnconnectedFor, now)) return Outcome::kPortsIdle;
  return std::nullopt;
}

}  // namespace shoal::task
