// What the HAProxies of one sidecar share: the settings, what is known of the tasks, and whose standing has changed.
#pragma once

#include <algorithm>
#include <cstdint>

#include "base/containers.h"
#include "base/index_set.h"
#include "base/rng.h"
#include "base/time.h"
#include "sidecar/connects.h"
#include "sidecar/foreign.h"
#include "sidecar/options.h"
#include "sidecar/reconciler.h"
#include "sidecar/registry.h"

namespace shoal::sidecar {

struct PlannedStep {
  std::uint32_t server = 0;  // A row of the server table.
  std::uint16_t weight = 0;
  Step step = Step::kNone;
};

struct Shared {
  Shared(const Options& settings, Rng seed, Instant begun)
      : options(settings),
        rng(seed),
        now(begun),
        started(begun),
        registry(settings.registry),
        connects(settings.registry.members_max),
        planned(settings.session.batch_commands_max),
        standings_due(settings.registry.members_max) {}

  [[nodiscard]] bool may_change_haproxy() const { return !options.dry_run && !options.reads_only; }
  /// From when on a server that no task claims may be touched.
  [[nodiscard]] Instant may_touch_strays_from() const;
  void standing_changed(std::uint32_t record) { standings_due.insert(record); }
  void all_standings_changed();

  Options options;
  Rng rng;
  Instant now;
  Instant started;
  Instant cluster_ready_at = kNever;  // kNever until the cluster has been joined ...
  Instant keys_read_at = kNever;      // ... and until all keys of the store have been told once.
  Registry registry;
  Connects connects;
  Strangers strangers;
  FixedVector<PlannedStep> planned;  // Of the batch that is being made.
  IndexSet standings_due;            // Records.
  bool pools_changed = false;
  std::uint64_t file_changes = 0;  // Grows with whatever may change HAProxy's configuration file.
  Counts counts;
  Times times;
};

}  // namespace shoal::sidecar
