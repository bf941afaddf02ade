// TaskReload puts a task's changed settings, variables and routes in force, before the caller replaces the worker.
//
// A service manager's reload applies every change or none. SIGHUP applies what it can, and logs the rest. Changed
// routes are first shown to the proxies. They then follow the worker that serves, except that a new protection applies
// before the new worker starts, and is never undone (route/added_protection.h).
#pragma once

#include <deque>
#include <functional>
#include <optional>
#include <string>
#include <vector>

#include "app/gossip/gossip_driver.h"
#include "app/task/port_closer.h"
#include "app/task/route_change.h"
#include "app/task/worker_releases.h"
#include "app/task/worker_settings.h"
#include "config/settings_file.h"
#include "task/unit_variables.h"

namespace shoal::app {

class TaskReload {
 public:
  struct Result {
    std::string refusal{};  // If this is not empty, nothing has changed.
    std::string fix{};
    std::vector<std::string> applied{};  // These are the keys of the changed settings.
    std::vector<std::string> removed{};  // These are the names of the variables that the worker loses.
    std::string unapplied{};             // This says what stays as it was.
    bool changes_routes = false;
  };
  struct Request {
    bool is_strict = false;  // True if any change that cannot be applied refuses the request.
    bool renews = false;     // True if `done` will request a new worker.
    std::optional<std::vector<std::string>> variables{};  // The reload command has these variables.
    std::function<void(const Result&)> done;
  };
  struct Task {
    config::SettingsFile& file;
    WorkerSettings& settings;
    WorkerReleases& releases;
    GossipDriver& gossip;
    GossipControl& control;
    const PortCloser& closer;
    std::function<bool()> is_renewing;
    std::function<void()> on_new_allow;  // The renewal that follows has a list for `allow` for the first time.
    std::function<bool()> is_held_out;   // True if an operator keeps the task out of rotation.
  };

  TaskReload(const TaskParts& parts, Task task);

  /// Calls `request.done` once, perhaps before it returns.
  void request(Request request);
  /// Call this after passing any event to the supervisor, and before a new worker is announced.
  void follow();

  /// Returns true while a request has not been answered.
  [[nodiscard]] bool is_busy() const { return !requests_.empty(); }
  /// Returns true until the routes are final, and the proxies have been asked about them.
  [[nodiscard]] bool is_changing_routes() const { return routes_.is_on_trial() || routes_.is_busy(); }
  [[nodiscard]] const RouteChange::Outcome& route_outcome() const { return routes_.outcome(); }
  /// Returns true if the routes have a protection that the settings in force lack.
  [[nodiscard]] bool keeps_protection() const { return routes_.announced() != backends_of(parts_.config.task); }
  /// Says why the last request was refused, or returns an empty string.
  [[nodiscard]] const std::string& refusal() const { return refusal_; }

 private:
  enum class Step : std::uint8_t { kLoads, kShowsToken, kWaits, kProposes, kProtects };

  void advance();
  /// Returns false if the first request has to wait.
  [[nodiscard]] bool take_step();
  void load();
  /// Returns true if the wanted settings have the task's token, although perhaps for other routes.
  [[nodiscard]] bool keeps_token() const;
  /// Gives up the routes that the token has allowed only for the time of a reload.
  void narrow_token();
  [[nodiscard]] Result objection() const;
  [[nodiscard]] std::vector<std::string> keys_for_restart() const;
  [[nodiscard]] bool lacks_wanted_protection() const;
  void on_route_fault(const std::string& fault);
  void apply();
  /// Adds the variables to the result that the worker loses, or does not get although they have changed.
  void describe_variables();
  void answer(Result result);

  const TaskParts& parts_;
  Task task_;
  RouteChange routes_;
  reactor::Timer timer_;
  task::UnitVariables variables_;
  std::deque<Request> requests_;
  RouteChange::Backends last_read_;  // The last applied reload has brought these routes, even if it has failed.
  std::string refusal_;
  std::string next_token_;  // This token allows only the routes in `last_read_`. It is empty once the task has it.
  // The next five members belong to the first request.
  Step step_ = Step::kLoads;
  Instant shows_token_until_{};
  config::Loaded wanted_;
  RouteChange::Backends proposed_;
  Result result_;
};

}  // namespace shoal::app
