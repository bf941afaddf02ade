// Reporter collects log events and change notifications from the classes that manage one HAProxy. Core, the main class
// of the sidecar beside HAProxy, acts on the notifications. Commands for HAProxy do not pass through here.
#pragma once

#include <cstdint>
#include <string_view>

#include "base/index_set.h"
#include "sidecar/policy/options.h"
#include "sidecar/table/outbox.h"
#include "sidecar/table/server.h"
#include "sidecar/tasks/registry.h"

namespace shoal::sidecar {

/// Accumulates the change notifications from all HAProxies that the sidecar manages.
struct Changes {
  explicit Changes(std::size_t records_max) : statuses(records_max) {}

  IndexSet statuses;       // These task records need their server status recomputed.
  bool backends = false;   // True if the set of backends that accept servers may have changed.
  std::uint64_t file = 0;  // Counts the events that may change the haproxy.cfg that shoal writes.
  Counts counts;
  Times times;
};

/// A Reporter lives only while Core handles a single input, such as a reply or a timer.
class Reporter {
 public:
  Reporter(std::uint8_t instance, const Registry& registry, Changes& changes, Outbox& out)
      : instance_(instance), registry_(registry), changes_(changes), out_(out) {}

  /// Each overload returns the new event so that the caller can set more fields, or null if the outbox is full.
  Event* log(EventKind kind, std::string_view text = {});
  Event* log(EventKind kind, const TaskRecord& task, std::string_view text = {});
  Event* log(EventKind kind, const Server& server, std::string_view text = {});

  /// Schedules a recomputation of the status reported to the `shoal task` process that owns the server, if any.
  void status_changed(const Server& server);
  void status_changed(std::uint32_t record) { changes_.statuses.insert(record); }
  void all_statuses_changed();
  void backends_changed() { changes_.backends = true; }
  void file_changed() { ++changes_.file; }

  [[nodiscard]] std::uint8_t instance() const { return instance_; }
  [[nodiscard]] Counts& counts() { return changes_.counts; }
  [[nodiscard]] Times& times() { return changes_.times; }
  [[nodiscard]] FixedVector<WouldSend>& dry_run_lines() { return out_.would_send; }

 private:
  std::uint8_t instance_;
  const Registry& registry_;
  Changes& changes_;
  Outbox& out_;
};

}  // namespace shoal::sidecar
