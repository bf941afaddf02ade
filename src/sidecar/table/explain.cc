#include "sidecar/table/explain.h"

#include <cstdarg>
#include <cstdio>

#include "haproxy/runtime/refusals.h"

namespace shoal::sidecar {
namespace {

struct Printable {
  char text[80] = {};
  /// Of anything from the wire: what could disturb a log or a terminal becomes '?'.
  explicit Printable(std::string_view from) {
    std::size_t size = 0;
    for (const char c : from.substr(0, sizeof text - 1)) text[size++] = c > ' ' && c <= '~' ? c : '?';
  }
};

}  // namespace

using announce::Reason;
using announce::Standing;

void because(Standing& standing, Reason reason, const char* format, ...) {
  char text[announce::ReasonText::capacity() + 1];
  va_list arguments;
  va_start(arguments, format);
  std::vsnprintf(text, sizeof text, format, arguments);
  va_end(arguments);
  standing.reason = reason;
  standing.reason_text.assign_cut(text);
}

/// As many of them as there is room for.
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

/// Where a pool is chosen.
const char* pool_setting(const TaskRecord& record) {
  return record.by_key ? "\"backend\" in the key's value" : "task.backend";
}

void explain_objection(const TaskRecord& record, const Policy& policy, Objection objection, Standing& standing) {
  const Printable pool(record.announcement->pool);
  const AddressText addr = to_text(record.membership.address());
  const int size = static_cast<int>(addr.size());
  switch (objection) {
    case Objection::kNone: return;
    case Objection::kNotAMember:
      return because(standing, Reason::kRetry, "the sidecar does not know this node as a member yet");
    case Objection::kBadPort:
      return because(standing, Reason::kFix, "the announced port is %u; it must be 1 to 65535",
                     record.announcement->port);
    case Objection::kBadPool:
      return because(standing, Reason::kFix,
                     "`%s` cannot be the name of a HAProxy backend: 1 to 64 of A-Z a-z 0-9 _ . : -; set %s", pool.text,
                     pool_setting(record));
    case Objection::kPoolNotAllowed: {
      FixedString<200> allowed;
      for (const auto& name : policy.pools) {
        if (!allowed.append(" ") || !allowed.append(name.view())) break;
      }
      return because(standing, Reason::kFix,
                     "the backend `%s` is not in the sidecar's haproxy.backends (%.*s ); set %s to one of them",
                     pool.text, static_cast<int>(allowed.size()), allowed.view().data(), pool_setting(record));
    }
    case Objection::kBadAddress:
      if (record.by_key) {
        return because(standing, Reason::kFix,
                       "the address %.*s in etcd is not a valid server address; register one that HAProxy can reach",
                       size, addr.view().data());
      }
      return because(
          standing, Reason::kFix,
          "the member's address %.*s is not a valid server address; set gossip.advertise to one that HAProxy can reach",
          size, addr.view().data());
    case Objection::kLoopback:
      if (record.by_key) {
        return because(standing, Reason::kFix,
                       "the address %.*s in etcd is loopback, so HAProxy would connect to its own host; register one "
                       "that HAProxy can reach",
                       size, addr.view().data());
      }
      return because(standing, Reason::kFix,
                     "the member's address %.*s is loopback, so HAProxy would connect to its own host; join by an "
                     "address of this machine instead of localhost, or set gossip.advertise",
                     size, addr.view().data());
    case Objection::kNameTaken:
      return because(standing, Reason::kFix,
                     "another node's server has the same name in HAProxy; set another node.name");
    case Objection::kMemberNotAllowed: {
      const auto rules = some_of(policy.members.rules_text(record.announcement->pool));
      return because(standing, Reason::kFix,
                     "%s %.*s may not join the backend `%s`: the sidecar's haproxy.backend.NAME.members has %.*s%s; "
                     "change that list, or set %s to another",
                     record.by_key ? "the address" : "the member at", size, addr.view().data(), pool.text,
                     static_cast<int>(rules.size()), rules.view().data(),
                     record.by_key ? ", and tags do not apply to etcd keys" : "", pool_setting(record));
    }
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
    case Cause::kUnclaimed: return "no known task owns it";
    case Cause::kEjected: return "it is ejected (haproxy.eject)";
    case Cause::kStandby: return "its share is 0%, and the rule moves clients";
  }
  SHOAL_UNREACHABLE();
}

void explain_reach(const TaskRecord& record, Standing& standing) {
  const AddressText place = to_text(record.endpoint());
  const int size = static_cast<int>(place.size());
  switch (record.reachability.result()) {
    case ConnectResult::kConnected: return;
    case ConnectResult::kRefused:
      return because(standing, Reason::kFix,
                     "%.*s cannot be reached from the proxy: connection refused; check that the worker listens on that "
                     "port, and not only on loopback",
                     size, place.view().data());
    case ConnectResult::kTimedOut:
      return because(
          standing, Reason::kFix,
          "%.*s cannot be reached from the proxy: timed out; open the port in the task's firewall or security group",
          size, place.view().data());
    case ConnectResult::kUnreachable:
      return because(standing, Reason::kFix,
                     "%.*s cannot be reached from the proxy: no route to host; set gossip.advertise to an address in "
                     "the proxy's network",
                     size, place.view().data());
  }
}

void explain_refusal(const Server& server, bool has_slots, std::string_view socket, Standing& standing) {
  const int pool_size = static_cast<int>(server.backend.view().size());
  const int text_size = static_cast<int>(server.retry.refusal_text().size());
  const char* pool = server.backend.view().data();
  switch (server.retry.refusal()) {
    case haproxy::Outcome::kNoSuchBackend:
      return because(standing, Reason::kFix,
                     "HAProxy has no backend `%.*s`; add it to haproxy.cfg or set task.backend to one that exists",
                     pool_size, pool);
    case haproxy::Outcome::kPermissionDenied:
      return because(standing, Reason::kFix,
                     "HAProxy's socket %.*s is below level admin; write `stats socket %.*s level admin` in haproxy.cfg",
                     static_cast<int>(socket.size()), socket.data(), static_cast<int>(socket.size()), socket.data());
    case haproxy::Outcome::kNoSlot:
      // Another task's end frees one.
      return because(standing, has_slots ? Reason::kRetry : Reason::kFix, "%.*s", text_size,
                     server.retry.refusal_text().data());
    case haproxy::Outcome::kLeftOut:
      return because(standing, Reason::kRetry, "%.*s", text_size, server.retry.refusal_text().data());
    case haproxy::Outcome::kWouldCrash:
      return because(standing, Reason::kFix, "%.*s", text_size, server.retry.refusal_text().data());
    case haproxy::Outcome::kDone:
    case haproxy::Outcome::kAlreadyThere:
    case haproxy::Outcome::kNoSuchServer:
    case haproxy::Outcome::kIdTaken:
    case haproxy::Outcome::kStillUsed:
    case haproxy::Outcome::kNotInMaintenance:
    case haproxy::Outcome::kNoCheck:
    case haproxy::Outcome::kFixedWeights:
    case haproxy::Outcome::kStaticBalance:
    case haproxy::Outcome::kRefused: {
      const std::string_view cure = haproxy::cure_of(server.retry.refusal_text());
      return because(standing, Reason::kFix, "HAProxy refused the server: %.*s; %.*s", text_size,
                     server.retry.refusal_text().data(), static_cast<int>(cure.size()), cure.data());
    }
  }
}

}  // namespace shoal::sidecar
