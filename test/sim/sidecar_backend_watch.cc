#include "sim/sidecar_backend_watch.h"

#include <algorithm>

namespace shoal::test {
namespace {

// The sidecar gets this many rounds to react to a change. A round passes each time it reads HAProxy's server table, but
// at most once per kShortestRound. The slowest reaction begins with a connection probe, whose 1 s can span four rounds.
// Four steps of one round each follow: the sidecar sets a server's address, enables it, sets its weight, and disables
// the server that it replaces.
constexpr std::uint64_t kRoundsToEstablish = 8;
constexpr Duration kShortestRound = 250ms;
// After HAProxy refuses a command, the sidecar waits up to 30 s before it retries. The other 10 s are a margin.
constexpr Duration kLongestRefusalBackoff = 40s;
// A new sidecar waits 3 s after discovering its first task before it falls back on versions with a 0% traffic share
// (docs/reference/releases.md).
constexpr Duration kNewSidecarWaits = 3s;

bool is_new_sidecar(const World& world) { return world.now() < world.sidecar_started() + kNewSidecarWaits; }

bool is_truly_ready(const World& world, const Start& start) {
  const Node& node = world.nodes()[start.node];
  return start.task_lives && start.worker_lives && start.says == announce::TaskState::kReady && is_there(node.status) &&
         node.wish == announce::Wish::kNone;
}

/// Returns true if the sidecar knows that the server at the task's address belongs to this task.
bool is_known_to_sidecar(const World& world, std::size_t which) {
  const Start& start = world.starts()[which];
  const Told& told = world.told(start.node);
  return told.start == which && !told.is_mixed && told.addr == start.place.addr && !world.is_claimed_by_others(which);
}

/// Returns true if the sidecar knows that the task is stopping, or that an operator has taken the task out of rotation.
bool is_known_to_be_out(const World& world, std::size_t which) {
  const Told& told = world.told(world.starts()[which].node);
  return told.start == which && (told.state == announce::TaskState::kDeparting || told.wish != announce::Wish::kNone);
}

/// Returns true if a new server has the temporary weight 1 that works around a `leastconn` bug in HAProxy before 3.2.
/// The server may get a request meanwhile, even if its version has a 0% traffic share (docs/reference/releases.md).
bool has_temporary_weight(const HaproxyProcess& process, const ModelPool& pool, const ModelServer& server) {
  return pool.algorithm == "leastconn" && process.version() < HaproxyVersion::k32 && server.weight == 1 &&
         server.served_until == Instant{};
}

}  // namespace

bool Condition::update(bool holds, const Rounds& rounds) {
  if (!holds) {
    *this = {};
    return false;
  }
  since_ = std::max(since_.value_or(rounds.count), rounds.hindered_at);
  is_established_ = is_established_ || rounds.count >= *since_ + kRoundsToEstablish;
  return is_established_;
}

std::string BackendView::name_of(const TaskView& task) const {
  return pool->name + "/" + task.start->server + " (" + std::string(kTaskVersions[task.start->kind.version]) +
         ") at HAProxy " + std::to_string(key.first);
}

// ---- inputs

void BackendWatch::on_line(World& world, std::size_t host, haproxy::Stream, std::string_view) {
  count_round(world, host);
}

void BackendWatch::on_change(World& world, std::size_t host, HaproxyProcess& process, Hand hand, const ModelPool& pool,
                             const ModelServer* before, const ModelServer* after) {
  if (&process != world.host(host).live()) return;
  const std::size_t which = after == nullptr ? Node::kNoStart : world.start_of(after->who());
  if (which != Node::kNoStart && (hand != Hand::kShoal || has_temporary_weight(process, pool, *after))) {
    std::vector<TaskState>& tasks = hosts_[host].tasks;
    tasks.resize(world.starts().size());
    tasks[which].is_disturbed = true;
    tasks[which].undisturbed = {};
  }
  const bool only_shifts_weight = before != nullptr && after != nullptr && before->serves() && after->serves();
  if (!only_shifts_weight) look_at(world, host, pool);
}

void BackendWatch::on_process_end(World&, std::size_t host, HaproxyProcess&) {
  Rounds& rounds = hosts_[host].rounds;
  rounds.hindered_at = rounds.count;
}

void BackendWatch::on_told(World& world, std::size_t node) {
  if (world.nodes()[node].start != Node::kNoStart) look_at_all(world);
}

void BackendWatch::on_rule(World& world, const std::string&) { look_at_all(world); }

void BackendWatch::on_second(World& world) { look_at_all(world); }

/// If HAProxy crashes twice while a backend's servers are being added, the sidecar stops updating that backend for a
/// minute. The pause doubles each time, up to an hour (docs/reference/log.md).
void BackendWatch::on_core_event(World& world, const sidecar::Event& event) {
  if (event.kind != sidecar::EventKind::kPoolLeftOut) return;
  HostState& state = hosts_[event.proxy];
  state.refuses_until = world.now() + state.crash_pause;
  state.crash_pause *= 2;
}

void BackendWatch::count_round(World& world, std::size_t host) {
  HostState& state = hosts_[host];
  const HaproxyProcess* const live = world.host(host).live();
  if (live != nullptr && live->permission_denied) {
    state.refuses_until = std::max(state.refuses_until, world.now() + kLongestRefusalBackoff);
  }
  if (live == nullptr || !world.sidecar_runs() || !world.is_connected_to(host, *live) ||
      world.now() < state.refuses_until || !world.rules().has_heard_all()) {
    state.rounds.hindered_at = state.rounds.count;
    return;
  }
  const Instant read_at = world.core().compared_at(host);
  if (read_at == kNever || read_at < state.last_round + kShortestRound) return;
  state.last_round = read_at;
  ++state.rounds.count;
}

// ---- views

void BackendWatch::look_at_all(World& world) {
  for (std::size_t host = 0; host < world.hosts(); ++host) {
    count_round(world, host);
    HaproxyProcess* const live = world.host(host).live();
    for (const char* const name : kBackendsWithTasks) {
      ModelPool without_haproxy;
      without_haproxy.name = name;
      look_at(world, host, live == nullptr ? without_haproxy : *live->find_pool(name));
    }
  }
}

void BackendWatch::look_at(World& world, std::size_t host, const ModelPool& pool) {
  if (!pool.can_take_servers()) return;
  HostState& state = hosts_[host];
  state.tasks.resize(world.starts().size());
  BackendView view{{host, pool.name}, &pool, state.rounds, {}};
  view.tasks.reserve(world.starts().size());
  std::vector<Listed> listed(world.starts().size());
  for (const ModelServer& server : pool.servers) {
    view.is_served = view.is_served || server.serves();
    if (server.is_spare() && server.in_flight() == 0) continue;
    const std::size_t which = world.start_of(server.who());
    if (which == Node::kNoStart) continue;
    if (server.is_spare()) {
      // With a `server-template`, a task whose address has changed does not serve until the requests at its old address
      // finish (docs/reference/sidecar.md).
      if (!server.is_at(world.starts()[which].place)) listed[which].elsewhere = &server;
      continue;
    }
    if (!world.was_told_of(which) && !is_new_sidecar(world)) {
      ++view.unclaimed;
      state.tasks[which].unclaimed_for = world.sidecar_started();
    }
    if (!server.is_at(world.starts()[which].place)) {
      listed[which].elsewhere = &server;
    } else if (listed[which].server == nullptr || server.weight > 0) {
      listed[which].server = &server;
    }
  }
  for (std::size_t which = 0; which < listed.size(); ++which) {
    if (world.starts()[which].pool != pool.name) continue;
    TaskView& task = view.tasks.emplace_back(view_task(world, state, which, listed[which]));
    task.gets_requests = task.server != nullptr && pool.sends_requests_to(*task.server);
    // The server of a silent host stays in the backend's total after its deletion (test/sim/laws/README.md).
    const bool is_deleted = listed[which].server == nullptr && listed[which].elsewhere == nullptr;
    const bool was_unclaimed = state.tasks[which].unclaimed_for == world.sidecar_started() && !world.was_told_of(which);
    if (is_deleted && was_unclaimed && state.tasks[which].was_silent) ++view.unclaimed;
  }
  for (BackendChecker* const checker : checkers_) checker->check(world, view);
}

TaskView BackendWatch::view_task(const World& world, HostState& host, std::size_t which, const Listed& listed) {
  const Start& start = world.starts()[which];
  const Told& told = world.told(start.node);
  const ModelServer* const server = listed.server;
  TaskState& state = host.tasks[which];
  TaskView task{&start, &world.rules().role_of(start), server};

  const bool is_good = world.good_since(which) != kNever;
  const bool is_known = is_good || (server != nullptr && is_known_to_sidecar(world, which));
  const bool is_open = server != nullptr && !server->in_maintenance();
  const bool serves = server != nullptr && server->serves();
  if (!std::exchange(state.was_known, is_known) || !is_known) {
    state.is_disturbed = state.is_disturbed || (is_open && server->weight > 0);
    state.undisturbed = {};
  }
  if (state.undisturbed.update(true, host.rounds)) state.is_disturbed = false;
  task.is_known = is_known;
  task.is_excused = state.is_disturbed;

  if (server != nullptr) {
    state.is_blocked = (is_open && server->check_down) || (server->admin != 0 && server->weight > 0);
  }
  const bool can_be_opened = start.has_passed_probe && world.now() >= host.refuses_until;
  const bool is_vouched_for = is_good && !told.is_cut && (serves || can_be_opened);
  const bool is_taken_over = state.was_healthy && serves && is_new_sidecar(world) && told.start == Node::kNoStart;
  const bool is_usable = is_truly_ready(world, start) && !state.is_blocked && listed.elsewhere == nullptr;
  task.is_healthy = state.healthy.update(is_usable && (is_vouched_for || is_taken_over), host.rounds);
  state.was_healthy = task.is_healthy;

  // The sidecar probes a server once for each HAProxy. One of these probes may be lost although another has passed.
  const bool awaits_probe = start.first_timeout_at != kNever && world.now() < start.first_timeout_at;
  task.is_unready = is_known && told.state == announce::TaskState::kUnready && is_there(told.status) &&
                    !told.needs_word && !told.is_asked && start.has_passed_probe && !awaits_probe;
  // The sidecar keeps a minimum percentage of a backend's servers in rotation. It still counts a server in the total
  // after removing it because its host stopped responding (test/sim/laws/README.md). So never treat the task of
  // such a host as gone.
  state.was_silent = state.was_silent || !start.host_lives;
  const bool is_gone = state.gone.update(!start.task_lives && server == nullptr && listed.elsewhere == nullptr &&
                                             world.options().verify_is_sure && !state.was_silent &&
                                             !world.answers(start.place) && !is_good,
                                         host.rounds);
  task.counts_for_floor = !is_gone && !is_known_to_be_out(world, which);
  return task;
}

}  // namespace shoal::test
