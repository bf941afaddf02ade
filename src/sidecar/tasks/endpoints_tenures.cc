// Keeps an endpoint for the service that has served there, if the services have tokens. For example:
//
//   1. The service `shop` serves at port 9001, and so gets a tenure (tenures.h).
//   2. A task of `blog` starts with `--attach 9001`, takes the shop's worker for its server, and claims the port. The
//      shop's task responds after that claim, so both tasks are alive, and the blog's task becomes a "waiter".
//   3. The shop's task stops. A waiter never gets the port, because it would pass requests to the shop's next worker.
//   4. The shop's next task inherits the tenure's seniority, and outranks whoever has claimed the port meanwhile.
//
// A task that has started its own worker may use the port between steps 3 and 4. Otherwise a container would have to
// wait whenever it gets the address of another service's container. A "service" is all tasks that share a token or a
// backend, so a service keeps its port when its token is replaced.
//
// An attached task gets no port back from a task that has started its own worker there, because it would only pass its
// requests to that worker. The exception is the quick restart of an attached task, whose server has kept the port.
#include <algorithm>
#include <utility>

#include "sidecar/tasks/endpoints.h"

namespace shoal::sidecar {
namespace {

// A new sidecar meets the running tasks within this time, in an order that says nothing about who was first.
constexpr Duration kTasksMetWithin = 10s;

bool is_of_service(const Claim& claim, const Tenure& tenure) {
  return claim.token != 0 && !tenure.is_revoked && (claim.token == tenure.token || claim.backend == tenure.backend);
}

bool is_waiter(const Claim& claim, const Tenure& tenure) {
  return std::find(tenure.waiters.begin(), tenure.waiters.end(), claim.run) != tenure.waiters.end();
}

void add_waiter(const Claim& claim, Tenure& tenure) {
  if (is_waiter(claim, tenure)) return;
  if (tenure.waiters.size() >= Tenures::kWaitersMax) tenure.waiters.erase(tenure.waiters.begin());
  tenure.waiters.push_back(claim.run);
}

}  // namespace

void Endpoints::on_start(Instant now) { tasks_met_at_ = now + kTasksMetWithin; }

bool Endpoints::wants_endpoint(const ClaimState& state) {
  const bool has_departed = state.stage() == Claim::Stage::kDeparting && !state.claim_.has_server;
  return state.stage() >= Claim::Stage::kRemembered && !has_departed && !state.claim_.is_refused;
}

/// REQUIRES: the tenure has ended.
bool Endpoints::is_forfeit(Instant now, std::uint64_t service, const Tenure& tenure) const {
  if (!tenure.had_own_worker && now < tenure.ended_at + kAttachedWaits) return false;
  const auto returns_attached = [&](const ClaimState& state) {
    return is_of_service(state.claim_, tenure) && wants_endpoint(state) &&
           state.claim_.worker == announce::WorkerKind::kAttached;
  };
  const auto has_bound_the_port = [&](const ClaimState& state) {
    return !is_of_service(state.claim_, tenure) && wants_endpoint(state) && !state.is_taken_ &&
           state.claim_.worker == announce::WorkerKind::kChild;
  };
  return any_at(service, returns_attached) && any_at(service, has_bound_the_port);
}

void Endpoints::apply_tenures(Instant now, std::uint64_t service) {
  tenures_.settle(now, service, [&](const Tenure& tenure) {
    const auto waits = [&](const ClaimState& state) { return state.is_live() && is_waiter(state.claim_, tenure); };
    if (tenure.ended_at == kNever) return false;
    return is_forfeit(now, service, tenure) || (now >= tenure.ended_at + kTenureLasts && !any_at(service, waits));
  });
  std::vector<Tenure> none;
  std::vector<Tenure>* const found = tenures_.at(service);
  std::vector<Tenure>& tenures = found == nullptr ? none : *found;
  by_service_.each(service, [&](std::uint32_t i) {
    ClaimState& state = states_[i];
    // If the sidecar cannot know who was first, it prefers the task that has started its own worker.
    const bool is_attached = state.claim_.worker == announce::WorkerKind::kAttached;
    state.seniority_ = {std::max(state.arrived_at_, is_attached ? tasks_met_at_ : Instant{}), state.claim_.order};
    for (const Tenure& tenure : tenures) {
      if (is_of_service(state.claim_, tenure)) state.seniority_ = std::min(state.seniority_, tenure.seniority);
    }
    state.reservation_ = Reservation::kNone;
  });
  for (Tenure& tenure : tenures) reserve_for(now, service, tenure);
}

/// REQUIRES: the older tenures of the endpoint have been applied.
void Endpoints::reserve_for(Instant now, std::uint64_t service, Tenure& tenure) {
  const ClaimState* holder = nullptr;
  by_service_.each(service, [&](std::uint32_t i) {
    const ClaimState& state = states_[i];
    if (tenure.is_revoked || state.claim_.token != tenure.token || !wants_endpoint(state) || state.is_reserved())
      return;
    if (holder == nullptr || state.claim_.has_server) holder = &state;
  });
  tenure.ended_at = holder != nullptr ? kNever : earlier(tenure.ended_at, now);
  if (holder != nullptr) tenure.had_own_worker = holder->claim_.worker == announce::WorkerKind::kChild;
  const bool is_in_use = holder != nullptr && holder->claim_.has_server;
  by_service_.each(service, [&](std::uint32_t i) {
    ClaimState& state = states_[i];
    const Claim& claim = state.claim_;
    if (claim.token == 0 || is_of_service(claim, tenure) || state.seniority_ <= tenure.seniority) return;
    Reservation reservation = is_in_use ? Reservation::kInUse : Reservation::kNone;
    if (claim.worker != announce::WorkerKind::kChild) {
      const bool overlaps =
          is_in_use && state.is_live() && claim.has_server && holder->was_proven_since(state.arrived_at_ + 1ns);
      if (overlaps) add_waiter(claim, tenure);
      if (!is_in_use && (holder != nullptr || now < tenure.ended_at + kAttachedWaits)) {
        reservation = Reservation::kBriefly;
      }
      if (is_waiter(claim, tenure)) reservation = Reservation::kUntilRestart;
    }
    state.reservation_ = std::max(state.reservation_, reservation);
  });
}

void Endpoints::grant_tenures(Instant now, std::uint64_t service) {
  by_service_.each(service, [&](std::uint32_t i) {
    ClaimState& state = states_[i];
    if (std::exchange(state.told_reservation_, state.reservation_) != state.reservation_) changed_.insert(i);
    const bool serves = state.stage() == Claim::Stage::kServing || state.stage() == Claim::Stage::kRemembered;
    if (state.claim_.token == 0 || !serves || !state.claim_.has_server || state.is_taken_) return;
    tenures_.add(service, {.token = state.claim_.token,
                           .backend = state.claim_.backend,
                           .seniority = state.seniority_,
                           .had_own_worker = state.claim_.worker == announce::WorkerKind::kChild});
  });
  tenures_.settle(now, service, [](const Tenure&) { return false; });
}

void Endpoints::restore_tenure(Instant now, const SavedTenure& saved) {
  tenures_.restore(now, saved);
  rank_claims(now, saved.endpoint);
}

void Endpoints::end_tenures(Instant now, const std::function<bool(std::uint64_t token)>& is_revoked) {
  for (const std::uint64_t service : tenures_.endpoints()) {
    for (Tenure& tenure : *tenures_.at(service)) {
      if (tenure.is_revoked || !is_revoked(tenure.token)) continue;
      // The server that an attached task has found may still be there, and still be that of the token's service.
      by_service_.each(service, [&](std::uint32_t i) {
        const Claim& claim = states_[i].claim_;
        const bool waits = states_[i].is_live() && states_[i].is_reserved() && !is_of_service(claim, tenure);
        if (waits && claim.worker != announce::WorkerKind::kChild) add_waiter(claim, tenure);
      });
      tenure.is_revoked = true;
      tenure.ended_at = now - kTenureLasts;
    }
    rank_claims(now, service);
  }
}

bool Endpoints::any_at(std::uint64_t service, const std::function<bool(const ClaimState&)>& holds) const {
  return by_service_.find(service, [&](std::uint32_t i) { return holds(states_[i]); }) != kNone;
}

}  // namespace shoal::sidecar
