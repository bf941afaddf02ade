#include "app/task/task_view.h"

#include <algorithm>
#include <cstdio>
#include <string>
#include <utility>
#include <vector>

#include "base/check.h"

namespace shoal::app {
namespace {

using announce::Announcer;

std::string_view to_text(MemberStatus status) {
  switch (status) {
    case MemberStatus::kAlive: return "alive";
    case MemberStatus::kSuspect: return "suspect";
    case MemberStatus::kFailed: return "failed";
    case MemberStatus::kLeaving:
    case MemberStatus::kLeft: return "left";
    case MemberStatus::kRemembered:
    case MemberStatus::kReaped: return "forgotten";
  }
  SHOAL_UNREACHABLE();
}

std::string_view to_text(Announcer::Answered answered) {
  switch (answered) {
    case Announcer::Answered::kNothing: return "silent";
    case Announcer::Answered::kPending: return "pending";
    case Announcer::Answered::kRefused: return "refused";
    case Announcer::Answered::kAccepted: return "accepted";
    case Announcer::Answered::kDrained: return "drained";
  }
  SHOAL_UNREACHABLE();
}

std::string_view to_text(Announcer::Drain drain) {
  switch (drain) {
    case Announcer::Drain::kNotAsked: return "";
    case Announcer::Drain::kWaiting: return "waiting";
    case Announcer::Drain::kUnreachable: return "unreachable";
    case Announcer::Drain::kDone: return "done";
  }
  SHOAL_UNREACHABLE();
}

/// Where people have to look first: lower is earlier.
int trouble_of(const Announcer::SidecarView& sidecar) {
  if (!is_here(sidecar.status)) return 4;
  switch (sidecar.answered) {
    case Announcer::Answered::kRefused: return sidecar.by_operator ? 2 : 0;
    case Announcer::Answered::kNothing: return 1;
    case Announcer::Answered::kPending: return 2;
    case Announcer::Answered::kAccepted:
    case Announcer::Answered::kDrained: return 3;
  }
  SHOAL_UNREACHABLE();
}

admin::SidecarRow row_of(Instant now, const Announcer::SidecarView& sidecar) {
  admin::SidecarRow row;
  row.name = sidecar.name;
  row.address = to_text(sidecar.gossip).view();
  row.member = to_text(sidecar.status);
  row.reason = sidecar.reason_text;
  const bool by_hand = sidecar.answered == Announcer::Answered::kRefused && sidecar.by_operator;
  row.state = by_hand ? "out" : to_text(sidecar.answered);
  row.needs_a_fix = announce::needs_a_fix(sidecar.reason, sidecar.by_operator);
  row.server = sidecar.server;
  row.proxies_up = sidecar.proxies_up;
  row.proxies_total = sidecar.proxies_total;
  row.proxies_in_rotation = sidecar.proxies_in_rotation;
  row.in_flight = sidecar.in_flight;
  if (sidecar.answered_at != kNever) row.answered_ms = to_ms(now - sidecar.answered_at);
  row.unanswered = sidecar.unanswered;
  return row;
}

}  // namespace

std::string_view to_text(task::Supervisor::State state) {
  using State = task::Supervisor::State;
  switch (state) {
    case State::kIdle: return "idle";
    case State::kSpawning: return "spawning";
    case State::kStarting: return "starting";
    case State::kReady: return "ready";
    case State::kUnhealthy: return "unhealthy";
    case State::kChanging: return "changing";
    case State::kEnding: return "ending";
    case State::kBackingOff: return "backing off";
    case State::kDraining: return "draining";
    case State::kLeavingFirst: return "leaving first";
    case State::kStopping: return "stopping";
    case State::kKilling: return "killing";
    case State::kLeaving: return "leaving";
    case State::kDone: return "done";
    case State::kCount: break;
  }
  SHOAL_UNREACHABLE();
}

admin::WorkerPhase worker_phase_of(task::Supervisor::State state, bool runs) {
  using State = task::Supervisor::State;
  using Phase = admin::WorkerPhase;
  switch (state) {
    case State::kIdle: return Phase::kNone;
    case State::kSpawning:
    case State::kStarting: return Phase::kStarting;
    case State::kReady:
    case State::kChanging: return Phase::kReady;  // A renewal's last moment: the new generation is ready.
    case State::kUnhealthy: return Phase::kUnhealthy;
    // One that crashes again and again is here for nearly all of the time.
    case State::kEnding:
    case State::kBackingOff: return Phase::kGone;
    case State::kDraining:
    case State::kLeavingFirst:
    case State::kStopping:
    case State::kKilling:
    case State::kLeaving:
    case State::kDone:
    case State::kCount: return runs ? Phase::kReady : Phase::kGone;
  }
  SHOAL_UNREACHABLE();
}

TaskView::TaskView(Announcements& announcements, const config::Config& config, Source source)
    : announcements_(announcements),
      source_(std::move(source)),
      health_(config.health.min_proxies),
      is_local_(config.node.local) {}

/// With etcd there need not be a sidecar that tells of its HAProxies.
bool TaskView::counts_proxies(const Facts& facts) const {
  return facts.registered == admin::Registered::kUnasked || announcements_.sidecars_here() > 0;
}

void TaskView::observe(Instant) {
  const Facts facts = source_.facts();
  const bool is_asked = facts.registered != admin::Registered::kUnasked;
  if (is_asked && facts.registered != admin::Registered::kYes) return;
  health_.observe(facts.worker, counts_proxies(facts) ? announcements_.proxies_in_rotation() : UINT32_MAX);
}

void TaskView::refresh(Instant now, Instant since) {
  announcements_.confirm(since);
  observe(now);
}

/// A HAProxy that a sidecar has been connected to since it accepted us is told by its next answer alone.
bool TaskView::health_is_open() const {
  return !health_.is_latched() && source_.facts().worker == admin::WorkerPhase::kReady;
}

/// The first backend that is not served as it should be tells.
std::string TaskView::why_not(Instant since) const {
  if (announcements_.sidecars_here() == 0) return "no sidecar is known";
  for (const Announcements::Backend& backend : announcements_.backends()) {
    const std::string why = why_not(backend, since);
    if (why.empty()) continue;
    const bool is_only = announcements_.backends().size() == 1;
    const std::string name = backend.of.pool.empty() ? "the sidecar's default" : "`" + backend.of.pool + "`";
    return is_only ? why : "backend " + name + ": " + why;
  }
  return {};
}

std::string TaskView::why_not(const Announcements::Backend& backend, Instant since) const {
  const Announcer& announcer = *backend.announcer;
  if (!announcer.is_ready() && announcements_.backends().front().announcer->is_ready())
    return "the worker is not accepting connections on this service, or is unhealthy";
  // Further backends are told to sidecars that know of them.
  if (announcer.sidecars_here() == 0)
    return "the sidecars are too old for a task with several backends; update the sidecars";
  std::string why;
  int least = 4;
  announcer.each_sidecar([&](const Announcer::SidecarView& sidecar) {
    const int trouble = trouble_of(sidecar);
    if (trouble >= least) return;
    const bool is_late = sidecar.answered_at == kNever || sidecar.answered_at < since;
    if (trouble == 3 && !is_late) return;
    least = trouble;
    why = "sidecar " + std::string(sidecar.name) + ": ";
    // A refusal that has not been repeated may be over.
    if ((trouble == 0 && !is_late) || (trouble == 2 && !sidecar.reason_text.empty())) {
      why += sidecar.reason_text;
    } else if (is_late) {
      why += "it has not answered";
    } else {
      why += "pending";
    }
  });
  return why;
}

/// On HAProxy's socket it counts only where nothing else keeps the task out.
bool TaskView::is_out_by_hand() const {
  bool has_mark = false;
  bool has_fault = false;
  for (const Announcements::Backend& backend : announcements_.backends()) {
    backend.announcer->each_sidecar([&](const Announcer::SidecarView& sidecar) {
      if (!is_here(sidecar.status) || sidecar.answered == Announcer::Answered::kAccepted) return;
      (sidecar.by_operator ? has_mark : has_fault) = true;
    });
  }
  return source_.facts().has_wish || (has_mark && !has_fault && announcements_.proxies_in_rotation() == 0);
}

/// EtcdRegistrar logs their start and end.
admin::Blockers TaskView::blockers() const {
  const Facts facts = source_.facts();
  const bool is_refused = facts.registered == admin::Registered::kNo && !facts.etcd_trouble.empty();
  admin::Blockers out;
  if (!is_refused && facts.registered != admin::Registered::kOutOfReach) return out;
  add_blocker(out, admin::kCauseEtcd, source_.name(), admin::why_not_registered(facts.registered, facts.etcd_trouble),
              "it gets no requests, or fewer than it could", admin::etcd_fix(facts.etcd_trouble), true);
  return out;
}

admin::TaskFacts TaskView::task_facts(Instant since, std::string& why_not) const {
  const Facts facts = source_.facts();
  why_not = this->why_not(since);
  admin::TaskFacts out;
  out.worker = facts.worker;
  out.stopping = facts.stopping;
  out.proxies = announcements_.proxies_in_rotation(since);
  out.why_not = why_not;
  out.registered = facts.registered;
  out.etcd_trouble = facts.etcd_trouble;
  out.worker_fault = facts.worker_fault;
  out.has_sidecars = announcements_.sidecars_here() > 0;
  out.by_hand = is_out_by_hand();
  return out;
}

admin::Health TaskView::health(Instant) const {
  std::string why_not;
  return health_.health(task_facts(Instant{}, why_not));
}

admin::Health TaskView::ready(Instant, Instant since) const {
  std::string why_not;
  return health_.ready(task_facts(since, why_not));
}

void TaskView::fill(Instant now, Instant since, admin::Status& out) const {
  out.health = health(now);
  out.ready = ready(now, since);
  out.blockers = blockers();
  admin::TaskStatus& task = out.task.emplace();
  source_.fill(now, task);
  task.by_hand = is_out_by_hand();
  task.drain = to_text(announcements_.drain());
  task.proxies_in_rotation = announcements_.proxies_in_rotation();
  std::vector<std::pair<int, admin::SidecarRow>> rows;
  const std::vector<Announcements::Backend>& backends = announcements_.backends();
  for (std::size_t i = 0; i < backends.size(); ++i) {
    if (i < task.services.size()) task.services[i].proxies_in_rotation = backends[i].announcer->proxies_in_rotation();
    backends[i].announcer->each_sidecar([&](const Announcer::SidecarView& sidecar) {
      rows.emplace_back(trouble_of(sidecar), row_of(now, sidecar));
      rows.back().second.pool = backends[i].of.pool;
    });
  }
  std::stable_sort(rows.begin(), rows.end(), [](const auto& a, const auto& b) { return a.first < b.first; });
  for (auto& [trouble, row] : rows) {
    if (task.sidecars.size() < admin::kRowsMax) {
      task.sidecars.push_back(std::move(row));
    } else {
      ++task.sidecars_left_out;
    }
  }
}

std::vector<admin::Server> TaskView::servers(Instant now) const {
  admin::TaskStatus task;
  source_.fill(now, task);
  return servers_of(task, true);
}

/// What each sidecar has answered, for each backend, except refusals from before `since`.
std::vector<admin::Server> TaskView::servers_of(const admin::TaskStatus& task, bool also_of_gone, Instant since) const {
  std::vector<admin::Server> out;
  const Facts facts = source_.facts();
  const std::vector<Announcements::Backend>& backends = announcements_.backends();
  for (std::size_t i = 0; i < backends.size() && i < task.services.size(); ++i) {
    const admin::ServiceRow& service = task.services[i];
    backends[i].announcer->each_sidecar([&](const Announcer::SidecarView& sidecar) {
      if (!also_of_gone && !is_here(sidecar.status)) return;
      if (trouble_of(sidecar) == 0 && sidecar.answered_at < since) return;
      admin::Server& row = out.emplace_back();
      row.pool = service.pool;
      row.server = sidecar.server;
      row.address = service.address;
      row.weight = service.weight;
      row.proxies = sidecar.proxies_up;
      row.proxies_in_rotation = sidecar.proxies_in_rotation;
      row.told_by = sidecar.name;
      row.reason = sidecar.reason_text;
      row.by_hand = facts.has_wish || sidecar.by_operator;
      const bool is_withdrawn =
          facts.stopping || facts.worker != admin::WorkerPhase::kReady || service.state != "ready";
      if (row.proxies_in_rotation > 0) {
        row.state = "serving";
      } else if (sidecar.in_flight > 0) {
        row.state = "draining";
        row.requests_now = sidecar.in_flight;
      } else if (row.by_hand || is_withdrawn) {
        row.state = "out";
      } else {
        row.state = sidecar.reason == announce::Reason::kFix ? "refused" : "waiting";
      }
      if (!row.reason.empty()) return;
      if (row.proxies_in_rotation == 0 && is_withdrawn) {
        row.reason = facts.stopping ? "its task is stopping" : "its worker is not ready";
      } else if (sidecar.answered == Announcer::Answered::kNothing) {
        row.reason = "it has not answered";
      }
    });
  }
  return out;
}

/// `seen`: in the words of `shoal health`.
admin::Finding TaskView::worker_finding(const Facts& facts, const std::string& seen) const {
  if (facts.stopping) return admin::intended_finding(source_.name(), seen, "it gets no requests");
  admin::Finding out{source_.name(), seen, "it gets no requests", "check the worker's output", admin::kError};
  const diagnosis::WorkerTrouble& trouble = source_.worker_trouble();
  if (facts.worker == admin::WorkerPhase::kUnhealthy && facts.worker_fault == trouble.seen && !trouble.fix.empty()) {
    out.fix = trouble.fix;  // An attached server has gone away.
  } else if (facts.worker == admin::WorkerPhase::kUnhealthy) {
    const bool is_stopped = facts.worker_fault == kWorkerStopped;
    out.fix = is_stopped ? "resume it; the task's log names the process"
                         : "worker.health fails; see the worker's output for the cause";
  } else if (facts.worker == admin::WorkerPhase::kStarting && !trouble.seen.empty()) {
    out.seen = trouble.seen;
    if (!trouble.fix.empty()) out.fix = trouble.fix;
  } else if (facts.worker == admin::WorkerPhase::kStarting) {  // It has run for a moment only.
    out.fix += "; run this again in a few seconds for a diagnosis";
  }
  return out;
}

/// The worker serves, and what was said since `since` does not have it in rotation as it should be.
admin::Finding TaskView::rotation_finding(Instant now, Instant since, const Facts& facts,
                                          const std::string& seen) const {
  if (const admin::Blockers found = blockers(); !found.empty()) return finding_of(found.front());
  if (is_out_by_hand()) return admin::intended_finding(source_.name(), seen, "it gets no new requests");
  admin::Finding out{source_.name(), seen, "it gets no requests, or fewer than it could", ""};
  if (facts.registered != admin::Registered::kUnasked) return out;
  if (announcements_.sidecars_here() > 0) {
    if (!ready(now, Instant{}).healthy) return out;
    // A sidecar that is silent changes nothing at HAProxy.
    out.seen = why_not(since);
    out.matters = "HAProxy keeps its current servers; none is added or removed until the sidecar answers";
    out.fix = "check that the sidecar is running, and its log";
    return out;
  }
  const std::vector<Announcements::Backend>& backends = announcements_.backends();
  const bool was_served = std::any_of(backends.begin(), backends.end(), [](const Announcements::Backend& backend) {
    return backend.announcer->was_accepted();
  });
  out.seen = "it sees no sidecar";
  out.matters = was_served ? "HAProxy keeps its current servers; none is added or removed until a sidecar joins"
                           : "HAProxy does not know this task, and sends it no requests";
  if (!was_served) out.severity = admin::kError;
  out.fix = "start `shoal sidecar` beside HAProxy; if one is running, check gossip.join and gossip.key";
  return out;
}

/// A sidecar that has never answered was found through the seed, so it is the way there or back that is closed.
void TaskView::find_unreachable(std::vector<admin::Finding>& out) const {
  constexpr std::uint32_t kTriesUntilUnreachable = 4;  // Three over UDP, and TCP is being tried.
  const bool is_out = announcements_.proxies_in_rotation() == 0;
  announcements_.backends().front().announcer->each_sidecar([&](const Announcer::SidecarView& sidecar) {
    const bool is_silent = is_here(sidecar.status) ? sidecar.unanswered >= kTriesUntilUnreachable
                                                   : sidecar.status == MemberStatus::kFailed && is_out;
    if (!is_silent || sidecar.answered_at != kNever) return;
    out.push_back({"the sidecar " + std::string(sidecar.name),
                   "it has never answered at " + std::string(to_text(sidecar.gossip).view()) +
                       "; this task advertises " + std::string(to_text(announcements_.own_address()).view()),
                   "its HAProxy sends this task no requests",
                   "open both addresses for UDP and TCP; behind NAT, set gossip.advertise on that side",
                   admin::kError});
  });
}

/// Reports a local task's server that listens on 0.0.0.0 or [::]. If the server opens its port itself, --local cannot
/// prevent that.
void TaskView::find_open_ports(const admin::TaskStatus& task, std::vector<admin::Finding>& out) const {
  for (const admin::ServiceRow& service : task.services) {
    const std::optional<Endpoint> listen = Endpoint::parse(service.listen);
    const std::string places = listen ? wildcard_listeners_at(listen->port) : "";
    if (places.empty()) continue;
    admin::Finding finding{source_.name(), "the task is local, but its server listens on " + places,
                           "unless a firewall closes that port, other machines can bypass the proxy and its passwords",
                           diagnosis::kListenOnLoopback};
    if (!admin::has_finding(out, finding)) out.push_back(std::move(finding));  // A service has a row for each backend.
  }
}

void TaskView::find_trouble(Instant now, Instant since, std::vector<admin::Finding>& out) const {
  admin::TaskStatus task;
  source_.fill(now, task);
  const admin::Health found = ready(now, since);
  const Facts facts = source_.facts();
  const bool is_served = facts.worker == admin::WorkerPhase::kReady && !facts.stopping;
  if (!found.healthy) {
    out.push_back(is_served ? rotation_finding(now, since, facts, found.reason) : worker_finding(facts, found.reason));
  }
  if (is_served) find_unreachable(out);
  if (is_local_) find_open_ports(task, out);
  // No sidecar can do anything for a worker that does not serve.
  for (const admin::Server& row : is_served ? servers_of(task, false, since) : std::vector<admin::Server>()) {
    // What the first line says already is not said again.
    const bool is_intended = row.reason.starts_with(announce::kOperatorPrefix);
    const bool is_said = found.reason.find(row.reason) != std::string::npos;
    const bool is_known = is_said && (is_intended || !is_out_by_hand());  // A drain does not excuse a fault.
    if (row.proxies_in_rotation > 0 || row.reason.empty() || is_known) continue;
    out.push_back({"the sidecar " + row.told_by, row.reason, "its HAProxy sends this task no requests", "",
                   is_intended              ? admin::kInfo
                   : row.state == "refused" ? admin::kError
                                            : admin::kWarning});
    out.back().intended = is_intended;
  }
  for (const admin::ServiceRow& service : task.services) {
    if (!service.accept_queue || service.accept_queue->depth * 2 < std::max(service.accept_queue->limit, 2U)) continue;
    out.push_back({"the worker", std::to_string(service.accept_queue->depth) + " connections wait to be accepted",
                   "requests are queued, and new ones are refused", "run more tasks, or give the worker more threads",
                   admin::kError});
  }
}

void TaskView::measure(Instant now, admin::Exposition& out) const {
  admin::TaskStatus task;
  source_.fill(now, task);
  const Facts facts = source_.facts();
  out.gauge("shoal_worker_up", "Whether the worker is ready and healthy.");
  out.value(facts.worker == admin::WorkerPhase::kReady ? 1 : 0);
  out.counter("shoal_worker_restarts_total", "Worker restarts.");
  out.value(task.restarts);
  out.counter("shoal_task_drains_cut_total", "Drains cut short before the last request completed.");
  out.value(facts.drains_cut);
  out.counter("shoal_task_requests_cut_total", "Requests possibly in flight when a drain was cut short.");
  out.value(facts.requests_cut);
  out.gauge("shoal_task_state", "Task state; 1 for the current state.");
  for (auto state = task::Supervisor::State::kIdle; state < task::Supervisor::State::kCount;
       state = static_cast<task::Supervisor::State>(static_cast<int>(state) + 1)) {
    out.value({{"state", shoal::app::to_text(state)}}, task.state == shoal::app::to_text(state) ? 1 : 0);
  }
  out.gauge("shoal_task_proxies_in_rotation",
            "HAProxy instances that have the task in rotation or on standby, by backend.");
  const std::vector<Announcements::Backend>& backends = announcements_.backends();
  for (const Announcements::Backend& backend : backends) {
    out.value({{"backend", backend.of.pool}}, backend.announcer->proxies_in_rotation());
  }
  out.gauge("shoal_task_registered", "Whether the task is registered in etcd.");
  if (facts.registered != admin::Registered::kUnasked) out.value(facts.registered == admin::Registered::kYes ? 1 : 0);
  measure_blockers(out, admin::kCausesOfTask, blockers());
  out.gauge("shoal_task_out_by_hand", "Whether an operator has taken the task out of rotation.");
  out.value(is_out_by_hand() ? 1 : 0);
  out.gauge("shoal_task_weight", "Weight announced by the task, by backend.");
  for (const admin::ServiceRow& service : task.services) out.value({{"backend", service.pool}}, service.weight);
  const auto each_queue = [&](auto&& number) {
    for (std::size_t i = 0; i < task.services.size(); ++i) {
      const admin::ServiceRow& service = task.services[i];
      const bool is_first = i == 0 || task.services[i - 1].name != service.name;  // Its next backends have the same.
      if (is_first && service.accept_queue) out.value({{"service", service.name}}, number(*service.accept_queue));
    }
  };
  out.gauge("shoal_accept_queue", "Connections waiting in the accept queue.");
  each_queue([](const admin::AcceptQueue& queue) { return queue.depth; });
  out.gauge("shoal_accept_queue_limit", "Capacity of the accept queue.");
  each_queue([](const admin::AcceptQueue& queue) { return queue.limit; });
  out.gauge("shoal_accept_queue_highest",
            "Peak length of the accept queue since the task started, sampled every second.");
  each_queue([](const admin::AcceptQueue& queue) { return queue.highest; });
}

std::string_view TaskView::take_line() {
  const Facts facts = source_.facts();
  const std::uint32_t proxies = announcements_.proxies_in_rotation();
  const bool same = facts.worker == shown_.worker && facts.stopping == shown_.stopping &&
                    facts.registered == shown_.registered && proxies == shown_proxies_;
  if (std::exchange(is_shown_, true) && same) return {};
  shown_ = facts;
  shown_proxies_ = proxies;
  const char* state = "";
  switch (facts.worker) {
    case admin::WorkerPhase::kNone: state = "begins"; break;
    case admin::WorkerPhase::kStarting: state = "the worker is starting"; break;
    case admin::WorkerPhase::kReady: state = "the worker is ready"; break;
    case admin::WorkerPhase::kUnhealthy: state = "the worker is unhealthy"; break;
    case admin::WorkerPhase::kGone: state = "the worker has exited"; break;
  }
  char text[decltype(line_)::capacity()];
  const char* const etcd = facts.registered == admin::Registered::kUnasked ? ""
                           : facts.registered == admin::Registered::kYes   ? "; registered in etcd"
                                                                           : "; not registered in etcd";
  int size = 0;
  if (facts.stopping) {
    size = std::snprintf(text, sizeof text, "stopping; %s", state);
  } else if (counts_proxies(facts)) {
    size = std::snprintf(text, sizeof text, "%s; in rotation in %u %s%s", state, proxies,
                         proxies == 1 ? "HAProxy" : "HAProxies", etcd);
  } else {
    size = std::snprintf(text, sizeof text, "%s%s", state, etcd);
  }
  line_.assign_cut({text, static_cast<std::size_t>(size)});
  return line_;
}

}  // namespace shoal::app
