#include "status/sidecar/sidecar_log.h"

#include "base/endpoint.h"

namespace shoal::status {
namespace {

constexpr std::string_view kPoolLeftOut =
    "HAProxy has died twice when it got servers of this pool, which is left out for a while; with `option "
    "external-check` in the backend, take `check` out of haproxy.backend.NAME.server_options";
constexpr std::string_view kPoolWithoutChecks =
    "HAProxy has died twice when it began to check the servers of this pool, which serve without a check from now on; "
    "with `option external-check` in the backend it always does: take that out, then restart the sidecar";
constexpr std::string_view kPoolBySlots =
    "the pool takes no servers at run time; the slots of its server-template are filled, and tasks' weights do not "
    "count there";
constexpr std::string_view kNoPersistence =
    "the backend's cookie keeps no client to its server; write `dynamic` behind it, and a dynamic-cookie-key";
constexpr std::string_view kForeignServer =
    "a server that is not shoal's has a task's address, and would go on getting requests when the task has ended; "
    "delete it, or let shoal take it over with haproxy.adopt";
constexpr std::string_view kSocketLevel =
    "HAProxy's socket is below level admin; give its `stats socket` line in haproxy.cfg `level admin`";

}  // namespace

void log_event(Log& log, const sidecar::Event& e, std::string_view socket, std::string_view version) {
  using Kind = sidecar::EventKind;
  const AddressText place = e.place.port == 0 ? AddressText() : to_text(e.place);
  const Field node{"node", e.node}, server{"server", e.server.view()}, pool{"pool", e.pool.view()};
  const Field addr{"addr", place}, at{"socket", socket}, reason{"reason", e.text}, answer{"haproxy", e.text};
  const Field tag{"tag", e.text.empty() ? std::string_view("(others)") : e.text.view()};
  const auto say_server = [&](std::string_view words) { log.info(words, {node, server, pool, addr, at}); };
  switch (e.kind) {
    case Kind::kStandingChanged: return;
    case Kind::kTaskAnnounced: return log.info("task announced", {node, pool, addr});
    case Kind::kServerAdded: return say_server("server added");
    case Kind::kServerInRotation: return say_server("server in rotation");
    case Kind::kServerOnStandby: return say_server("server on standby");
    case Kind::kSideEmpty:
      return log.warn("a share has no healthy server; other servers get its requests", {pool, tag, at});
    case Kind::kSideBack: return log.info("a share has a healthy server again", {pool, tag, at});
    case Kind::kSideSpills:
      return log.warn("share spills over",
                      {pool, tag, at, {"reason", "it has lost tasks, and the rest are overloaded"}});
    case Kind::kSpillEnded: return log.info("share no longer spills over", {pool, tag, at});
    case Kind::kRolledBackServes:
      return log.warn("rolled-back version serves", {{"backend", e.pool.view()},
                                                     tag,
                                                     at,
                                                     {"reason", "no other task can serve"},
                                                     {"fix", "start tasks of a good version"}});
    case Kind::kRolledBackIdle:
      return log.info("rolled-back version no longer serves", {{"backend", e.pool.view()}, tag, at});
    case Kind::kFewAfterRollback:
      return log.warn("too few tasks after a rollback",
                      {{"backend", e.pool.view()}, at, reason, {"fix", "start more tasks of the good version"}});
    case Kind::kChosenAwaited:
      return log.info("requests wait for the chosen version", {{"backend", e.pool.view()}, at});
    case Kind::kCensusTaken:
    case Kind::kShareLapsed: return;  // The class SidecarShares logs the outcome of these events.
    case Kind::kServerOut: return log.info("server out of rotation", {node, server, pool, addr, at, reason});
    case Kind::kServerDrained: return say_server("server drained");
    case Kind::kServerDeleted: return say_server("server deleted");
    case Kind::kSlotFreed: return say_server("slot free again");
    case Kind::kServerHeldByOperator: return say_server("server held by an operator; shoal leaves it as it is");
    case Kind::kServerHeld:
      return log.warn("server held in rotation although its task is called gone or unready",
                      {node, server, pool, addr, reason});
    case Kind::kServerHoldEnded: return log.info("server no longer held", {node, server, pool, addr, reason});
    case Kind::kServerEjected:
      return log.warn("server ejected", {node, server, pool, addr, at, reason, {"pause_ms", e.pause}});
    case Kind::kEjectionEnded: return log.info("server no longer ejected", {node, server, pool, addr, at, reason});
    // The next two events are logged at debug level, because they also change the task's status, and that change is
    // reported with a clearer explanation.
    case Kind::kServerRefused: return log.debug("server refused", {node, server, reason});
    case Kind::kServerUnreachable: return log.debug("connect failed", {node, addr, reason});

    case Kind::kForeignServer: return log.warn(kForeignServer, {server, pool, node, addr, at});
    case Kind::kForeignTaken: return say_server("taking over a server that is not shoal's (haproxy.adopt)");
    case Kind::kForeignKept:
      return log.warn("a server taken over stays in maintenance; take it out of haproxy.cfg",
                      {server, pool, at, answer});

    case Kind::kPoolLeftOut: return log.error(kPoolLeftOut, {pool, at});
    case Kind::kPoolWithoutChecks: return log.error(kPoolWithoutChecks, {pool, at});
    case Kind::kPoolBySlots:
      return log.warn(kPoolBySlots, {pool, at, answer, {"reason", "the backend does not support dynamic servers"}});
    case Kind::kPoolFault: return log.warn("HAProxy's configuration keeps tasks out", {at, reason});
    case Kind::kNoPersistence:
      return log.warn(kNoPersistence, {pool, at, {"reason", "cookie persistence does not work"}});

    case Kind::kHaproxyUp: return log.info("HAProxy connected", {at, {"version", e.text}});
    case Kind::kHaproxyReplaced:
      return log.warn("HAProxy was replaced; building the pool anew",
                      {at, {"version", e.text}, {"reason", "HAProxy restarted or reloaded; restoring its servers"}});
    // This event recurs with every connection attempt, so it is not logged here. The caller logs each outage once.
    case Kind::kHaproxyDown: return;
    case Kind::kHaproxyFault:
      return log.warn("known faults of this HAProxy", {at, {"version", version}, {"fault", e.text}});
    case Kind::kSocketLevel: return log.error(kSocketLevel, {at, {"socket_level", e.text}});
    case Kind::kOldProcess: return log.info("an old HAProxy process goes on until its last request", {at});
    case Kind::kOldProcessEnded: return log.info("old HAProxy process done", {at, reason});
    case Kind::kOldProcessGivenUp:
      return log.warn("old HAProxy process given up: it may still have requests", {at, reason});
    case Kind::kTaskWaits:
    case Kind::kTaskNeedsFix: {
      const bool needs_a_fix = e.kind == Kind::kTaskNeedsFix && !e.by_operator;
      return log.warn("task not in rotation", {node, pool, reason, {"needs_a_fix", needs_a_fix}});
    }
    case Kind::kWronglyFailed:
      return log.warn("gossip reports a task as failed, but it answers the sidecar",
                      {node, addr, {"fix", kOpenGossipPorts}});
    case Kind::kMembersFull: return log.warn("member refused: gossip.members_max is reached", {node});
  }
}

}  // namespace shoal::status
