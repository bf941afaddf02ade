#include "status/services/verdict.h"

#include <optional>
#include <utility>

namespace shoal::status {
namespace {

using admin::Verdict;
using Level = sidecar::ErrorSpell::Level;

constexpr const char* kReadWorkersLog = "read the worker's log";
constexpr const char* kSeeOtherFindings = "see the proxy's other findings in `shoal doctor`";

/// A Cause explains a verdict.
struct Cause {
  std::string reason;
  std::string fix;
};

/// Returns, for example, "web-1 hangs" or "web-1 and 2 more tasks hang".
std::string tasks_that(const ServiceFacts::Trouble& tasks, const char* one_does, const char* several_do) {
  if (tasks.count == 1) return tasks.example + " " + one_does;
  const char* const noun = tasks.count == 2 ? " more task " : " more tasks ";
  return tasks.example + " and " + std::to_string(tasks.count - 1) + noun + several_do;
}

Cause hang_of(const ServiceFacts& facts) {
  return {tasks_that(facts.hung, "hangs", "hang") + ", and neither clients nor shoal's own request get a response",
          "check the workers and what they wait for, such as a database; `shoal renew --backend " + facts.backend +
              "` replaces them"};
}

Cause unreadiness_of(const ServiceFacts& facts) {
  return {tasks_that(facts.unready, "is", "are") + " not ready, but kept in rotation for lack of other tasks",
          std::string(kReadWorkersLog) + "; if all tasks fail at once, look at what they share, such as a database"};
}

std::string crashes_of(const ServiceFacts& facts) {
  if (facts.recent_crashes < 2) return facts.last_crash;
  return std::to_string(facts.recent_crashes) + " workers have crashed within two minutes, and last " +
         facts.last_crash;
}

Cause errors_of(const ServiceFacts& facts) {
  Cause out{std::to_string(facts.failures) + " of its last " + std::to_string(facts.requests) + " requests have failed",
            "`shoal servers " + facts.backend + "` shows each task's errors, and the access log each request"};
  if (facts.errors == Level::kAll) {
    out.reason = "its last " + std::to_string(facts.failures_in_a_row) + " requests have all failed";
  } else if (!facts.blamed_task.empty()) {
    out.reason += ", mostly at " + facts.blamed_task;
    out.fix = "read that worker's log; `shoal maint " + facts.blamed_task + "` takes it out of rotation";
  }
  if (!facts.last_crash.empty()) out.reason += "; " + crashes_of(facts);
  return out;
}

/// Explains why no task serves.
Cause absence_of_tasks(const ServiceFacts& facts) {
  if (facts.hung) return hang_of(facts);
  if (!facts.last_crash.empty()) return {"no task serves it; " + crashes_of(facts), kReadWorkersLog};
  if (facts.unready) return unreadiness_of(facts);
  if (facts.idle_tasks) {
    return {"no task is in rotation; " + facts.idle_tasks.example,
            "`shoal servers " + facts.backend + "` shows each task's reason"};
  }
  if (facts.routes == 0) return {"it has no task", "start its tasks, or remove the backend from haproxy.cfg"};
  return {"it has no task", "start its tasks, or remove each route, as with `shoal routes --remove " +
                                facts.first_route + "`" +
                                (facts.has_protected_route ? ", which also ends its auth or allow" : "")};
}

bool lacks_tasks(const ServiceFacts& facts) {
  // A worker may fail its health check and still serve its clients.
  const bool serves_unready = facts.unready && facts.has_just_served && facts.last_crash.empty();
  return facts.needs_tasks && facts.sound_servers == 0 && !serves_unready;
}

std::optional<Cause> why_in_maintenance(const ServiceFacts& facts) {
  if (facts.is_in_maintenance) {
    return Cause{"an operator has put it into maintenance",
                 "end that with `shoal ready --backend " + facts.backend + "`"};
  }
  if (!lacks_tasks(facts) || facts.tasks_out_by_hand == 0 || facts.hung || facts.unready || facts.idle_tasks) {
    return std::nullopt;
  }
  return Cause{"an operator has taken all its tasks out of rotation",
               "`shoal servers " + facts.backend + "` says how to put them back"};
}

std::optional<Cause> why_down(const ServiceFacts& facts) {
  if (facts.closed_routes && facts.closed_routes.count == facts.routes) {
    return Cause{facts.closed_routes.example, kSeeOtherFindings};
  }
  if (lacks_tasks(facts)) {
    Cause out = absence_of_tasks(facts);
    if (facts.errors != Level::kNone) out.reason += "; " + std::to_string(facts.failures) + " requests have failed";
    return out;
  }
  if (facts.errors == Level::kAll) return errors_of(facts);
  return std::nullopt;
}

std::optional<Cause> why_degraded(const ServiceFacts& facts) {
  if (facts.haproxies_gone + facts.haproxies_silent > 0) {
    return Cause{facts.haproxies_gone > 0 ? "one of its HAProxies is not running"
                                          : "HAProxy does not answer shoal, and may not answer clients either",
                 "`shoal status` names the socket"};
  }
  if (facts.closed_routes) return Cause{facts.closed_routes.example, kSeeOtherFindings};
  if (facts.hung) return hang_of(facts);
  if (facts.errors != Level::kNone) return errors_of(facts);
  if (facts.recent_crashes >= kCrashesOfDegraded) return Cause{crashes_of(facts), kReadWorkersLog};
  if (facts.unready) return unreadiness_of(facts);
  if (facts.failing) {
    return Cause{tasks_that(facts.failing, "fails", "fail") + " many requests, or clients give up waiting",
                 kReadWorkersLog};
  }
  if (facts.ejected) return Cause{tasks_that(facts.ejected, "is", "are") + " ejected", kReadWorkersLog};
  if (facts.routes_without_https) return Cause{facts.routes_without_https.example, "see `shoal certificates`"};
  return std::nullopt;
}

}  // namespace

admin::Service judge(const ServiceFacts& facts) {
  const auto service = [&facts](Verdict verdict, Cause cause) {
    return admin::Service{facts.backend, verdict, std::move(cause.reason), std::move(cause.fix)};
  };
  if (facts.haproxies_gone == facts.haproxies) return service(Verdict::kDown, {"HAProxy is not running", "start it"});
  if (auto cause = why_in_maintenance(facts)) return service(Verdict::kMaintenance, *std::move(cause));
  if (auto cause = why_down(facts)) return service(Verdict::kDown, *std::move(cause));
  if (auto cause = why_degraded(facts)) return service(Verdict::kDegraded, *std::move(cause));
  return service(Verdict::kServing, {});
}

}  // namespace shoal::status
