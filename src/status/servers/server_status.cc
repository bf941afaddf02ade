#include "status/servers/server_status.h"

#include "base/check.h"

namespace shoal::status {
namespace {

using admin::ServerState;
using admin::Severity;

ServerState state_over_proxies(const ProxyTally& proxies, ServerState if_idle) {
  const bool wants_requests = if_idle == ServerState::kWaiting || if_idle == ServerState::kRefused;
  return state_of({.is_ejected = proxies.is_ejected && proxies.in_rotation == 0,
                   .is_held = proxies.is_held,
                   .is_serving = proxies.in_rotation > 0,
                   .is_standby = proxies.standby + proxies.excused > 0 && if_idle == ServerState::kWaiting,
                   .is_draining = (proxies.requests_now > 0 || proxies.is_in_old_process) && !wants_requests},
                  if_idle);
}

/// Computes the status of a server that belongs to a known task.
class OwnedServer {
 public:
  OwnedServer(const ServerFacts& facts, const OwnerFacts& task)
      : proxies_(facts.proxies), task_(task), by_hand_(facts.by_hand) {}

  [[nodiscard]] ServerStatus status() const {
    const ServerState state = choose_state();
    return {state, choose_reason(state), choose_severity(state), !task_.has_ended && !task_.is_ready};
  }

 private:
  [[nodiscard]] bool has_told_reason() const { return !task_.standing.reason_text.empty(); }
  [[nodiscard]] bool is_key_draining() const { return by_hand_ && task_.departs && !has_told_reason(); }
  [[nodiscard]] bool is_intended() const { return task_.standing.by_operator || is_key_draining(); }
  [[nodiscard]] bool needs_a_fix() const { return announce::needs_a_fix(task_.standing.reason, is_intended()); }
  [[nodiscard]] bool is_leaving() const { return task_.has_ended || task_.departs; }
  /// Returns true if a running task has taken its server out of rotation ("withdrawn" it) while the worker is
  /// suspended, restarting or being replaced.
  [[nodiscard]] bool is_withdrawn() const { return !task_.has_ended && task_.departs && !task_.is_etcd_key; }

  [[nodiscard]] ServerState state_if_idle() const {
    if (task_.has_ended && !(task_.is_etcd_key && by_hand_)) return ServerState::kGone;
    if (needs_a_fix() && !is_leaving()) return ServerState::kRefused;
    if (by_hand_ || is_leaving() || !task_.is_ready || task_.is_host_silent) return ServerState::kOut;
    return ServerState::kWaiting;
  }

  [[nodiscard]] ServerState choose_state() const {
    if (task_.standing.lacks_route && !task_.has_ended) {
      return needs_a_fix() ? ServerState::kRefused : ServerState::kWaiting;
    }
    return state_over_proxies(proxies_, state_if_idle());
  }

  /// Returns ReasonCode::kNone only if the sidecar reports to the task that its server is in rotation.
  [[nodiscard]] ReasonCode choose_reason(ServerState state) const {
    if (proxies_.is_held) {
      return proxies_.in_rotation + proxies_.standby == 0 ? ReasonCode::kHeldButDown : ReasonCode::kHeld;
    }
    const bool was_killed = task_.has_lost_lifeline && state == ServerState::kGone;
    if (was_killed && !is_intended() && !needs_a_fix()) return ReasonCode::kLeaving;
    if (has_told_reason()) return ReasonCode::kToldToTask;
    if (is_key_draining()) return ReasonCode::kKeyDraining;
    if (task_.has_role && (state == ServerState::kStandby || task_.standing.in_rotation)) return ReasonCode::kRole;
    if (state == ServerState::kStandby) return task_.awaits_tags ? ReasonCode::kTagsMissing : ReasonCode::kZeroShare;
    if (is_withdrawn()) return ReasonCode::kWithdrawn;
    if (is_leaving()) return ReasonCode::kLeaving;
    if (task_.standing.in_rotation) return ReasonCode::kNone;
    return task_.is_being_probed ? ReasonCode::kBeingProbed : ReasonCode::kBeingAdded;
  }

