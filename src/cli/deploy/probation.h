// Probation decides when the new tasks of `shoal deploy` have served long enough for the old tasks to stop. It also
// watches the new tasks from the start of the deployment to its end.
#pragma once

#include <algorithm>
#include <cstdint>
#include <string>
#include <string_view>
#include <vector>

#include "base/time.h"
#include "cli/deploy/deploy_tasks.h"
#include "cli/deploy/streak.h"
#include "cli/judge/life_watch.h"
#include "cli/judge/lost_haproxies.h"
#include "cli/judge/request_watch.h"

namespace shoal::cli {

/// Returns true if sticky clients have kept using the versions with 0% since the rule was set, and have left the chosen
/// version too few requests to be judged by.
[[nodiscard]] bool clients_stay_behind(const admin::ShareAnswer& answer, std::string_view backend);

class Probation {
 public:
  /// The new tasks must serve for at least this long before the old tasks are stopped.
  static constexpr Duration kServingTime = 3s;
  /// The deployment gives up if the new tasks do not serve at every sidecar this long after the probation should have
  /// ended. With a much shorter time, a slow HAProxy reload would fail a good deployment.
  static constexpr Duration kServingTimeout = 17s;

  struct Facts {
    bool has_old = false;     // Without an old version to return to, the probation takes no time.
    bool serves = false;      // This is true if enough new tasks are in rotation.
    bool is_applied = false;  // This is true if every sidecar has switched.
    bool is_in_maintenance = false;
    bool do_clients_stay = false;   // See clients_stay_behind().
    bool misses_a_sidecar = false;  // This is true if a HAProxy may be serving without its sidecar.
    bool misses_requests = false;   // True if the backend was busy, and no new task has got a request.
  };
  enum class Verdict : std::uint8_t {
    kRunning,
    kPassed,
    // With the next five verdicts the time is over, but the new tasks have not shown that they work.
    kInMaintenance,
    kClientsStay,
    kNoRequests,
    kAllFail,  // The new tasks fail most requests, and so did the old ones.
    kInDoubt,  // See suspicion().
    kOverdue,
  };

  explicit Probation(Duration length) : length_(length) {}

  void on_snapshot(Instant now, const DeployTasks& tasks, const ClusterSnapshot& cluster);
  /// Call this at the switch. From then on, the life and health of the new tasks are judged too.
  void begin(const DeployTasks& tasks);
  /// Call this at a switch that no gradual rollout watches. The new route options may make old tasks fail from then on,
  /// so those no longer excuse the new ones.
  void on_switch(Instant now) { options_changed_at_ = now; }
  /// Call this after a gradual rollout, which has judged all that has happened so far.
  void after_rollout(Instant now, const DeployTasks& tasks, const ClusterSnapshot& cluster);
  /// Call this when the requests have returned to the old version.
  void on_return(Instant now);
  /// Sets the clock back to 0.
  void repeat();
  /// Call this for each snapshot after the switch. The first call starts the clock.
  [[nodiscard]] Verdict judge(Instant now, const Facts& facts);

  /// Returns how long the probation can last if it never has to start again.
  [[nodiscard]] Duration longest() const { return std::max(length_, kServingTime) + RequestWatch::kVerdictWait; }
  /// Describes the first new task that has gone wrong, or returns "" if there is none.
  [[nodiscard]] std::string casualty() const;
  /// Describes a new task against which the evidence points without deciding, or returns "".
  [[nodiscard]] std::string suspicion() const;
  [[nodiscard]] RequestWatch::Fate fate_of_old(Instant now) const;
  /// Returns true if the backend was busy up to the switch, and no request has reached a new task since.
  [[nodiscard]] bool misses_requests(const std::string& backend) const;
  /// Returns the names of the new tasks that have not been seen to serve a request.
  [[nodiscard]] std::vector<std::string> untested(const DeployTasks& tasks) const;
  /// Returns the name of a sidecar that no longer shows all its HAProxies, or "".
  [[nodiscard]] const std::string& unseen() const { return unseen_; }

 private:
  void watch_healthy(const DeployTasks& tasks);

  const Duration length_;
  RequestWatch requests_;
  LifeWatch lives_;
  LifeWatch::Changed watched_;
  LostHaproxies lost_;
  std::string unseen_;
  bool has_begun_ = false;
  Instant options_changed_at_ = kNever;  // This is kNever while the old version's route options apply.
  Instant switched_at_ = kNever;
  Streak serving_;
  Streak tested_;  // This counts only the time outside a maintenance, in which every HAProxy is seen.
};

}  // namespace shoal::cli
