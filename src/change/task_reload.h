// TaskReload puts a task's changed settings, variables and routes in force, before the caller replaces the worker.
//
// A service manager's reload applies every change or none. SIGHUP applies what it can, and logs the rest. Changed
// routes are first shown to the proxies. They then follow the worker that serves, except that a new protection applies
// before the new worker starts, and lasts until a later reload replaces it (route/added_protection.h).
#pragma once

#include <deque>
#include <functional>
#include <optional>
#include <string>
#include <vector>

#include "config/settings_file.h"
#include "config/task_backends.h"
#include "status/task/worker_advice.h"
#include "task/supervisor.h"
#include "task/unit_variables.h"

namespace shoal::change {

using Backends = std::vector<config::TaskBackend>;

/// Routes announces a task's routes, and asks the proxies what has become of them.
class Routes {
 public:
  struct Outcome {
    std::string fault;                 // This says why a proxy would refuse the routes, or has not confirmed them.
    std::string note;                  // This says what of the former routes still applies.
    bool has_pending_options = false;  // True if a proxy still applies other options than the task's.
    bool has_clients = false;          // True if a proxy has recently passed many requests to the backend.
  };

  /// Asks every proxy whether it would grant these routes, and announces nothing. REQUIRES: !is_busy().
  virtual void propose(const Backends& wanted) = 0;
  /// Announces the routes if they have changed. Call this after every event.
  virtual void follow(const Backends& wanted, bool is_final) = 0;

  /// Returns true while the proxies are being asked.
  [[nodiscard]] virtual bool is_busy() const = 0;
  [[nodiscard]] virtual bool is_on_trial() const = 0;
  /// Returns the result of the last questions.
  [[nodiscard]] virtual const Outcome& outcome() const = 0;
  [[nodiscard]] virtual const Backends& announced() const = 0;

 protected:
  ~Routes() = default;
};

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
  class Driver {
   public:
    [[nodiscard]] virtual Instant now() const = 0;
    /// Sets a timer that calls TaskReload::advance() at the time `at`.
    virtual void wake_at(Instant at) = 0;

    [[nodiscard]] virtual bool is_renewing() const = 0;
    [[nodiscard]] virtual const config::Loaded& serving_settings() const = 0;
    /// Returns true if the settings in force may yet be undone.
    [[nodiscard]] virtual bool are_settings_undecided() const = 0;
    /// Returns the open port that would expose the protected pages of these backends, or null.
    [[nodiscard]] virtual const status::WorkerTrouble* leak_of(const Backends& backends) const = 0;
    [[nodiscard]] virtual bool encrypts_with(const config::Gossip& wanted) const = 0;

    /// Returns true if the task has taken the token in place of its own, and is now showing it to the proxies.
    virtual bool take_token(const std::string& token) = 0;
    [[nodiscard]] virtual bool has_shown_token() const = 0;
    /// Returns true if this is the task's token, although perhaps for other routes.
    [[nodiscard]] virtual bool is_own_token(const std::string& token) const = 0;
    /// Says which of the routes or backends the token does not allow, or returns an empty string.
    [[nodiscard]] virtual std::string objection_of(const std::string& token, const Backends& backends) const = 0;
    /// Returns the token that the unit has made for the routes of `wanted` alone, or an empty string.
    [[nodiscard]] virtual std::string narrow_token(const config::Config& wanted) const = 0;

    /// The renewal that follows has a list for `allow` for the first time.
    virtual void on_new_allow() = 0;
    virtual void on_applied(bool has_changed, bool renews) = 0;
    virtual void on_refused() = 0;

   protected:
    ~Driver() = default;
  };

  /// All references must outlive this object.
  TaskReload(config::SettingsFile& file, const task::Supervisor& supervisor, Log& log, Routes& routes, Driver& driver)
      : file_(file), supervisor_(supervisor), log_(log), routes_(routes), driver_(driver) {}

  /// Calls `request.done` once, perhaps before it returns.
  void request(Request request);
  /// Call this after passing any event to the supervisor, and before a new worker is announced.
  void follow();
  /// Call this when the routes are no longer busy, and at the time that Driver::wake_at() has named.
  void advance();

  /// Forgets the last refusal if the file now has the settings that are in force.
  void recheck_refusal();

  /// Returns true while a request has not been answered.
  [[nodiscard]] bool is_busy() const { return !requests_.empty(); }
  /// Returns true until the routes are final, and the proxies have been asked about them.
  [[nodiscard]] bool is_changing_routes() const { return routes_.is_on_trial() || routes_.is_busy(); }
  [[nodiscard]] const Routes::Outcome& route_outcome() const { return routes_.outcome(); }
  /// Returns true if the routes have a protection that the settings in force lack.
  [[nodiscard]] bool keeps_protection() const { return routes_.announced() != backends_of(config_.task); }
  /// Says why the last request was refused, or returns an empty string.
  [[nodiscard]] const std::string& refusal() const { return refusal_; }

 private:
  enum class Step : std::uint8_t { kLoads, kShowsToken, kWaits, kProposes, kProtects };

  /// Returns false if the first request has to wait.
  [[nodiscard]] bool take_step();
  void load();
  [[nodiscard]] bool are_routes_final() const;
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

  config::SettingsFile& file_;
  const config::Config& config_ = file_.config();
  const task::Supervisor& supervisor_;
  Log& log_;
  Routes& routes_;
  Driver& driver_;
  task::UnitVariables variables_;
  std::deque<Request> requests_;
  // The last applied reload has brought these routes, even if it has failed.
  Backends last_read_ = backends_of(config_.task);
  std::string refusal_;
  bool has_other_variables_ = false;  // True if the last request has brought other variables than the task's.
  std::string next_token_;  // This token allows only the routes in `last_read_`. It is empty once the task has it.
  // The next five members belong to the first request.
  Step step_ = Step::kLoads;
  Instant shows_token_until_{};
  config::Loaded wanted_;
  Backends proposed_;
  Result result_;
};

}  // namespace shoal::change
