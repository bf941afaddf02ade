// Keeps the decision (decide.h) about each of one HAProxy's servers up to date, and logs how it changes.
//
// A change of one server costs the same in a backend of any size, unless that has a rule, zones, backups, or a server
// that the floor has a say about: then all its servers are decided together.
#pragma once

#include <cstdint>
#include <functional>
#include <utility>

#include "base/hash_chains.h"
#include "haproxy/config/config_template.h"
#include "sidecar/policy/decide.h"
#include "sidecar/policy/share_rules.h"
#include "sidecar/policy/shared_outage.h"
#include "sidecar/rotation/check_gaps.h"
#include "sidecar/rotation/ejector.h"
#include "sidecar/rotation/maintenance_probes.h"
#include "sidecar/rotation/share_progress.h"
#include "sidecar/rotation/succession.h"
#include "sidecar/rotation/suspect_probes.h"
#include "sidecar/rotation/warm_ups.h"

namespace shoal::sidecar {

class Rotation {
 public:
  Rotation(const GoalInputs& inputs, Endpoints& endpoints, ShareRules& rules, ServerTable& table, Connects& connects,
           PlanSchedule& schedule, const BackendCatalog& catalog, Rng rng);

  /// Whether HAProxy's present table is known. If not, decisions take effect only through the written file.
  void set_seen(bool is_seen) {
    is_seen_ = is_seen;
    is_atomic_ = inputs_.options.reads_only || (inputs_.options.writes_file && !is_seen);
  }
  /// How to learn whether a `server` line of haproxy.cfg serves in a backend.
  void set_static_check(std::function<bool(std::string_view)> check) { has_static_server_ = std::move(check); }
  /// When HAProxy's table is to be read, because weights depend on what its checks find.
  [[nodiscard]] Instant next_poll(Instant now) const;
  /// Begins a pass of the schedule: decides the rows that are due, and adds those whose decision has changed.
  void update(Instant now, Reporter& report);
  /// For a foreign server whose adoption has just advanced.
  void update_foreign(Instant now, std::uint32_t row, Reporter& report);

  /// The task claims this row, and its record has changed.
  void on_task_changed(Instant now, std::uint32_t row, const TaskRecord& task);
  /// REQUIRES: the row waits for this connect.
  void on_probe_result(Instant now, std::uint32_t row, const Connect& connect, ConnectResult result);
  /// The counters of these rows, which are one backend's, have been read. `queued`: in the backend's own queue.
  void on_counters(Instant now, std::span<const std::uint32_t> rows, std::uint64_t queued = 0);
  /// A line that an earlier sidecar has written. Without a HAProxy to ask, it is all that is known of that server.
  void on_file_server(Instant now, const haproxy::FileServer& line);
  /// Whether a server that HAProxy does not have keeps its row: to be added, or to count as missing from its backend.
  [[nodiscard]] bool needs_row(Instant now, const Server& server) const;

  [[nodiscard]] CheckGaps& gaps() { return gaps_; }
  [[nodiscard]] ShareProgress& shares() { return shares_; }
  [[nodiscard]] const ShareProgress& shares() const { return shares_; }
  [[nodiscard]] Ejector& ejector() { return ejector_; }
  [[nodiscard]] const Ejector& ejector() const { return ejector_; }
  [[nodiscard]] const Succession& succession() const { return succession_; }
  [[nodiscard]] const WarmUps& warm_ups() const { return warm_ups_; }

 private:
  [[nodiscard]] BackendPolicy policy_of(Instant now, std::uint32_t backend) const;
  [[nodiscard]] Candidate gather(Instant now, std::uint32_t row, Reporter& report);
  void decide_backend(Instant now, std::uint32_t backend, Reporter& report);
  std::size_t collect_rows(std::uint32_t backend);
  [[nodiscard]] Summaries decide_rows(Instant now, BackendPolicy policy, std::size_t active);
  [[nodiscard]] std::span<const Listing> list_rows(Instant now);
  [[nodiscard]] OutagePhase follow_outage(Instant now, std::uint32_t backend, const BackendPolicy& policy);
  [[nodiscard]] bool is_expected(Instant now, Server& server, const Candidate& candidate);
  void store(Instant now, std::uint32_t row, const Candidate& candidate, const Decision& decision,
             const BackendSummary& summary, Reporter& report);
  void note_replacement(std::uint32_t row, const Candidate& candidate);
  static void report_hold(Server& server, const Candidate& candidate, const BackendSummary& summary, Reporter& report);

  const GoalInputs inputs_;
  Endpoints& endpoints_;
  const ShareRules& rules_;
  ServerTable& table_;
  PlanSchedule& schedule_;
  const BackendCatalog& catalog_;
  CheckGaps gaps_;
  SuspectProbes probes_;
  MaintenanceProbes maintenance_probes_;
  Ejector ejector_;
  ShareProgress shares_;
  Succession succession_;
  WarmUps warm_ups_{inputs_, table_, schedule_, catalog_};
  ZeroedArray<UsualLoad> loads_{ServerTable::kBackendsMax + 1};  // By backend.
  ZeroedArray<SharedOutage> outages_{ServerTable::kBackendsMax + 1};
  bool is_seen_ = true;
  bool is_atomic_ = false;
  HashChains lost_;  // By backend: rows that are lost, and not replaced yet.
  ZeroedArray<bool> is_coupled_{ServerTable::kBackendsMax + 1};  // By backend: some server depends on the others.
  IndexSet with_backups_{ServerTable::kBackendsMax + 1};
  std::function<bool(std::string_view)> has_static_server_;

  // Of one pass.
  IndexSet due_backends_{ServerTable::kBackendsMax + 1};
  FixedVector<std::uint32_t> rows_{table_.capacity()};
  FixedVector<Listing> listings_{table_.capacity()};
  FixedVector<Candidate> candidates_;
  FixedVector<Decision> decisions_;
  share::WeightPlan plan_;
};

}  // namespace shoal::sidecar
