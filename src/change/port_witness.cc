#include "change/port_witness.h"

#include <algorithm>
#include <utility>

#include "cli/renew/renew_rotation.h"

namespace shoal::change {

cli::ClusterSnapshot own_snapshot(std::string_view name, std::vector<admin::SidecarServers> lists) {
  cli::ClusterSnapshot snapshot;
  snapshot.sidecars = std::move(lists);
  admin::Member& self = snapshot.members.emplace_back();
  self.name = name;
  self.status = admin::MemberState::kAlive;
  self.tags = {{"role", "task"}};
  return snapshot;
}

void PortWitness::follow() {
  if (std::exchange(next_, supervisor_.next_generation()) != supervisor_.next_generation()) users_.clear();
  const std::uint32_t serving = supervisor_.generation();
  if (const std::uint32_t before = std::exchange(serving_, serving); before != serving) {
    serves_since_ = task_.now();
    followed_.clear();
    unconfirmed_.clear();
    has_warned_ = false;
    rejected_ = serving < before ? before : 0;
    // A sidecar that has been away for the whole renewal has never learnt of the rejected worker's port.
    if (rejected_ != 0) unconfirmed_.assign(users_.begin(), users_.end());
  }
  if (std::exchange(version_, sidecars_.version()) != sidecars_.version()) read_lists();
  if (!sidecars_.has_haproxies()) return;
  std::erase_if(unconfirmed_,
                [this](const std::string& name) { return followed_.contains(name) || !sidecars_.is_listed(name); });
  std::erase_if(users_, [this](const std::string& name) { return !sidecars_.is_listed(name); });
  if (unconfirmed_.empty() || awaits_confirmation() || std::exchange(has_warned_, true)) return;
  for (const std::string& name : unconfirmed_) {
    log_.warn("a HAProxy may still use the rejected worker", {{"sidecar", name}});
  }
}

void PortWitness::read_lists() {
  const cli::ClusterSnapshot snapshot = own_snapshot(task_.name(), sidecars_.lists(serves_since_));
  const cli::TaskTable table(snapshot);
  for (const admin::SidecarServers& list : snapshot.sidecars) {
    bool has_current = false;
    bool uses_other = false;
    for (const auto& [sidecar, server] : table.row(task_.name()).servers) {
      if (sidecar != &list) continue;
      users_.insert(list.name);
      const bool is_current = cli::has_one_of(*server, task_.ports());
      has_current = has_current || (is_current && server->state != admin::ServerState::kGone);
      uses_other = uses_other || (!is_current && server->proxies_in_rotation > 0);
    }
    // A sidecar that has just restarted may not know yet which of HAProxy's servers belong to this task.
    if (!uses_other && (has_current || !users_.contains(list.name))) followed_.insert(list.name);
  }
}

bool PortWitness::have_all_followed() const {
  const std::vector<std::string> awaited = sidecars_.awaited();
  const auto has_followed = [this](const std::string& name) { return followed_.contains(name); };
  return std::any_of(users_.begin(), users_.end(), has_followed) &&
         std::all_of(awaited.begin(), awaited.end(), has_followed);
}

bool PortWitness::awaits_confirmation() const {
  return !unconfirmed_.empty() && task_.now() - serves_since_ < kConfirmsWithin;
}

bool PortWitness::needs_rejected_worker() const {
  return !unconfirmed_.empty() && supervisor_.former() == rejected_ && !supervisor_.is_stopping() &&
         task_.now() - serves_since_ < task::ProbationClock::kDelayMost;
}

}  // namespace shoal::change
