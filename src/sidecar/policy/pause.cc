#include "sidecar/policy/pause.h"

#include <algorithm>

namespace shoal::sidecar {
namespace {

// A task may leave rotation just before it says that it does so on purpose. By gossip, the second message follows at
// once. In etcd, the sidecar needs several round trips and a poll to read the reason, and a stopping task's key looks
// like that of a drained task for 500 ms.
constexpr Duration kExplainedWithin = 300ms;
constexpr Duration kKeyExplainedWithin = 1500ms;
// The wait outlasts its last sign by this time, which bridges the steps from "starting" to a server in rotation.
constexpr Duration kSignLastsFor = 1s;
// Unless the sidecar extends the hold, no request waits longer than this (packaging/hold.lua).
constexpr Duration kUsualHold = 5s;
// A draining task returns to rotation and then says that it is unready within this time. It serves like that until its
// drain ends. The second limit matters only if the worker has become unready for another reason at that very moment.
constexpr Duration kDrainShowsWithin = 3s;
constexpr Duration kLongestDrain = 2min;

/// Returns how long a chosen task may take to appear, after its predecessor has stopped or a machine has booted. A
/// service manager needs about a second to start a task that joins by gossip. A task in etcd appears only when its
/// worker is ready. A rolled-back version is known to be bad, so waiting longer is the lesser evil.
Duration restart_time(const PauseServers& servers) {
  if (servers.has_standby) return servers.uses_keys ? 8s : 4s;
  return servers.uses_keys ? Pause::kLongestHold : 10s;
}

bool has_stand_in(const PauseServers& servers) { return servers.has_standby || servers.has_rolled_back; }

}  // namespace

bool Pause::needs_signs(const PauseServers& servers) const {
  return stage_ != Stage::kOver && !servers.chosen_can_serve && !servers.other_serves && has_stand_in(servers);
}

void Pause::give_up() {
  if (stage_ == Stage::kWaiting) stage_ = Stage::kOver;
}

void Pause::begin(Instant now, const PauseServers& servers, const PauseSigns& signs) {
  is_planned_ = stage_ == Stage::kEmpty;
  is_draining_ = false;
  awaited_until_ = restart_until_ = explained_by_ = {};
  if (stage_ == Stage::kServing) {
    empty_since_ = now;
    explained_by_ = now + (servers.uses_keys ? kKeyExplainedWithin : kExplainedWithin);
  } else {
    // Another version is the first to be ready in an empty backend, as after a reboot. Requests may be waiting already.
    if (!signs.is_returning) empty_since_ = std::max(empty_since_, earlier(signs.starting_since, now) - kUsualHold);
    if (!signs.is_held_out) restart_until_ = now + restart_time(servers);
  }
  stage_ = Stage::kWaiting;
}

bool Pause::is_draining(Instant now, const PauseSigns& signs) {
  if (signs.is_returning) returning_at_ = now;
  const Duration limit = is_draining_ ? kLongestDrain : kDrainShowsWithin;
  is_draining_ = signs.serves_unready && returning_at_ != Instant{} && now - returning_at_ < limit;
  return is_draining_;
}

bool Pause::update(Instant now, const PauseServers& servers, const PauseSigns& signs, Duration hold) {
  if (!needs_signs(servers)) {
    if (servers.other_serves) {
      stage_ = Stage::kOver;
    } else if (servers.chosen_serves) {
      stage_ = Stage::kServing;
    } else if (!servers.chosen_can_serve && !has_stand_in(servers)) {
      if (stage_ == Stage::kServing || stage_ == Stage::kOver) empty_since_ = now;
      stage_ = Stage::kEmpty;
    }
    return false;
  }
  if (hold == Duration{}) return false;
  if (stage_ != Stage::kWaiting) begin(now, servers, signs);

  const bool drains = is_draining(now, signs);
  if (drains) empty_since_ = now;  // No request waits yet.
  is_planned_ = is_planned_ || signs.is_returning || signs.is_stopping;
  const bool is_starting = is_planned_ && signs.starting_since != kNever;
  if (signs.is_returning || drains || is_starting) awaited_until_ = now + kSignLastsFor;
  if (signs.is_stopping) {
    restart_until_ = now + restart_time(servers);
  } else if (is_starting || signs.is_failing) {
    restart_until_ = {};
  }
  const bool is_awaited =
      now < std::max(awaited_until_, restart_until_) || (signs.is_unexplained && now < explained_by_);
  // The last fifth of the hold is left for putting the other version into rotation, which may take a reload.
  if (!is_awaited || now - empty_since_ >= hold * 4 / 5) stage_ = Stage::kOver;
  return stage_ == Stage::kWaiting;
}

}  // namespace shoal::sidecar
