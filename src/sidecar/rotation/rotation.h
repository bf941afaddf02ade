// Rotation keeps the decision (decide.h) about each of one HAProxy's servers up to date, and logs the changes. A
// decision says whether the server should be in rotation, and with which weight. A "row" is an index into ServerTable.
//
// A change to one server normally takes constant time, whatever the backend's size. But all servers of a backend are
// decided together if it has a traffic-splitting rule, zones, backups, a server that is warming up, or a failing server
// that may have to stay in rotation because too few others are healthy.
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
#include "sidecar/rotation/planned_pauses.h"
#include "sidecar/rotation/share_progress.h"
#include "sidecar/rotation/stand_ins.h"
#include "sidecar/rotation/succession.h"
#include "sidecar/rotation/suspect_probes.h"
#include "sidecar/rotation/warm_ups.h"

namespace shoal::sidecar {

class Rotation {
 public:
  Rotation(const GoalInputs& inputs, Endpoints& endpoints, ShareRules& rules, ServerTable& table, Connects& connects,
           PlanSchedule& schedule, const BackendCatalog& catalog, Rng rng);

  /// Sets whether HAProxy's current server table is known. While it is unknown, decisions take effect only through the
  /// haproxy.cfg that shoal writes.
  void set_seen(bool is_seen) {
    is_seen_ = is_seen;
    is_atomic_ = inputs_.options.reads_only || (inputs_.options.writes_file && !is_seen);
  }
  /// Sets the callback that returns whether the named backend has a static server from haproxy.cfg in rotation.
  void set_static_check(std::function<bool(std::string_view)> check) { has_static_server_ = std::move(check); }
  /// Returns when HAProxy's server table should next be read, since decisions depend on the results of its health
  /// checks.
  [[nodiscard]] Instant next_poll(Instant now) const;
  /// Updates the decisions about the rows that PlanSchedule lists as due. Any other row whose decision changes as a
  /// result becomes due too. The caller then visits the due rows with PlanSchedule::run().
  void update(Instant now, Reporter& report);
  /// Updates the decision about a server that shoal did not add. Call this after Adoption::update().
  void update_foreign(Instant now, std::uint32_t row, Reporter& report);

  /// Call this when the record of the task that owns `row` has changed.
  void on_task_changed(Instant now, std::uint32_t row, const TaskRecord& task);
  /// REQUIRES: `connect` is the pending probe of the server in `row`.
  void on_probe_result(Instant now, std::uint32_t row, const Connect& connect, ConnectResult result);
  /// Call this after the counters of one backend's servers (`rows`) have been read. `queued` is the number of requests
  /// in the backend's own queue.
  void on_counters(Instant now, std::span<const std::uint32_t> rows, std::uint64_t queued = 0);
  /// Records a `server` line that an earlier sidecar wrote to haproxy.cfg. While HAProxy is unreachable, the line is
  /// all that is known about the server.
  void on_file_server(Instant now, const haproxy::FileServer& line);
  /// Returns true if a server that is absent from HAProxy must keep its row. Either the server will be added, or it
  /// still counts towards its backend's size, of which a percentage must stay in rotation (haproxy.removal_floor).
  [[nodiscard]] bool needs_row(Instant now, const Server& server) const;

  [[nodiscard]] CheckGaps& gaps() { return gaps_; }
  [[nodiscard]] PlannedPauses& pauses() { return pauses_; }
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
  [[nodiscard]] Summaries decide_rows(Instant now, BackendPolicy policy, std::size_t active, Reporter& report);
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
  StandIns stand_ins_;
  PlannedPauses pauses_{inputs_.registry, inputs_.options, rules_, table_, schedule_, catalog_};
  WarmUps warm_ups_{inputs_, table_, schedule_, catalog_};
  ZeroedArray<UsualLoad> loads_{ServerTable::kBackendsMax + 1};  // The index is the backend's number.
  ZeroedArray<SharedOutage> outages_{ServerTable::kBackendsMax + 1};
  bool is_seen_ = true;
  bool is_atomic_ = false;
  // Lists, for each backend, the rows whose task has failed or vanished and has not been replaced yet.
  HashChains lost_;
  // An entry is true if the decision about some server of that backend depends on the other servers.
  ZeroedArray<bool> is_coupled_{ServerTable::kBackendsMax + 1};
  IndexSet with_backups_{ServerTable::kBackendsMax + 1};
  std::function<bool(std::string_view)> has_static_server_;

  // The remaining fields are scratch space for one pass.
  IndexSet due_backends_{ServerTable::kBackendsMax + 1};
  FixedVector<std::uint32_t> rows_{table_.capacity()};
  FixedVector<Listing> listings_{table_.capacity()};
  FixedVector<Candidate> candidates_;
  FixedVector<Decision> decisions_;
  share::WeightPlan plan_;
};

}  // namespace shoal::sidecar
