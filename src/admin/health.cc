#include "admin/health.h"

#include "base/check.h"
#include "base/json.h"

namespace shoal::admin {
namespace {

Health red(std::string reason) { return {false, std::move(reason)}; }
Health red_worker(std::string reason, const TaskFacts& facts) {
  if (!facts.worker_fault.empty()) reason.append(": ").append(facts.worker_fault);
  return red(std::move(reason));
}
Health red_by_sidecars(const TaskFacts& facts) {
  return red(facts.is_refused ? "no HAProxy has taken the task into rotation; `shoal servers` says why"
                              : "the task fails its requests, and has never served well; see `shoal servers`");
}
Health green(std::string reason) { return {true, std::move(reason)}; }

std::string proxies_text(std::uint32_t count) {
  return std::to_string(count) + (count == 1 ? " HAProxy" : " HAProxies");
}

std::string seconds_text(Duration d) { return std::to_string(to_ms(d) / 1000) + " s"; }

}  // namespace

std::string to_json(const Health& health) {
  std::string out;
  JsonWriter w(out);
  w.begin_object();
  w.boolean("healthy", health.healthy);
  w.text("reason", health.reason);
  w.end_object();
  return out;
}

bool from_json(std::string_view text, Health& out) {
  JsonReader r(text);
  bool told = false;
  r.object([&](std::string_view key) {
    if (key == "healthy") {
      told = r.boolean(out.healthy);
    } else if (key == "reason") {
      r.text(out.reason);
    } else {
      r.skip();
    }
  });
  return r.at_end() && told;
}

std::string why_not_registered(Registered registered, std::string_view trouble) {
  std::string out = registered == Registered::kNo ? "not registered in etcd" : "etcd does not answer";
  if (!trouble.empty()) out.append("; ").append(trouble);
  return out;
}

/// What keeps requests from a task whose worker is ready.
Health TaskHealth::missing(const TaskFacts& facts, std::uint32_t wanted) {
  switch (facts.registered) {
    case Registered::kNo:
    case Registered::kOutOfReach: return red(why_not_registered(facts.registered, facts.etcd_trouble));
    case Registered::kUnwanted:
      return red(facts.by_hand ? "taken out of etcd by an operator; undo with `shoal ready`"
                               : "temporarily removed from etcd");
    case Registered::kUnasked:
    case Registered::kYes: break;
  }
  std::string reason = "in rotation in " + proxies_text(facts.proxies) + ", needs " + std::to_string(wanted);
  if (!facts.why_not.empty()) reason += "; " + std::string(facts.why_not);
  return red(std::move(reason));
}

Health TaskHealth::health(const TaskFacts& facts) const {
  switch (facts.worker) {
    case WorkerPhase::kUnhealthy: return red_worker("the worker is unhealthy", facts);
    case WorkerPhase::kGone: return facts.stopping ? green("stopping") : red("the worker has exited");
    case WorkerPhase::kNone:
    case WorkerPhase::kStarting:
      if (!latched_) return red_worker("the worker is not ready yet", facts);
      return green(facts.stopping ? "stopping" : "the worker is restarting");
    case WorkerPhase::kReady: break;
  }
  if (facts.stopping && latched_) return green("stopping");
  // Also before it has ever been in rotation: a platform must not end a task for this.
  if (facts.by_hand) return green("the worker is ready, and an operator has taken the task out of rotation");
  if (facts.fails_untried || (facts.is_refused && min_proxies_ > 0)) return red_by_sidecars(facts);
  if (!latched_) return missing(facts, min_proxies_);
  if (facts.registered == Registered::kNo) return green("the worker is ready, but " + missing(facts, 0).reason);
  if (facts.registered == Registered::kYes) return green("the worker is ready, and registered in etcd");
  if (facts.registered == Registered::kOutOfReach) {
    return green("the worker is ready, and was registered in etcd, which does not answer now");
  }
  if (!facts.idle_reason.empty()) return green("the worker is ready, and HAProxy has accepted it");
  return green("the worker is ready, and has been in rotation");
}

Health TaskHealth::ready(const TaskFacts& facts) const {
  if (facts.stopping) return red("the task is stopping");
  switch (facts.worker) {
    case WorkerPhase::kUnhealthy: return red_worker("the worker is unhealthy", facts);
    case WorkerPhase::kGone: return red("the worker has exited");
    case WorkerPhase::kNone:
    case WorkerPhase::kStarting: return red_worker("the worker is not ready yet", facts);
    case WorkerPhase::kReady: break;
  }
  if (facts.fails_untried || facts.is_refused) return red_by_sidecars(facts);
  // Without a single one no request can arrive, whatever min_proxies says.
  const std::uint32_t wanted = min_proxies_ == 0 ? 1 : min_proxies_;
  const bool is_registered = facts.registered == Registered::kYes;
  if (facts.registered != Registered::kUnasked && !is_registered) return missing(facts, wanted);
  if (is_registered && !facts.has_sidecars) return green("registered in etcd");
  if (facts.proxies < wanted) return missing(facts, wanted);
  const std::string state(facts.idle_reason.empty() ? "in rotation" : facts.idle_reason);
  return green(state + " in " + proxies_text(facts.proxies) + (is_registered ? ", and registered in etcd" : ""));
}

Health sidecar_health(const SidecarFacts& facts) {
  if (!facts.gossips) return red("gossip has not started yet");
  if (facts.stopping) return green("stopping");
  if (!facts.supervises || facts.proxies.empty()) return green("the sidecar is running");
  const ProxyFacts& own = facts.proxies.front();
  const std::string socket(own.socket);
  if (!own.was_up) {
    return red("HAProxy has not answered on " + socket + " since the sidecar started: " + std::string(own.down_text));
  }
  if (!own.up && own.nobody_for && *own.nobody_for >= kNoProxyMost) {
    return red("no HAProxy has run for " + seconds_text(*own.nobody_for) + ": " + std::string(own.down_text));
  }
  return green("the sidecar is running, and HAProxy has started");
}

Health sidecar_ready(const SidecarFacts& facts) {
  if (!facts.gossips) return red("gossip has not started yet");
  if (facts.stopping) return red("the sidecar is stopping");
  const Duration most = 3 * facts.reconcile_interval + kComparisonSlack;
  for (const ProxyFacts& proxy : facts.proxies) {
    const std::string socket(proxy.socket);
    if (!proxy.up) return red("HAProxy is unreachable: " + socket + ": " + std::string(proxy.down_text));
    if (!proxy.compared) return red("the server list at " + socket + " has not been reconciled yet");
    if (*proxy.compared > most) {
      return red("the server list at " + socket + " was last reconciled " + seconds_text(*proxy.compared) + " ago");
    }
    if (!proxy.pool_fault.empty()) return red(std::string(proxy.pool_fault));
  }
  if (facts.is_joining) return red(std::string(kJoiningText));
  if (facts.waits_for_etcd) {
    const std::string why(facts.etcd_trouble);
    return red("etcd has not been read since the sidecar started" + (why.empty() ? "" : ": " + why));
  }
  if (!facts.start_obstacle.empty()) return red(std::string(facts.start_obstacle));
  if (facts.waits_for_file) return red("HAProxy has no server yet");
  return green("connected to " + proxies_text(static_cast<std::uint32_t>(facts.proxies.size())));
}

}  // namespace shoal::admin
