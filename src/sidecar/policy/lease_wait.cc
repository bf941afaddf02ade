#include "sidecar/policy/lease_wait.h"

#include <algorithm>

namespace shoal::sidecar {

Preference preference_of(const BackendPolicy& policy, share::Side side, bool is_backup) {
  if ((policy.rolled_back & share::side_bit(side)) != 0) return Preference::kRolledBack;
  if (is_backup) return Preference::kBackup;
  return policy.rule == nullptr || policy.rule->wanted(side) > 0 ? Preference::kChosen : Preference::kStandby;
}

void LeaseWait::add(Preference preference, bool is_usable) {
  Tasks& tasks = tasks_[static_cast<std::size_t>(preference)];
  ++tasks.all;
  if (is_usable) ++tasks.usable;
}

bool LeaseWait::ends_for(Preference preference, std::uint32_t floor_percent) const {
  // Requests go to the versions that have a traffic share (kChosen), or, if those have no usable server, to the
  // versions with 0% (kStandby). Only the group that gets the requests counts toward the backend's minimum number of
  // servers (the floor).
  for (const Preference serving : {Preference::kChosen, Preference::kStandby}) {
    if (of(serving).usable == 0) continue;
    const std::uint32_t least = floor_of(of(preference).all, std::min(floor_percent, kFloorPercentMax));
    return preference <= serving && of(serving).usable < least;
  }
  // A single backup is enough, because it is meant to handle all requests.
  if (of(Preference::kBackup).usable > 0) return false;
  return preference != Preference::kRolledBack || of(Preference::kRolledBack).usable == 0;
}

}  // namespace shoal::sidecar
