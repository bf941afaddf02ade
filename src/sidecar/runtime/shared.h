// Shared holds the state that Core, the main class of the sidecar beside HAProxy, shares with every HaproxyInstance. An
// instance passes each of its components only the fields that the component needs.
#pragma once

#include "base/rng.h"
#include "base/time.h"
#include "sidecar/policy/options.h"
#include "sidecar/policy/share_rules.h"
#include "sidecar/runtime/route_judge.h"
#include "sidecar/table/reporter.h"
#include "sidecar/table/server_task.h"
#include "sidecar/tasks/connects.h"
#include "sidecar/tasks/registry.h"

namespace shoal::sidecar {

struct Shared {
  Shared(const Options& settings, Rng seed, Instant begun)
      : options(settings),
        rng(seed),
        now(begun),
        startup{begun},
        registry(settings.registry),
        connects(settings.registry.members_max),
        changes(settings.registry.members_max) {}

  [[nodiscard]] GoalInputs goal_inputs() const { return {options, registry, startup}; }

  Options options;
  Rng rng;
  Instant now;  // This is the time of the last input event.
  Startup startup;
  Registry registry;
  Connects connects;
  ShareRules shares;
  Changes changes;
  RouteJudge* routes = nullptr;  // This is null unless the sidecar manages routes.
};

}  // namespace shoal::sidecar
