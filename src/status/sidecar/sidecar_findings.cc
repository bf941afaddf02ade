#include "status/sidecar/sidecar_findings.h"

#include <algorithm>
#include <string>

#include "status/servers/server_list.h"
#include "status/sidecar/sidecar_log.h"

namespace shoal::status {
namespace {

// To keep the report readable, each kind of finding lists at most this many servers.
constexpr std::size_t kServersMost = 32;
// Clock skew is reported if a task's start time is more than this many milliseconds in the future. A much lower limit
// would also report ordinary clock drift.
constexpr std::int64_t kClockMost = 60'000;

/// In the mode "render", shoal manages servers by writing haproxy.cfg, so the runtime socket is optional.
bool works_without_socket(const haproxy::RuntimeSession& session, const config::Haproxy& haproxy) {
  return haproxy.mode == config::Mode::kRender && !session.was_up();
}

std::string no_answer(const haproxy::RuntimeSession& session) {
  return "HAProxy does not answer: " + std::string(session.down_text());
}

admin::Finding finding_of(const ListedServer& server, admin::Severity severity, bool ejects) {
  admin::Finding out{server.node.empty() ? server.server : server.node,
                     server.reason,
                     "it gets no requests from the backend " + server.pool,
                     "",
                     severity,
                     server.pool};
  out.intended = severity == admin::kInfo;
  if (server.status.reason == ReasonCode::kBadTraffic) {
    if (server.proxies_in_rotation > 0) out.matters = "requests to the backend " + server.pool + " fail or wait";
    out.fix = "check the worker's log, and whether the worker is hung or stopped";
    if (server.state != admin::ServerState::kEjected) {
      out.fix += ejects
                     ? "; it is ejected only if other tasks get requests and do better, but `shoal maint` takes it out"
                     : "; haproxy.eject takes such a server out if its peers do better";
    }
    if (server.is_slow) out.fix = "check the load of its worker and host; haproxy.eject_slow takes such a server out";
  } else if (server.state == admin::ServerState::kHeld && server.status.is_unready) {
    out.matters = "its requests go to a worker that fails its health check";
    out.fix = "check the worker's log; if all tasks fail at once, look at what they share, such as a database";
  } else if (server.state == admin::ServerState::kHeld) {
    out.matters = "its requests go to a task that may be gone";
    out.fix = server.task != nullptr && server.task->by_key
                  ? "check that the task is running, and that it can write to etcd; its log says why it cannot"
                  : "check that UDP is open between this sidecar and the task";
  } else if (server.proxies_in_rotation > 0) {
    out.matters = "it is in rotation in " + std::to_string(server.proxies_in_rotation) + " of " +
                  std::to_string(server.proxies) + " HAProxies";
  }
  return out;
}

/// Returns true if a backup gets requests although other servers serve. HAProxy honours a backup's cookie too.
bool keeps_sticky_clients(const sidecar::Core& core, const ListedServer& server) {
  if (server.backup == 0 || server.state != admin::ServerState::kStandby) return false;
  if (!server.traffic || server.traffic->requests == 0) return false;
  for (std::size_t i = 0; i < core.proxies(); ++i) {
    if (core.proxy_up(i) && core.instance(i).backends().adds_in_drain(server.pool)) return true;
  }
  return false;
}

admin::Finding bound_backup_finding(const ListedServer& server) {
  return {server.node.empty() ? server.server : server.node,
          "this backup is not needed, but has had requests in the last 20 s",
          "sticky clients that it has served stay on it, even after a deployment",
          "to move them, take it out with `shoal maint`, and run `shoal ready` once they have sent a request",
          admin::kWarning,
          server.pool};
}

void find_wrongly_failed(const sidecar::Registry& registry, Instant now, std::vector<admin::Finding>& out) {
  // False failure reports are intermittent, so the finding stays visible for this long after the last report.
  constexpr Duration kShownFor = 5min;
  std::size_t count = 0;
  std::string example;
  Instant last_at{};
  for (std::uint32_t i = 0; i < registry.size(); ++i) {
    const sidecar::GossipPeer& peer = registry[i].peer;
    if (!registry[i].is_present() || peer.wrongly_failed_at == kNever || now - peer.wrongly_failed_at > kShownFor)
      continue;
    last_at = std::max(last_at, peer.wrongly_failed_at);
    if (++count == 1)
      example = std::string(registry[i].node.view()) + " at " + std::string(to_text(peer.endpoint).view());
  }
  if (count == 0) return;
  const std::int64_t age = to_ms(now - last_at) / 1000;
  out.push_back({"gossip",
                 "other members report tasks as failed that answer this sidecar: " + example +
                     (count > 1 ? ", and " + std::to_string(count - 1) + " more" : "") +
                     (age < 10 ? "" : " (last seen " + std::to_string(age) + " s ago)"),
                 "they stay in rotation, but commands and changes of tags may not reach all members",
                 std::string(kOpenGossipPorts)});
}

/// Reports the tasks that can reach this sidecar but that the sidecar cannot reach, and returns their number.
std::size_t find_unreachable(const sidecar::Registry& registry, Instant now, std::vector<admin::Finding>& out) {
  // The finding is shown for this long after the task's last announcement. A task that gets no response announces
  // itself at least twice in this time, so the finding does not flicker.
  constexpr Duration kShownFor = 1min;
  std::size_t count = 0;
  for (std::uint32_t i = 0; i < registry.size(); ++i) {
    const sidecar::GossipPeer& peer = registry[i].peer;
    if (!registry[i].used || peer.unreachable_at == kNever || now - peer.unreachable_at > kShownFor) continue;
    if (++count > kServersMost) continue;
    const std::string address(to_text(peer.endpoint).view());
    out.push_back({std::string(registry[i].node.view()),
                   "it reaches this sidecar, but does not answer at the address that it advertises, " + address,
                   "it cannot be put into rotation",
                   "open " + address + " for UDP and TCP; behind NAT, set gossip.advertise on that side",
                   admin::kError});
  }
  return count;
}

void find_unpublished(const sidecar::HaproxyInstance& proxy, const std::string& socket,
                      std::vector<admin::Finding>& out) {
  for (const sidecar::PoolFact& backend : proxy.backends().all()) {
    const auto serves = [&](const sidecar::Server& server) {
      return server.used && server.backend == backend.name && server.observed().in_rotation();
    };
    const auto& rows = proxy.table().rows();
    if (backend.is_published || std::none_of(rows.begin(), rows.end(), serves)) continue;
    const std::string name(backend.name.view());
    out.push_back({socket, "the backend " + name + " is unpublished",
                   "frontends pass it over, so its tasks get no requests",
                   "send `publish backend " + name + "` to HAProxy's socket", admin::kWarning, name});
  }
}

/// Explains why HAProxy has no server: either no task has joined the cluster, or a task has joined but has no server
/// yet.
admin::Finding no_server_finding(const sidecar::Core& core) {
  admin::Finding out{"tasks", "no task is known here", "HAProxy has no server to send requests to", "", admin::kError};
  for (std::uint32_t i = 0; i < core.registry().size(); ++i) {
    const sidecar::TaskRecord& record = core.registry()[i];
    if (!record.used || !record.is_present() || !record.peer.is_task || record.departs()) continue;
    out.seen = "the task " + std::string(record.node.view()) + " has joined, but has no server here";
    out.fix = "its worker is not ready, or its address was refused; the task's own findings and its log say why";
    return out;
  }
  const char* if_running =
      "on one machine start both with --local; on several, give the task this sidecar's address in gossip.join, and "
      "the same gossip.key";
  if (core.options().has_keys) {
    if_running = "give it this sidecar's etcd.endpoints and etcd.prefix";
  } else if (core.options().policy.requires_tokens) {
    if_running = "give it a token from `shoal token` in SHOAL_TOKEN";
  }
  admin::set_absence(out, "start `shoal task`", {.lacks_task = true, .fix_if_running = if_running});
  return out;
}

}  // namespace

void add_haproxy_blockers(const sidecar::Core& core, const config::Haproxy& haproxy, admin::Blockers& out) {
  for (std::size_t i = 0; i < core.proxies(); ++i) {
    const std::string& socket = haproxy.sockets[i].text;
    if (works_without_socket(core.session(i), haproxy)) continue;
    if (!core.proxy_up(i)) {
      add_blocker(out, admin::kCauseHaproxy, socket, no_answer(core.session(i)),
                  "if HAProxy is down, no request is served; if it is running, its servers are not updated",
                  "start HAProxy if it is down; otherwise check that `stats socket` names this socket, and that "
                  "shoal's user can write to it",
                  true)
          .logged = admin::Blocker::Logged::kStartAndEnd;
    } else if (const announce::ReasonText fault = core.instance(i).status().configured_fault(); !fault.empty()) {
      add_blocker(out, admin::kCauseBackend, socket, fault.view(), "tasks for this backend are refused", "", true);
    }
  }
}

void find_in_sidecar(const sidecar::Core& core, const config::Haproxy& haproxy, Instant now, std::int64_t unix_ms,
                     std::vector<admin::Finding>& out) {
  for (std::size_t i = 0; i < core.proxies(); ++i) {
    if (works_without_socket(core.session(i), haproxy)) {
      out.push_back({haproxy.sockets[i].text, no_answer(core.session(i)),
                     "the file is written, but nothing confirms that HAProxy has its servers",
                     "name a `stats socket` of HAProxy in haproxy.socket"});
    }
    if (core.proxy_up(i)) find_unpublished(core.instance(i), haproxy.sockets[i].text, out);
    const std::string_view balance = core.proxy_up(i) ? core.instance(i).backends().balance_fault() : "";
    if (balance.empty()) continue;
    out.push_back(
        {haproxy.sockets[i].text, std::string(balance), "HAProxy itself can crash or hang", "", admin::kError});
  }
  for (std::size_t i = 0; i < core.proxies(); ++i) {
    for (const sidecar::Stranger& s : core.instance(i).strangers()) {
      out.push_back(
          {std::string(s.server.view()), "an unmanaged server has the address of " + std::string(s.node.view()),
           "HAProxy will keep sending requests there after the task stops",
           "delete it from haproxy.cfg, or name it in haproxy.adopt", admin::kError, std::string(s.pool.view())});
    }
  }
  find_wrongly_failed(core.registry(), now, out);
  std::size_t tasks = find_unreachable(core.registry(), now, out), faults = 0, intended = 0;
  for (const ListedServer& server : list_servers(core, now, nullptr)) {
    if (server.state != admin::ServerState::kGone) ++tasks;
    if (keeps_sticky_clients(core, server) && ++faults <= kServersMost) out.push_back(bound_backup_finding(server));
    if (!server.status.severity) continue;
    const admin::Finding finding = finding_of(server, *server.status.severity, core.options().eject.is_on(server.pool));
    if (++(finding.intended ? intended : faults) <= kServersMost) out.push_back(finding);
  }
  if (tasks == 0) out.push_back(no_server_finding(core));
  for (std::uint32_t i = 0; i < core.registry().size(); ++i) {
    const sidecar::TaskRecord& record = core.registry()[i];
    if (!record.used || !record.announcement.exists() || !record.is_present() || record.by_key || record.is_further())
      continue;
    const auto start = static_cast<std::int64_t>(record.announcement->generation.start_id);
    if (start <= unix_ms + kClockMost) continue;
    out.push_back({std::string(record.node.view()),
                   "its clock is ahead of this host's by " + std::to_string((start - unix_ms) / 1000) + " s",
                   "a restarted node can be mistaken for its previous instance",
                   "synchronize both clocks (chrony, NTP)"});
  }
}

void find_pending_tags(const sidecar::Core& core, const sidecar::TagSource& tags, std::vector<admin::Finding>& out) {
  for (std::uint32_t i = 0, found = 0; i < core.registry().size() && found < kServersMost; ++i) {
    const sidecar::TaskRecord& task = core.registry()[i];
    if (!task.has_server() || !task.is_present() || core.registry().claim_of(task).is_taken() || task.is_further())
      continue;
    const std::string pending(tags.find(task, share::kPendingTag).value_or(""));
    if (pending.empty()) continue;
    ++found;
    out.push_back({std::string(task.node.view()), "its tags from ECS are missing (" + pending + ")",
                   "it is on standby under a share rule that names them",
                   "see its log, or run `shoal doctor` in its container, for the cause"});
  }
}

}  // namespace shoal::status
