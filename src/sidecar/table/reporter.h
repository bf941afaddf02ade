// The output of one HAProxy's parts, other than commands: events for the log, and changes that the core acts on.
#pragma once

#include <cstdint>
#include <string_view>

#include "base/index_set.h"
#include "sidecar/policy/options.h"
#include "sidecar/table/outbox.h"
#include "sidecar/table/server.h"
#include "sidecar/tasks/registry.h"

namespace shoal::sidecar {

/// Summed over all HAProxies.
struct Changes {
  explicit Changes(std::size_t records_max) : statuses(records_max) {}

  IndexSet statuses;       // Records whose server status has to be computed again.
  bool backends = false;   // Some backend may have begun or ceased to take servers.
  std::uint64_t file = 0;  // Grows with whatever may change HAProxy's configuration file.
  Counts counts;
  Times times;
};

/// Lives for one input of the core.
class Reporter {
 public:
  Reporter(std::uint8_t instance, const Registry& registry, Changes& changes, Outbox& out)
      : instance_(instance), registry_(registry), changes_(changes), out_(out) {}

  /// These return the event, for further fields; null if the outbox is full.
  Event* log(EventKind kind, std::string_view text = {});
  Event* log(EventKind kind, const TaskRecord& task, std::string_view text = {});
  Event* log(EventKind kind, const Server& server, std::string_view text = {});

  /// Its task, if it has one, may have to be given another answer.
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
