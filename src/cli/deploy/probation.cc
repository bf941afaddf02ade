#include "cli/deploy/probation.h"

#include <algorithm>

#include "cli/share/share_answer.h"

namespace shoal::cli {
namespace {

// This many requests test a version, however many more go to the old one.
constexpr std::uint64_t kTestingRequests = 20;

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
  for (const DeployTask& task : tasks) {
    if (task.is_new() && (task.is_healthy || !has_begun_)) judge_.watch(task.name);
  }
  judge_.on_snapshot(now, cluster);
  unseen_.clear();
  for (const admin::SidecarServers& sidecar : cluster.sidecars) {
    lost_.on_list(now, sidecar);
    if (lost_.has_lost_one(sidecar.name)) unseen_ = sidecar.name;
  }
}

/// The judge takes over from StartWatch, which has dealt with all failures so far. Some of the tasks that have the new
/// tag may be failing leftovers of an earlier attempt, so only the healthy ones are judged.
void Probation::begin(const DeployTasks& tasks) {
  judge_.begin_again();
  has_begun_ = true;
  for (const DeployTask& task : tasks) {
    if (task.has_new_tag && !task.is_healthy) judge_.forget(task.name);
  }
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
  const bool waits_longer = facts.has_old && (is_idle || judge_.awaits_answer()) && may_wait;
  if (facts.is_applied && !waits_longer) {
    if (is_tested && is_idle) return Verdict::kNoRequests;
    if (is_tested && facts.has_old && facts.do_clients_stay) return Verdict::kClientsStay;
    if (is_tested) return facts.has_old && judge_.sees_mostly_errors() ? Verdict::kAllFail : Verdict::kPassed;
    if (has_served && is_shielded) return Verdict::kInMaintenance;
  }
  const bool is_late = now - switched_at_ >= std::max(length, kServingTime) + kServingTimeout;
  return is_late && !(facts.serves && facts.is_applied && is_seen) ? Verdict::kOverdue : Verdict::kRunning;
}

std::string Probation::casualty() const {
  const std::optional<Casualty>& casualty = judge_.casualty();
  return casualty ? "the new task " + casualty->task + " " + casualty->what : "";
}

bool Probation::fails_requests() const {
  const std::optional<Casualty>& casualty = judge_.casualty();
  return casualty && casualty->kind == Casualty::Kind::kFailsRequests;
}

std::vector<std::string> Probation::untested(const DeployTasks& tasks) const {
  std::vector<std::string> names;
  for (const DeployTask& task : tasks) {
    if (task.is_new() && !judge_.has_seen_requests(task.name)) names.push_back(task.name);
  }
  return names;
}

void Probation::pardon() {
  if (const std::optional<Casualty> casualty = judge_.casualty()) judge_.forget(casualty->task);
}

}  // namespace shoal::cli
