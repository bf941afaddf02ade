// RenewHandler handles `shoal renew` inside `shoal task`, the parent process of the user's server (the worker). A
// renewal replaces the worker with a new one. RenewHandler starts one renewal per request, even if the request is
// retransmitted, and keeps the latest results for the command to fetch. Successive workers are identified by generation
// numbers.
#pragma once

#include <cstdint>
#include <functional>
#include <string_view>
#include <vector>

#include "admin/renewal.h"
#include "app/control/renew_api.h"
#include "app/task/before_gate.h"
#include "app/task/port_witness.h"
#include "app/task/task_reload.h"
#include "app/task/time_limits.h"
#include "app/task/worker_releases.h"
#include "app/task/worker_settings.h"
#include "base/log.h"
#include "config/config.h"
#include "status/task/worker_advice.h"
#include "task/renewal_progress.h"

namespace shoal::app {

class RenewHandler {
 public:
  struct Task {
    std::function<bool()> is_stopping;
    /// Requests a fresh worker, and returns the generation that it will have. May call on_ended() before returning.
    std::function<std::uint32_t()> request;
    std::function<task::RenewalProgress(std::uint32_t generation)> progress;
    std::function<bool(std::uint32_t generation)> withdraw;  // See TaskRenewal::withdraw.
    /// Goes back to the old worker if that is still possible. May call on_ended() before returning.
    std::function<void(std::uint32_t generation)> undo;
    std::function<std::string()> probation_obstacle;  // See TaskRenewal::probation_obstacle.
    const PortWitness& witness;
    std::function<Duration()> warm_up_left;
    std::function<bool()> lacks_hold;  // See admin::RenewReport::lacks_hold.
    std::function<bool()> needs_new_port;
    std::function<bool()> awaits_sidecars;  // See TaskRenewal::awaits_sidecars.
    std::function<bool()> has_seen_requests;
    std::function<std::string()> doubt;  // These three are methods of TaskRenewal.
    std::function<std::string()> remark;
    std::function<void()> look_at_state;
    std::function<std::uint32_t()> crashes;
    WorkerSettings& settings;
    TaskReload& reload;
    std::function<void()> on_reload;  // See TaskRenewal::on_reload.
    std::function<void()> forward_hup;
    /// Restarts the worker at the end of the event loop's turn, if this generation still serves.
    std::function<void(std::uint32_t generation)> replace_worker;
    /// Returns the port that is announced for this service.
    std::function<std::uint16_t(std::size_t service)> port;
    std::function<admin::LastOutput()> last_output;
    BeforeGate& before;
    WorkerReleases& releases;
    TimeLimits& limits;
    std::function<Instant()> now;
  };

  /// All references must outlive this object.
  RenewHandler(const config::Config& config, Log& log, RenewApi& api, Task task);

  /// Records the result of a renewal. `trouble` holds further details of a failure, and may be empty. Call this before
  /// starting another worker, because a failure report quotes the newest worker's output.
  void on_ended(const task::RenewalProgress& progress, const status::WorkerTrouble& trouble);
  /// These two record the result of a run of worker.before. See BeforeGate::Handler.
  void on_before_passed(std::uint32_t run, std::uint32_t generation);
  void on_before_failed(std::uint32_t run, const BeforeCommand::Result& result, bool old_serves);
  /// Returns true if the last renewal that failed had a ready worker, which did not get into rotation.
  [[nodiscard]] bool was_kept_out() const { return was_kept_out_; }

 private:
  struct Request {
    std::uint64_t id = 0;
    std::uint32_t generation = 0;  // This is 0 if the request only reloaded settings and needed no new worker.
    bool is_reload = false;
    std::optional<TaskReload::Result> reload{};  // This is empty until the reload has applied or refused the settings.
    bool is_withdrawn = false;
    // The request gets its generation when this run of worker.before succeeds, and this is 0 then.
    std::uint32_t run = 0;
  };
  struct Ended {
    std::uint32_t generation = 0;
    admin::RenewReport report;
    std::uint32_t run = 0;  // This is set, instead of `generation`, if worker.before has failed.
  };

  [[nodiscard]] admin::RenewReport answer(const admin::RenewRequest& request, std::string_view from);
  void take_variables(const admin::RenewRequest& request);
  void begin_reload(const admin::RenewRequest& request, const std::string& from);
  void renew(Request& request, std::string_view from);
  /// Adds what a reload has applied, and lets the report wait for its routes.
  [[nodiscard]] admin::RenewReport with_reload(admin::RenewReport report, const TaskReload::Result& reload) const;
  [[nodiscard]] admin::RenewReport report_on(const Request& request) const;
  [[nodiscard]] admin::RenewReport report_on(std::uint32_t generation) const;
  [[nodiscard]] admin::RenewReport report_on_run(std::uint32_t run) const;
  void take_back(Request& request);
  /// Returns true if changed settings have been undone.
  bool reject(Ended& ended);
  /// Adds how far the HAProxies have followed the task back to its old worker.
  [[nodiscard]] admin::RenewReport with_way_back(const Ended& ended) const;

  const config::Config& config_;
  Log& log_;
  Task task_;
  std::vector<Request> requests_;  // `requests_` and `ended_` are ordered oldest first.
  std::vector<Ended> ended_;
  bool was_kept_out_ = false;
  std::uint64_t variables_of_ = 0;  // This is the id of the request that `variables_` belongs to.
  std::string variables_;           // See admin::RenewRequest::variables.
};

}  // namespace shoal::app
