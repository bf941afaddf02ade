#include "cli/deploy/probation.h"

#include <algorithm>

#include "cli/share/share_answer.h"

namespace shoal::cli {
namespace {

// This many requests test a version, however many more go to the old one.
constexpr std::uint64_t kTestingRequests = 20;
// A backend counts as busy if it had kTestingRequests of late, and this many since the command began.
constexpr std::uint64_t kLatestRequestsLeast = 5;
// The new version's route options apply within this time of the switch.
constexpr Duration kOptionsApplyWithin = 3s;

std::string text_of(const std::optional<Casualty>& casualty) {
  return casualty ? "the new task " + casualty->task + " " + casualty->what : "";
}

}  // namespace

bool clients_stay_behind(const admin::ShareAnswer& answer, std::string_view backend) {
  std::uint64_t chosen = 0;
  std::uint64_t behind = 0;
  bool has_cookie = false;
  for (const admin::SidecarShares& sidecar : answer.sidecars) {
    const admin::BackendShares* const shares = backend_at(sidecar, backend);
    if (shares == nullptr) continue;
    has_cookie = has_cookie || shares->has_cookie;
    for (const admin::ShareSide& side : shares->sides) (side.possible > 0 ? chosen : behind) += side.requests;
  }
  // Without a cookie, a few requests are those that were in flight at the switch. Many show a stick table.
  return behind > chosen && chosen < kTestingRequests && (has_cookie || behind >= kTestingRequests) &&
         !rule_in_force(answer, backend).moves_clients;
}

void Probation::on_snapshot(Instant now, const DeployTasks& tasks, const ClusterSnapshot& cluster) {
  using Side = RequestWatch::Side;
  if (has_begun_) watch_healthy(tasks);
  lives_.on_snapshot(now, cluster, watched_);
  const bool has_old = count_where(tasks, [](const DeployTask& task) { return task.is_old() && task.is_healthy; }) > 0;
  requests_.on_snapshot(now, cluster, [&](const std::string& name, const admin::Server&) {
    const DeployTask* const task = find_task(tasks, name);
    if (task == nullptr) return Side::kNeither;
    if (has_begun_ ? watched_.contains(name) : task->is_new() && has_old) return Side::kNew;
    return !task->has_new_tag && options_changed_at_ == kNever ? Side::kOld : Side::kNeither;
  });
  unseen_.clear();
  for (const admin::SidecarServers& sidecar : cluster.sidecars) {
    lost_.on_list(now, sidecar);
    if (lost_.has_lost_one(sidecar.name)) unseen_ = sidecar.name;
  }
}

void Probation::begin(const DeployTasks& tasks) {
  has_begun_ = true;
  watched_.clear();
  watch_healthy(tasks);
}

/// StartWatch has dealt with all failures before the switch. Some of the tasks that have the new tag may be failing
/// leftovers of an earlier attempt, so a task is judged only once it has been healthy.
void Probation::watch_healthy(const DeployTasks& tasks) {
  for (const DeployTask& task : tasks) {
    if (task.is_new() && task.is_healthy) watched_[task.name] = 0;
  }
}

void Probation::after_rollout(Instant now, const DeployTasks& tasks, const ClusterSnapshot& cluster) {
  requests_ = RequestWatch(requests_.pasts());
  lives_ = {};
  begin(tasks);
  on_snapshot(now, tasks, cluster);
}

void Probation::on_return(Instant now) {
  options_changed_at_ = kNever;
  requests_.on_return(now);
}

void Probation::repeat() {
  switched_at_ = kNever;
  serving_ = tested_ = {};
}

Probation::Verdict Probation::judge(Instant now, const Facts& facts) {
  switched_at_ = earlier(switched_at_, now);
  const Duration length = facts.has_old ? std::max(length_, kServingTime) : Duration{};
  const bool is_shielded = facts.has_old && facts.is_in_maintenance;
  const bool has_served = serving_.has_lasted(now, facts.serves, length);
  const bool is_seen = (unseen_.empty() && !facts.misses_a_sidecar) || !facts.has_old;
  const bool is_tested = tested_.has_lasted(now, facts.serves && is_seen && !is_shielded, length);
  const bool is_idle = facts.has_old && facts.misses_requests && !facts.do_clients_stay && !is_shielded;
  // A probation that has had to start again can be prolonged as much as any other.
  const bool may_wait = is_tested ? !tested_.has_lasted(now, true, longest()) : now - switched_at_ < longest();
  const bool waits_longer = facts.has_old && (is_idle || requests_.awaits_verdict()) && may_wait;
  if (facts.is_applied && !waits_longer) {
    if (is_tested && facts.has_old && requests_.suspect()) return Verdict::kInDoubt;
    if (is_tested && is_idle) return Verdict::kNoRequests;
    if (is_tested && facts.has_old && facts.do_clients_stay) return Verdict::kClientsStay;
    if (is_tested) return facts.has_old && requests_.sees_mostly_errors() ? Verdict::kAllFail : Verdict::kPassed;
    if (has_served && is_shielded) return Verdict::kInMaintenance;
  }
  const bool is_late = now - switched_at_ >= std::max(length, kServingTime) + kServingTimeout;
  return is_late && !(facts.serves && facts.is_applied && is_seen) ? Verdict::kOverdue : Verdict::kRunning;
}

std::string Probation::casualty() const {
  return text_of(requests_.casualty() ? requests_.casualty() : lives_.casualty());
}

std::string Probation::suspicion() const { return text_of(requests_.suspect()); }

RequestWatch::Fate Probation::fate_of_old(Instant now) const { return requests_.fate_of_old(now); }

bool Probation::misses_requests(const std::string& backend) const {
  const auto past = requests_.pasts().find(backend);
  return options_changed_at_ != kNever && past != requests_.pasts().end() &&
         past->second.window.requests >= kTestingRequests && past->second.seen.requests >= kLatestRequestsLeast &&
         !requests_.is_reached_since(options_changed_at_ + kOptionsApplyWithin, backend);
}

std::vector<std::string> Probation::untested(const DeployTasks& tasks) const {
  std::vector<std::string> names;
  for (const DeployTask& task : tasks) {
    if (task.is_new() && !requests_.has_served(task.name)) names.push_back(task.name);
  }
  return names;
}

}  // namespace shoal::cli
