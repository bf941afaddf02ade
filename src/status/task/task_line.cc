#include "status/task/task_line.h"

#include <cstdio>
#include <utility>

#include "status/task/sidecar_answers.h"

namespace shoal::status {

std::string_view TaskLine::take(const TaskReport& report) {
  const std::uint32_t proxies = report.sidecars.proxies_in_rotation(Instant{});
  const bool is_idle = !why_idle(report.sidecars).empty();
  const bool same = report.own.worker == shown_.worker && report.own.stopping == shown_.stopping &&
                    report.own.registered == shown_.registered && proxies == shown_proxies_ && is_idle == shown_idle_ &&
                    report.own.runs_before == shown_.runs_before;
  if (std::exchange(is_shown_, true) && same) return {};
  shown_ = report.own;
  shown_proxies_ = proxies;
  shown_idle_ = is_idle;
  const char* state = "";
  switch (report.own.worker) {
    case admin::WorkerPhase::kNone: state = "begins"; break;
    case admin::WorkerPhase::kStarting: state = "the worker is starting"; break;
    case admin::WorkerPhase::kReady: state = "the worker is ready"; break;
    case admin::WorkerPhase::kUnhealthy: state = "the worker is unhealthy"; break;
    case admin::WorkerPhase::kGone: state = "the worker has exited"; break;
  }
  if (report.own.runs_before) {
    state = report.own.worker == admin::WorkerPhase::kReady ? "worker.before is running; the old worker is ready"
                                                            : "worker.before is running";
  }
  char text[decltype(line_)::capacity()];
  const char* const etcd = report.own.registered == admin::Registered::kUnasked ? ""
                           : report.own.registered == admin::Registered::kYes   ? "; registered in etcd"
                                                                                : "; not registered in etcd";
  int size = 0;
  if (report.own.stopping) {
    size = std::snprintf(text, sizeof text, "stopping; %s", state);
  } else if (report.counts_proxies()) {
    // A task on standby (accepted, but given no requests) is not notified when it starts to get requests. The wording
    // "accepted by" stays true in both cases.
    size = std::snprintf(text, sizeof text, "%s; %s %u %s%s", state, is_idle ? "accepted by" : "in rotation in",
                         proxies, proxies == 1 ? "HAProxy" : "HAProxies", etcd);
  } else {
    size = std::snprintf(text, sizeof text, "%s%s", state, etcd);
  }
  line_.assign_cut({text, static_cast<std::size_t>(size)});
  return line_;
}

}  // namespace shoal::status
