// Decides what has become of the conditional claims in the route table. Such a claim has an Origin, which names its
// condition and holds the older claim that it covers. A claim is void in these cases:
//
//   the claim was made by       it is void when no task needs it, and
//   a version under a rule      that version is rolled back, or has only stood in
//   a backend's first version   its deployment has failed, which clears the rule
//   a task's reload             the reload's trial is over
//
// The older claim then shows again, or else the route is gone. A reload also puts its condition on the routes that it
// gives up, because the old worker needs them until the trial is over.
//
// Origins are saved and copied, so every proxy comes to the same result, also after a restart.
#pragma once

#include <cstdint>
#include <map>
#include <string>
#include <string_view>

#include "route/facts.h"

namespace shoal::route {

enum class Fate : std::uint8_t {
  kUndecided,
  kAccepted,  // The claim has met a condition.
  kVoid,
  kGuards,  // The claim would be void, but something that may get requests relies on its protection.
};

struct Ruling {
  Fate fate = Fate::kUndecided;
  Entry entry{};  // This takes the place of an accepted or void claim. The caller sets its version.
};

/// Returns a ruling for each route of the backend whose claim is conditional, unless it is undecided.
[[nodiscard]] std::map<std::string, Ruling> rulings_for(const Facts& facts, std::string_view backend);
/// Returns the origin that the route gets if the task takes it, or changes its options.
[[nodiscard]] Origin origin_for(const Facts& facts, const std::string& route, const Task& task);

}  // namespace shoal::route
