#include "sidecar/table/explain.h"

#include "haproxy/runtime/refusals.h"

namespace shoal::sidecar {
namespace {

using announce::Reason;
using announce::Standing;

/// Sanitizes a name received from the network. Characters that could disturb a log or a terminal become '?'.
FixedString<79> printable_name(std::string_view name) {
  FixedString<79> out;
  for (const char& c : name) append_cut(out, std::string_view(c > ' ' && c <= '~' ? &c : "?", 1));
  return out;
}

/// Returns as many of the comma-separated rules as fit, followed by "..." if some were cut.
FixedString<140> some_of(std::string_view rules) {
  constexpr std::string_view kMore = "...";
  FixedString<140> out;
  if (rules.empty()) rules = "nobody";
  if (out.assign(rules)) return out;
  const std::size_t end = rules.substr(0, out.capacity() - kMore.size()).rfind(", ");
  if (end != std::string_view::npos) out.assign_cut(rules.substr(0, end + 2));
  SHOAL_ASSERT(out.append(kMore));
  return out;
}

}  // namespace

const char* pool_setting(const TaskRecord& record) {
  return record.by_key ? "\"backend\" in the key's value" : "task.backend";
}

void explain_objection(const TaskRecord& record, const Policy& policy, Objection objection, Standing& standing) {
  const auto fix = [&](const auto&... parts) { because(standing, Reason::kFix, parts...); };
  const auto pool = printable_name(record.announcement->pool);
  const IpAddress& addr = record.membership.address();
  const auto address = record.by_key ? joined("the address ", addr, " in etcd") : joined("the member's address ", addr);
  switch (objection) {
    case Objection::kNone: return;
    case Objection::kNotAMember:
      return because(standing, Reason::kRetry, "the sidecar does not know this node as a member yet");
    case Objection::kBadPort: return fix("the announced port is 0; it must be 1 to 65535");
    case Objection::kBadPool:
      return fix("`", pool, "` cannot be the name of a HAProxy backend: 1 to 64 of A-Z a-z 0-9 _ . : -; set ",
                 pool_setting(record));
    case Objection::kPoolNotAllowed: {
      FixedString<200> allowed;
      for (const auto& name : policy.pools) {
        if (!allowed.append(" ") || !allowed.append(name.view())) break;
      }
      return fix("the backend `", pool, "` is not in the sidecar's haproxy.backends (", allowed, " ); set ",
                 pool_setting(record), " to one of them");
    }
    case Objection::kBadAddress:
      return fix(address, " is not a valid server address; ", record.by_key ? "register" : "set gossip.advertise to",
                 " one that HAProxy can reach");
    case Objection::kLoopback:
      if (!record.by_key) return fix(address, " is not a valid server address", kLoopbackNeedsLocal);
      return fix(address, " is loopback, so HAProxy would connect to its own host; ",
                 "register one that HAProxy can reach");
    case Objection::kRoutesRefused: return fix("its routes are refused");  // RouteJudge::amend() adds the details.
    case Objection::kCannotProtect:
      return fix("the task has the route option auth or allow, which only `shoal proxy` enforces",
                 record.by_key ? ", or \"route_options\" that cannot be read" : "", "; use a proxy, or ",
                 "remove the option and protect the backend `", pool, "` in haproxy.cfg");
    case Objection::kNameTaken: return fix("another node's server has the same name in HAProxy; set another node.name");
    case Objection::kMemberNotAllowed:
      return fix(record.by_key ? "the address " : "the member at ", addr, " may not join the backend `", pool,
                 "`: the sidecar's haproxy.backend.NAME.members has ",
                 some_of(policy.members.rules_text(record.announcement->pool)),
                 record.by_key ? ", and tags do not apply to etcd keys" : "", "; change that list, or set ",
                 pool_setting(record), " to another");
  }
}

std::string_view why_out(Cause cause) {
  switch (cause) {
    case Cause::kNone: return "it is being reconfigured";
    case Cause::kStopping: return "its task is stopping";
    case Cause::kStopped: return "its task has stopped";
    case Cause::kWithdrawn: return "temporarily withdrawn by its task";
    case Cause::kKeyDeleted: return "its task has deleted its key to leave";
    case Cause::kKeyGone: return "its key is gone from etcd";
    case Cause::kFailed: return "gossip reports its task as failed";
    case Cause::kLeft: return "its task has left the cluster";
    case Cause::kOperator: return "an operator took it out";
    case Cause::kRejoined: return "its task rejoined, and has not announced itself again";
    case Cause::kSilent: return "its host does not answer";
    case Cause::kExited: return "its task exited unexpectedly";
    case Cause::kNotAllowed: return "it is no longer allowed in this backend";
    case Cause::kTaken: return "another task has its address and port";
    case Cause::kUnconfirmed: return "its task does not answer, and its address may have been reused";
    case Cause::kUnready: return "its worker is not ready";
    case Cause::kSuperseded: return "its task has another server now";
    case Cause::kMoved: return "its task has moved to another port";
    case Cause::kUnclaimed: return "no known task owns it";
    case Cause::kEjected: return "it is ejected (haproxy.eject)";
    case Cause::kWithheld: return "its route options auth and allow are not in force";
    case Cause::kStandby: return "its share is 0%, and the rule moves clients or its version has stood in";
  }
  SHOAL_UNREACHABLE();
}

announce::ReasonText needs_admin_level_text(std::string_view socket) {
  return joined<announce::ReasonText>("HAProxy's socket ", socket, " is below level admin; write `stats socket ",
                                      socket, " level admin` in haproxy.cfg");
}

void explain_reach(const TaskRecord& record, Standing& standing) {
  const auto fix = [&](auto fault, auto cure) { because(standing, Reason::kFix, record.endpoint(), fault, cure); };
  switch (record.reachability.result()) {
    case ConnectResult::kConnected: return;
    case ConnectResult::kRefused:
      return fix(" cannot be reached from the proxy: connection refused; ",
                 record.endpoint().addr.is_loopback()
                     ? "check that the worker listens on that address and port"
                     : "check that the worker listens on that port, and not only on loopback; if everything runs on "
                       "one machine, start the proxy and the task with --local instead");
    case ConnectResult::kTimedOut:
      return fix(" cannot be reached from the proxy: timed out; ",
                 "open the port in the task's firewall or security group");
    case ConnectResult::kUnreachable:
      return fix(" cannot be reached from the proxy: no route to host; ",
                 "set gossip.advertise to an address in the proxy's network");
  }
}

void explain_refusal(const Server& server, bool has_slots, std::string_view socket, Standing& standing) {
  using haproxy::Outcome;
  const Outcome why = server.retry.refusal();
  const std::string_view text = server.retry.refusal_text();
  if (why == Outcome::kNoSuchBackend) {
    return because(standing, Reason::kFix, "HAProxy has no backend `", server.backend,
                   "`; add it to haproxy.cfg or set task.backend to one that exists");
  }
  if (why == Outcome::kPermissionDenied) return because(standing, Reason::kFix, needs_admin_level_text(socket));
  // The next three refusals come from shoal, not from HAProxy. If all `server-template` slots are taken, a retry can
  // succeed, because a slot becomes free when another task stops.
  if (why == Outcome::kNoSlot) return because(standing, has_slots ? Reason::kRetry : Reason::kFix, text);
  if (why == Outcome::kLeftOut) return because(standing, Reason::kRetry, text);
  if (why == Outcome::kWouldCrash) return because(standing, Reason::kFix, text);
  because(standing, Reason::kFix, "HAProxy refused the server: ", text, "; ", haproxy::cure_of(text));
}

}  // namespace shoal::sidecar
