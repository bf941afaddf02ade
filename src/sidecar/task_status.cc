#include "sidecar/task_status.h"

#include <algorithm>

#include "sidecar/table/explain.h"

namespace shoal::sidecar {
namespace {

using announce::Reason;
using announce::Standing;

/// Returns why the task's server is out of rotation. A cause in the task's own record takes precedence. Otherwise the
/// per-HAProxy decisions are consulted, because they also reflect what each HAProxy has observed.
Cause deciding_cause(const Shared& shared, std::span<const HaproxyInstance> proxies, const TaskRecord& record) {
  const ClaimState& claim = shared.registry.claim_of(record);
  const Candidate task = candidate_of(shared.now, record, claim, shared.options.policy);
  if (task.cause != Cause::kNone) return task.cause;
  if (task.ownership == Ownership::kOwned) return Cause::kNone;
  const bool is_closed = std::any_of(proxies.begin(), proxies.end(), [&](const HaproxyInstance& proxy) {
    const Server* const server = proxy.find(record);
    return server != nullptr && server->decision().cause == Cause::kUnconfirmed;
  });
  const bool is_overdue = claim.is_withheld(shared.now) || shared.now - kConfirmWithin >= claim.asked_since();
  return is_closed || is_overdue ? Cause::kUnconfirmed : Cause::kNone;
}

void explain_cause(Cause cause, const TaskRecord& record, const ClaimState& claim, bool is_attached,
                   Standing& standing) {
  if (cause == Cause::kKeyGone || cause == Cause::kKeyDeleted)
    return because(standing, Reason::kRetry, "its key is gone from etcd");
  if (cause == Cause::kLeft && record.token != 0)
    return because(standing, Reason::kRetry, "this member has left, or its token is revoked");
  if (cause == Cause::kFailed || cause == Cause::kLeft)
    return because(standing, Reason::kRetry, "gossip reports this member as failed or left");
  if (cause == Cause::kRejoined)
    return because(standing, Reason::kRetry, "this member had failed or left; announce again to return");
  if (cause == Cause::kSilent || cause == Cause::kUnconfirmed) return because(standing, Reason::kRetry, why_out(cause));
  if (cause == Cause::kTaken && (record.servable || record.token != 0)) {
    if (claim.is_displaced()) return because(standing, Reason::kFix, "a newer member has its gossip address");
    // An attached task becomes a waiter as soon as the holder responds, which may be after this answer.
    const bool will_wait = claim.reservation() == Reservation::kInUse && is_attached;
    if (claim.reservation() == Reservation::kUntilRestart || will_wait) {
      return because(standing, Reason::kFix, record.endpoint(), " belongs to another service; attach this task to ",
                     "another port, or restart it after that service has given the port up");
    }
    if (claim.reservation() == Reservation::kBriefly) {
      return because(standing, Reason::kRetry, "another service has just had ", record.endpoint(),
                     ", and may be restarting; an attached server gets the port 30 s after that service has left it");
    }
    // With tokens, the older task may be the one that keeps the address.
    because(standing, Reason::kFix, record.token != 0 ? "another" : "a newer", " task has announced the same address, ",
            record.endpoint());
  } else if (cause == Cause::kOperator) {
    because_an_operator(standing, "took it out of rotation (", record.wish, "); undo with `shoal ready ", record.node,
                        "`");
  } else if (cause == Cause::kUnready) {
    because(standing, Reason::kNone,
            standing.in_rotation ? "its worker is not ready; held in rotation by haproxy.removal_floor"
                                 : "its worker is unhealthy or restarting; see the task's log");
  }
}

/// Stores in `standing` the first reason why the server is not in the state that its task requested.
void explain_status(const Shared& shared, std::span<const HaproxyInstance> proxies, const TaskRecord& record,
                    Standing& standing) {
  const Objection objected = objection(record, shared.options.policy);
  if (shared.options.dry_run) {
    return because(standing, Reason::kNone,
                   "this sidecar is in dry-run mode (haproxy.dry_run): HAProxy is not changed");
  }
  if (!record.departs() && objected == Objection::kNameTaken && shared.registry.is_announced_twice(record)) {
    return because(standing, Reason::kFix, "the task has announced the backend `", record.announcement->pool,
                   "` twice; an unnamed backend means the sidecar's haproxy.backend");
  }
  if (!record.departs() && objected != Objection::kNone) {
    return explain_objection(record, shared.options.policy, objected, standing);
  }
  if (standing.proxies_up == 0) {
    because(standing, Reason::kRetry, "HAProxy is unreachable: ", shared.options.sockets[0], ": ",
            proxies[0].session().down_text());
    standing.is_haproxy_unreachable = true;
    return;
  }
  if (!record.departs()) {
    const bool is_attached = shared.registry.node_of(record).peer.worker == announce::WorkerKind::kAttached;
    explain_cause(deciding_cause(shared, proxies, record), record, shared.registry.claim_of(record), is_attached,
                  standing);
    if (!standing.reason_text.empty()) return;
    if (record.reachability.was_unreachable() && shared.options.policy.verify) return explain_reach(record, standing);
  }
  for (std::size_t i = 0; i < proxies.size() && standing.reason_text.empty(); ++i) {
    if (!proxies[i].session().is_up()) continue;
    proxies[i].status().explain(record, standing);
  }
}

/// Adds the information that a task needs to replace or stop its worker without failing requests.
void add_renewal_hints(const Shared& shared, std::span<const HaproxyInstance> proxies, const TaskRecord& record,
                       Standing& standing) {
  // Require two failed connects, because a single failure may be due to a lost packet.
  if (record.reachability.was_unreachable() && record.reachability.failures() > 1)
    standing.move = announce::MoveStage::kBlocked;
  if (shared.options.dry_run) standing.move = announce::MoveStage::kDone;
  const std::string_view backend = record.announcement->pool;
  const bool is_leaving = record.departs() || record.is_withdrawn || record.is_key_unready;
  if (is_leaving) standing.others = announce::Others::kServe;
  standing.holds = standing.proxies_up > 0;
  for (const HaproxyInstance& proxy : proxies) {
    if (shared.options.dry_run || !proxy.session().is_up() || !proxy.status().may_take(record)) continue;
    standing.holds = standing.holds && proxy.holds_requests(backend);
    if (is_leaving && proxy.reader().foreign_servers(backend) == 0 && !proxy.status().has_other_server(record))
      standing.others = announce::Others::kNone;
  }
}

}  // namespace

announce::Standing task_status(const Shared& shared, std::span<const HaproxyInstance> proxies, const TaskRecord& record,
                               const announce::Generation& generation) {
  Standing result;
  result.proxies_total = static_cast<std::uint32_t>(proxies.size());
  for (const HaproxyInstance& proxy : proxies) {
    result.proxies_up += proxy.session().is_up() ? 1 : 0;
    result.watch.id += proxy.session().watch_id();
    result.watch.processes += proxy.session().processes();
  }
  if (!record.announcement.exists()) {
    because(result, Reason::kRetry, "the sidecar has no announcement from this node");
    return result;
  }
  const bool is_current = record.announcement->generation.start_id == generation.start_id;
  const haproxy::ServerName name =
      is_current ? record.server
                 : shared.registry.server_name(record.node, generation.start_id, record.announcement->port);
  result.server = announce::ServerName(name.view());
  const bool is_ours = !is_current || !record.name_taken;
  const bool departs = record.departs();
  const auto was_up = [](const HaproxyInstance& proxy) { return proxy.session().was_up(); };
  result.in_rotation = is_current && is_ours && !departs && result.proxies_up > 0;
  // Start from "drained", which any HAProxy can veto below. The exception is when no HAProxy is connected and at least
  // one never has been. That HAProxy may be shutting down, with its socket closed but requests still in flight.
  result.out = result.drained = result.proxies_up > 0 || std::all_of(proxies.begin(), proxies.end(), was_up);
  for (const HaproxyInstance& proxy : proxies)
    proxy.status().add_to_status(result, record, is_ours ? name.view() : std::string_view(), is_current);
  if (!is_current) {
    if (generation.start_id < record.announcement->generation.start_id || record.is_present()) {
      because(result, Reason::kFix, "another instance of this node is active; give each its own node.name");
    }
    return result;
  }
  add_renewal_hints(shared, proxies, record, result);
  const bool is_ready = record.announcement->state == announce::TaskState::kReady;
  const bool is_settled = departs ? result.out : is_ready && result.in_rotation;
  if (!is_settled) explain_status(shared, proxies, record, result);
  if (shared.routes != nullptr && is_ready && !departs) shared.routes->amend(record, result);
  return result;
}

}  // namespace shoal::sidecar
