// RenewHandler handles `shoal renew` inside `shoal task`, the parent process of the user's server (the worker). A
// renewal replaces the worker with a new one. RenewHandler starts one renewal per request, even if the request is
// retransmitted, and keeps the latest results for the command to fetch. Successive workers are identified by generation
// numbers.
#pragma once

#include <cstdint>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "admin/renewal.h"
#include "base/log.h"
#include "change/port_witness.h"
#include "change/probation_watch.h"
#include "change/task_reload.h"
#include "config/config.h"
#include "status/task/worker_advice.h"
#include "task/renewer.h"

namespace shoal::change {

class RenewHandler {
 public:
  /// A Ticket identifies a requested renewal. It has a run of worker.before until that has succeeded, and then the
  /// generation of the new worker. Both are 0 if no worker is needed.
  struct Ticket {
    std::uint32_t run = 0;
    std::uint32_t generation = 0;
  };
  enum class Before : std::uint8_t { kOver, kRunning, kAwaitsRun, kAwaitsRenewal };
  struct Undone {
    std::string settings;      // These keys have their former values again.
    bool avoids_link = false;  // True if a restart gets the good release, although a link leads to the rejected one.
  };
  struct Cores {
    const Task& task;
    const task::Supervisor& supervisor;
    const task::Renewer& renewer;
    const ProbationWatch& probation;
    const PortWitness& witness;
    TaskReload& reload;
  };
  class Driver {
   public:
    /// Says what a renewal would need, in RenewReport::lacks_hold and needs_new_port.
    virtual void describe_way(admin::RenewReport& report) = 0;
    /// Call this when a request arrives, so that the service manager waits for it.
    virtual void on_request() = 0;
    /// Call this when a service manager's reload has applied its settings. It may reach many tasks at once.
    virtual void on_reload() = 0;
    virtual void forward_hup() = 0;
    // The next three may call on_ended() before they return.
    [[nodiscard]] virtual Ticket request(bool is_reload) = 0;
    /// Takes a request back, and returns true, if its renewal has not begun.
    [[nodiscard]] virtual bool withdraw(Ticket ticket) = 0;
    /// Goes back to the old worker if that is still possible.
    virtual void undo(std::uint32_t generation) = 0;

    /// These two make the tried release the good one or the rejected one, and describe it in the report.
    virtual void keep_release(admin::RenewReport& report) = 0;
    [[nodiscard]] virtual Undone reject_release(std::uint32_t generation, admin::RenewReport& report) = 0;
    /// Restarts the worker at the end of the event loop's turn, if this generation still serves.
    virtual void replace_worker(std::uint32_t generation) = 0;

    virtual void describe_links(admin::RenewReport& report) const = 0;
    [[nodiscard]] virtual Before state_of_run(std::uint32_t run) const = 0;
    /// Says what keeps the task from seeing every HAProxy in a probation, or returns an empty string.
    [[nodiscard]] virtual std::string probation_obstacle() const = 0;
    /// Says why the old worker was stopped first although two could run, or returns an empty string.
    [[nodiscard]] virtual std::string remark() const = 0;
    [[nodiscard]] virtual Duration warm_up_left() const = 0;
    [[nodiscard]] virtual admin::LastOutput last_output() const = 0;

   protected:
    ~Driver() = default;
  };

  /// All references must outlive this object.
  RenewHandler(const config::Config& config, Log& log, const Cores& cores, Driver& driver)
      : config_(config), log_(log), cores_(cores), driver_(driver) {}

  /// `from` is the member that has forwarded the request.
  [[nodiscard]] admin::RenewReport answer(const admin::RenewRequest& request, std::string_view from);
  /// Records the result of a renewal. `trouble` holds further details of a failure, and may be empty. Call this before
  /// starting another worker, because a failure report quotes the newest worker's output.
  void on_ended(const task::RenewalProgress& progress, const status::WorkerTrouble& trouble);
  /// These two record the result of a run of worker.before.
  void on_before_passed(std::uint32_t run, std::uint32_t generation);
  void on_before_failed(std::uint32_t run, const status::WorkerTrouble& trouble, const admin::LastOutput& output);
  /// Returns true if the last renewal that failed had a ready worker, which did not get into rotation.
  [[nodiscard]] bool was_kept_out() const { return was_kept_out_; }

 private:
  struct Request {
    std::uint64_t id = 0;
    Ticket ticket{};
    bool is_reload = false;
    std::optional<TaskReload::Result> reload{};  // This is empty until the reload has applied or refused the settings.
    bool is_withdrawn = false;
  };
  struct Ended {
    std::uint32_t generation = 0;
    admin::RenewReport report;
    std::uint32_t run = 0;  // This is set, instead of `generation`, if worker.before has failed.
  };

  void take_variables(const admin::RenewRequest& request);
  void begin_reload(const admin::RenewRequest& request, const std::string& from);
  void renew(Request& request, std::string_view from);
  /// Adds what a reload has applied, and lets the report wait for its routes.
  [[nodiscard]] admin::RenewReport with_reload(admin::RenewReport report, const TaskReload::Result& reload) const;
  [[nodiscard]] admin::RenewReport report_on(const Request& request) const;
  [[nodiscard]] admin::RenewReport report_on(std::uint32_t generation) const;
  [[nodiscard]] admin::RenewReport report_on_run(std::uint32_t run) const;
  void take_back(Request& request);
  /// Returns true if a restart would get another release than the rejected one.
  bool reject(Ended& ended);
  /// Adds how far the HAProxies have followed the task back to its old worker.
  [[nodiscard]] admin::RenewReport with_way_back(const Ended& ended) const;

  const config::Config& config_;
  Log& log_;
  const Cores cores_;
  Driver& driver_;
  std::vector<Request> requests_;  // `requests_` and `ended_` are ordered oldest first.
  std::vector<Ended> ended_;
  bool was_kept_out_ = false;
  std::uint64_t variables_of_ = 0;  // This is the id of the request that `variables_` belongs to.
  std::string variables_;           // See admin::RenewRequest::variables.
};

}  // namespace shoal::change
