#include "status/task/task_findings.h"

#include <algorithm>
#include <utility>

#include "status/task/sidecar_answers.h"

namespace shoal::status {
namespace {

constexpr const char* kKeyMayServe =
    "it gets requests only where a sidecar accepts its key in etcd, to which tokens do not apply";

/// `seen` is the reason that `shoal health` gives.
admin::Finding worker_finding(const TaskReport& report, const HostFacts& host, const std::string& seen) {
  const char* const matters = report.own.is_portless ? "its work may be left undone" : "it gets no requests";
  if (report.own.stopping) return admin::intended_finding(std::string(report.own.name), seen, matters);
  admin::Finding out{std::string(report.own.name), seen, matters, "check the worker's output", admin::kError};
  if (report.own.runs_before && report.own.worker == admin::WorkerPhase::kStarting) {
    out.fix = "wait for worker.before to end; its output is in the task's log";
    out.severity = admin::kWarning;
  } else if (report.own.worker == admin::WorkerPhase::kUnhealthy) {
    out.fix = report.own.worker_fix;
    if (out.fix.empty()) out.fix = "worker.health fails; see the worker's output for the cause";
  } else if (report.own.worker == admin::WorkerPhase::kStarting && !host.start_trouble.empty()) {
    out.seen = host.start_trouble;
    if (!host.start_fix.empty()) out.fix = host.start_fix;
  } else if (report.own.worker == admin::WorkerPhase::kStarting) {  // The worker started too recently for a diagnosis.
    out.fix += "; run this again in a few seconds for a diagnosis";
  }
  return out;
}

void advise_on_missing_sidecar(const JoinSetup& join, admin::Finding& out) {
  std::string start = join.is_local ? "start `shoal proxy --local`" : "start `shoal proxy`";
  if (!join.has_routes) start += ", or `shoal sidecar` beside your own HAProxy";
  const char* const if_running =
      join.has_seeds ? "check that gossip.join names its gossip port, and that both have the same gossip.key"
                     : "name it in gossip.join, or on one machine start both with --local";
  admin::set_absence(out, start, {.fix_if_running = if_running});
}

/// Explains why a task whose worker is ready is not in rotation in enough HAProxies.
admin::Finding rotation_finding(const TaskReport& report, const HostFacts& host, Instant since,
                                const std::string& seen) {
  if (const admin::Blockers found = report.blockers(); !found.empty()) return admin::finding_of(found.front());
  if (report.is_out_by_hand())
    return admin::intended_finding(std::string(report.own.name), seen, "it gets no new requests");
  admin::Finding out{std::string(report.own.name), seen, "it gets no requests, or fewer than it could", ""};
  if (report.own.registered == admin::Registered::kYes) out.matters = kKeyMayServe;
  if (report.own.registered != admin::Registered::kUnasked) return out;
  if (report.sidecars.sidecars_here() > 0) {
    if (!report.ready(Instant{}).healthy) return out;
    // The task would count as ready if sidecar responses from before `since` were included. So a sidecar has accepted
    // the task and then stopped responding, and its HAProxy still has the task's server.
    out.seen = why_not_served(report.sidecars, since);
    out.matters = "HAProxy keeps its current servers; none is added or removed until the sidecar answers";
    out.fix = "check that the sidecar is running, and its log";
    return out;
  }
  const std::vector<announce::AnnouncerSet::Backend>& backends = report.sidecars.backends();
  const bool was_served =
      std::any_of(backends.begin(), backends.end(),
                  [](const announce::AnnouncerSet::Backend& backend) { return backend.announcer->was_accepted(); });
  out.seen = "it sees no sidecar";
  out.matters = was_served ? "HAProxy keeps its current servers; none is added or removed until a sidecar joins"
                           : "HAProxy does not know this task, and sends it no requests";
  if (!was_served) out.severity = admin::kError;
  advise_on_missing_sidecar(host.join, out);
  return out;
}

/// Reports the sidecars that have never responded. The task learned of them through gossip, so they exist, and the
/// network must be blocked in one direction or both.
void find_silent_sidecars(const TaskReport& report, const HostFacts& host, std::vector<admin::Finding>& out) {
  // By the fourth attempt, three UDP attempts have failed and the task has switched to TCP.
  constexpr std::uint32_t kTriesUntilUnreachable = 4;
  const bool is_out = report.sidecars.proxies_in_rotation(Instant{}) == 0;
  report.sidecars.backends().front().announcer->each_sidecar([&](const SidecarAnswer& sidecar) {
    const bool is_silent = is_here(sidecar.status) ? sidecar.unanswered >= kTriesUntilUnreachable
                                                   : sidecar.status == MemberStatus::kFailed && is_out;
    if (!is_silent || sidecar.answered_at != kNever) return;
    out.push_back({"the sidecar " + std::string(sidecar.name),
                   "it has never answered at " + std::string(to_text(sidecar.gossip).view()) +
                       "; this task advertises " + std::string(to_text(host.gossip_address).view()),
                   "its HAProxy sends this task no requests",
                   "open both addresses for UDP and TCP; behind NAT, set gossip.advertise on that side",
                   admin::kError});
    out.back().is_about_phrase = true;
  });
}

/// Reports each sidecar that keeps the task out of rotation. `said` is the text of the main finding, which explains why
/// the task is not ready. A reason that already appears in `said` is normally not repeated.
void find_refusals(const TaskReport& report, const admin::TaskStatus& task, Instant since, std::string_view said,
                   std::vector<admin::Finding>& out) {
  for (std::size_t i = 0; i < report.sidecars.backends().size() && i < task.services.size(); ++i) {
    report.sidecars.backends()[i].announcer->each_sidecar([&](const SidecarAnswer& sidecar) {
      const bool may_be_over = urgency_of(sidecar) == Urgency::kRefused && sidecar.answered_at < since;
      if (!is_here(sidecar.status) || may_be_over || sidecar.proxies_in_rotation > 0) return;
      const admin::Server row = server_row(sidecar, task.services[i], report.own);
      const bool is_said = said.find(row.reason) != std::string_view::npos;
      // If an operator has drained the task, the main finding is only informational. A real fault then needs its own
      // finding, even if the main finding mentions it.
      if (row.reason.empty() || (is_said && (sidecar.by_operator || !report.is_out_by_hand()))) return;
      admin::Finding finding{"the sidecar " + std::string(sidecar.name), row.reason,
                             "its HAProxy sends this task no requests", ""};
      if (report.own.registered == admin::Registered::kYes && !sidecar.by_operator) finding.matters = kKeyMayServe;
      if (row.state == admin::ServerState::kRefused) finding.severity = admin::kError;
      // A HAProxy that is away may be stopping, which only its own sidecar can tell.
      const bool is_sidecars_matter = sidecar.proxies_up == 0 && sidecar.reason != announce::Reason::kFix;
      if (sidecar.by_operator || is_sidecars_matter) finding.severity = admin::kInfo;
      finding.intended = sidecar.by_operator;
      finding.is_about_phrase = true;
      out.push_back(std::move(finding));
    });
  }
}

void find_full_queues(const admin::TaskStatus& task, std::vector<admin::Finding>& out) {
  for (const admin::ServiceRow& service : task.services) {
    if (!service.accept_queue || service.accept_queue->depth * 2 < std::max(service.accept_queue->limit, 2U)) continue;
    out.push_back({"the worker", std::to_string(service.accept_queue->depth) + " connections wait to be accepted",
                   "requests are queued, and new ones are refused", "run more tasks, or give the worker more threads",
                   admin::kError});
  }
}

/// A guess that merely has a cost is a hint, which leaves the exit code of `shoal doctor` at 0.
void find_guesses(const TaskReport& report, const admin::TaskStatus& task, std::vector<admin::Finding>& out) {
  for (const admin::Guess& guess : task.guesses) {
    const bool is_said = guess.fix == report.own.worker_fix;  // The doubt keeps the task out of rotation.
    if (guess.cost.empty() || report.own.stopping || is_said) continue;
    out.push_back({std::string(report.own.name), guess.seen, guess.cost, guess.fix,
                   guess.ambiguous ? admin::kWarning : admin::kInfo});
    out.back().intended = !guess.ambiguous;
  }
}

}  // namespace

void find_in_task(const TaskReport& report, const admin::TaskStatus& task, const HostFacts& host, Instant since,
                  std::vector<admin::Finding>& out) {
  const admin::Health ready = report.ready(since);
  // Problems with sidecars are irrelevant while the worker itself cannot serve.
  const bool worker_serves = report.own.worker == admin::WorkerPhase::kReady && !report.own.stopping;
  if (!ready.healthy) {
    out.push_back(worker_serves ? rotation_finding(report, host, since, ready.reason)
                                : worker_finding(report, host, ready.reason));
  }
  if (worker_serves) find_silent_sidecars(report, host, out);
  for (const WorkerTrouble& port : host.open_ports) {
    out.push_back({std::string(report.own.name), port.seen,
                   "unless a firewall closes that port, other machines can bypass the proxy and its passwords",
                   port.fix});
  }
  find_guesses(report, task, out);
  if (worker_serves) find_refusals(report, task, since, ready.reason, out);
  find_full_queues(task, out);
  if (task.refused_reload && !report.own.stopping) {
    out.push_back({std::string(report.own.name), "the last reload was refused: " + *task.refused_reload,
                   "the task runs with other settings than its files have, and a restart or reboot would use those",
                   "correct the settings and reload again, or restart the task"});
    if (task.moved_link && task.link_fix && !task.failed_renewal) {
      out.back().matters += "; " + *task.moved_link;
      out.back().fix += "; otherwise put the link back: " + *task.link_fix;
    }
  }
  if (task.failed_renewal && !report.own.stopping) {
    out.push_back({std::string(report.own.name), "the last renewal failed: " + *task.failed_renewal,
                   std::string(admin::kRestartRunsRejected) +
                       "; any task that was renewed with it while getting no requests runs it untested",
                   "put a working program and its settings in place, and renew or reload all tasks that got this one"});
    if (report.own.was_renewal_kept_out) {
      out.back().matters = "a restart would run the new program, which has not passed a renewal";
      out.back().fix = "remove what kept the new worker out of rotation, and renew again";
    }
    if (task.moved_link && task.link_fix) {
      out.back().matters = *task.moved_link;
      out.back().fix = "put the link back: " + *task.link_fix;
    }
    if (task.undone_settings) {
      out.back().matters += "; a restart would also apply the rejected changes to " + *task.undone_settings;
      out.back().fix.insert(0, "undo those changes in the files, and reload; ");
    }
  }
}

}  // namespace shoal::status