  [[nodiscard]] std::optional<Severity> choose_severity(ServerState state) const {
    if (is_intended()) return Severity::kInfo;
    if (state == ServerState::kRefused) return Severity::kError;
    // An unreachable HAProxy is reported separately, so it does not cause a warning for each server.
    const bool is_stuck = task_.standing.proxies_up > 0 && !is_leaving() &&
                          (task_.standing.reason == announce::Reason::kRetry || !task_.is_ready);
    // Replacing a worker withdraws its server on purpose while the requests drain. So warn only if the server is still
    // withdrawn after it has drained.
    const bool stays_withdrawn = is_withdrawn() && state == ServerState::kOut;
    if (proxies_.is_held || needs_a_fix() || is_stuck || stays_withdrawn) return Severity::kWarning;
    return std::nullopt;
  }

  const ProxyTally& proxies_;
  const OwnerFacts& task_;
  const bool by_hand_;
};

ServerStatus status_of_unclaimed(const ProxyTally& proxies) {
  ServerStatus out;
  out.state = state_over_proxies(proxies, proxies.standby > 0 ? ServerState::kWaiting : ServerState::kGone);
  out.reason = ReasonCode::kUnclaimed;
  if (proxies.is_held) out.severity = Severity::kWarning;
  return out;
}

std::string main_reason_text(ReasonCode reason, const ReasonDetails& details) {
  const std::string rule = details.share_rule ? "; the rule is " + *details.share_rule : "";
  const std::string rollback =
      details.is_rolled_back ? "; its version is rolled back, and serves only if no other can" : "";
  switch (reason) {
    case ReasonCode::kNone: return {};
    case ReasonCode::kToldToTask: return details.told_to_task;
    case ReasonCode::kKeyDraining: return "an operator or its task has set its key in etcd to draining";
    case ReasonCode::kRole: return details.role;
    case ReasonCode::kTagsMissing: return "its tags from ECS are missing, so its share is not known" + rule;
    case ReasonCode::kZeroShare: return "its share of the requests is 0% (`shoal share`)" + rollback + rule;
    case ReasonCode::kHeld: return details.why_out + "; haproxy.removal_floor keeps it";
    case ReasonCode::kHeldButDown:
      return details.why_out + "; haproxy.removal_floor keeps it, but HAProxy's health check has marked it down";
    case ReasonCode::kWithdrawn: return "withdrawn by its task: the worker is stopped, restarting or not listening";
    case ReasonCode::kLeaving: return details.why_out;
    case ReasonCode::kBeingProbed: return "the sidecar is trying to connect to it";
    case ReasonCode::kBeingAdded: return "it is being put into rotation";
    case ReasonCode::kUnclaimed: return "no known task owns it";
    case ReasonCode::kBadTraffic: return details.traffic;
  }
  SHOAL_UNREACHABLE();
}

}  // namespace

ServerState state_of(const ServerActivity& activity, ServerState if_idle) {
  if (activity.is_ejected) return ServerState::kEjected;
  if (activity.is_held) return ServerState::kHeld;
  if (activity.is_serving) return ServerState::kServing;
  if (activity.is_standby) return ServerState::kStandby;
  return activity.is_draining ? ServerState::kDraining : if_idle;
}

ServerStatus status_of(const ServerFacts& facts) {
  ServerStatus out = facts.owner ? OwnedServer(facts, *facts.owner).status() : status_of_unclaimed(facts.proxies);
  if (facts.proxies.traffic_severity) {
    if (!out.severity) out.reason = ReasonCode::kBadTraffic;
    if (out.state != ServerState::kRefused) out.severity = facts.proxies.traffic_severity;
  }
  return out;
}

std::string reason_text(ReasonCode reason, const ReasonDetails& details) {
  std::string text = main_reason_text(reason, details);
  if (reason != ReasonCode::kBadTraffic && !details.traffic.empty()) text.append("; ").append(details.traffic);
  return text;
}

}  // namespace shoal::status
