#include "app/sidecar/start_gate_driver.h"

#include <algorithm>
#include <set>
#include <utility>

#include "base/no_backend.h"
#include "base/words.h"

namespace shoal::app {
namespace {

// Each evaluation of the gate visits every task, so the pause between two evaluations grows with the number of tasks.
constexpr Duration kGateLookPause = 10ms;
constexpr std::uint32_t kGateTasksPerPause = 100;
// The other sidecars are asked only about tasks that have had this long to announce themselves and enter rotation. With
// tokens, those sidecars also need the time to open their sessions.
constexpr Duration kGateSurveyPause = 3s;

}  // namespace

void StartGateDriver::poll() {
  if (obstacle_.empty()) return;
  const Instant now = loop_.now();
  if (now < look_at_) return timer_.at(look_at_);
  look_at_ = now + kGateLookPause * (1 + sources_.core.registry().size() / kGateTasksPerPause);
  obstacle_ = unheard_source();
  if (!obstacle_.empty() || config_.haproxy.dry_run) return;
  obstacle_ = status::why_cannot_serve(reported_tasks(), config_.haproxy.backend, others_ ? &*others_ : nullptr);
  if (obstacle_.empty()) return others_.reset();
  if (!ask_at_) ask_at_ = now + kGateSurveyPause;
  if (now >= *ask_at_) ask_other_sidecars();
  timer_.at(*ask_at_);
}

bool StartGateDriver::is_without_socket() const {
  return config_.haproxy.mode == config::Mode::kRender && !sources_.core.session(0).was_up();
}

std::string_view StartGateDriver::unheard_source() const {
  if (!sources_.gossip.gate().is_open()) return admin::kJoiningText;
  if (!is_without_socket() && !sources_.core.has_read_a_table()) return "HAProxy's servers have not been read yet";
  if (sources_.etcd == nullptr || sources_.etcd->has_told()) return {};
  // A sidecar that restarts beside a serving HAProxy is not new. All sidecars may do so during an outage of etcd.
  if (!sources_.etcd->is_reading() && status::has_inherited_servers(sources_.core)) return {};
  return "etcd has not been read since the sidecar started";
}

/// Returns true if the task's token is revoked. The gate ignores such a task, because the old proxies still serve it
/// while new ones with trust.revoked are being deployed.
bool StartGateDriver::is_revoked(std::string_view node) const {
  const TrustDriver* const trust = sources_.gossip.trust();
  const trust::Peer* const peer = trust == nullptr ? nullptr : trust->guard().roster().named(node);
  return peer != nullptr && trust->ledger().is_revoked(peer->identity.grant.id);
}

std::vector<status::ReportedTask> StartGateDriver::reported_tasks() const {
  const sidecar::Registry& registry = sources_.core.registry();
  std::set<std::pair<std::string_view, std::string_view>> in_file;
  for (const haproxy::FileServer& server : sources_.writer.servers()) {
    in_file.emplace(server.pool.view(), server.name.view());
  }
  std::function<bool(const sidecar::TaskRecord&)> is_in_file;
  if (is_without_socket()) {
    is_in_file = [&](const auto& task) {
      return in_file.contains({task.announcement->pool.view(), task.server.view()});
    };
  }
  std::vector<status::ReportedTask> tasks = status::announced_tasks(sources_.core, is_in_file);

  // With tokens, the node's own list also has the members that have no session with this sidecar.
  const serf::Members& members = sources_.gossip.node().members();
  for (const serf::Slot slot : members.slots()) {
    const serf::Member& member = members[slot];
    const auto tag = [&member](std::string_view name) { return wire::tag_value(member.meta(), name); };
    if (member.status != serf::Status::kAlive || member.role() != MemberRole::kTask) continue;
    if (tag("state") != "ready" || !tag(announce::kWishTag).empty() || is_revoked(member.name.view())) continue;
    if (tag(admin::kBackendsTag) == kNoBackend) continue;
    const std::uint32_t id = registry.find(member.name.view());
    if (id != sidecar::Registry::kNone && registry[id].announcement.exists() && !registry[id].is_remembered()) continue;
    std::string_view backends = tag(admin::kBackendsTag).empty() ? admin::kDefaultBackend : tag(admin::kBackendsTag);
    while (!backends.empty()) {
      const std::string_view backend = take_word(backends);
      tasks.push_back({.backend = backend == admin::kDefaultBackend ? config_.haproxy.backend : std::string(backend),
                       .node = std::string(member.name.view()),
                       .reason = "this sidecar has accepted no announcement from it"});
    }
  }
  return tasks;
}

void StartGateDriver::ask_other_sidecars() {
  ask_at_ = kNever;
  sources_.other_sidecars.survey([this](std::vector<admin::SidecarServers> lists) {
    // With a wrong trust.secret, the survey misses the very sidecars that serve the tasks.
    const serf::Members& members = sources_.gossip.node().members();
    for (const serf::Slot slot : members.slots()) {
      const serf::Member& member = members[slot];
      if (member.status != serf::Status::kAlive || member.role() != MemberRole::kSidecar) continue;
      if (sources_.gossip.members().get(member.name.view()) != nullptr) continue;
      lists.push_back({std::string(member.name.view()), "it has no session with this sidecar", {}, 0, {}});
    }
    std::erase_if(lists, [this](const auto& list) { return list.name == sources_.gossip.name(); });
    others_ = std::move(lists);
    ask_at_ = loop_.now() + kGateSurveyPause;
  });
}

void StartGateDriver::add_blocker(admin::Blockers& out) const {
  // Until the first survey, the tasks may simply be on their way into rotation.
  if (obstacle_.empty() || !others_) return;
  admin::add_blocker(out, admin::kCauseJoin, "tasks", obstacle_,
                     "it fails /joinedz, so that it does not replace a HAProxy that serves them",
                     "give it the settings and backends of the other sidecars; if it is meant for only some backends, "
                     "list them in haproxy.backends",
                     true)
      .logged = admin::Blocker::Logged::kNothing;
}

}  // namespace shoal::app
