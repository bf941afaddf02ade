// ChangeJudge watches the tasks that `shoal renew` or `shoal deploy` has changed, and reports the first one that goes
// wrong. A task is a `shoal task` process, and its worker is the user's server. A command uses one judge until it ends:
//
//   ChangeJudge judge;
//   judge.on_snapshot(now, before);    // This shows how the old version fares.
//   judge.watch("web-1");              // web-1 runs the new version from here on.
//   judge.on_snapshot(now, later);     // Call this for each snapshot that the command fetches.
//   if (judge.casualty()) ...
//
// All tasks that are not watched stand for the old version. What goes wrong with them too counts against nobody, so an
// outage of a database, or a page that was broken before, does not fail a change. If several old versions get requests,
// the best of them is the measure.
#pragma once

#include <cstdint>
#include <map>
#include <optional>
#include <set>
#include <string>
#include <utility>

#include "base/time.h"
#include "cli/judge/failing_spell.h"
#include "cli/judge/request_tally.h"
#include "cli/judge/silence.h"
#include "cli/tasks/task_table.h"

namespace shoal::cli {

struct Casualty {
  enum class Kind : std::uint8_t {
    kEnded,    // The task is gone without reporting a failure. It may have been stopped, or its token revoked.
    kCrashed,  // The task's worker has exited.
    kUnhealthy,
    kFailsRequests,
  };
  Kind kind = Kind::kEnded;
  std::string task;
  std::string what;  // This completes a sentence whose subject is the task, as in "fails most of its requests".
};

class ChangeJudge {
 public:
  /// A task may be unhealthy for this long, which lets HAProxy's health checks catch up with a new worker.
  static constexpr Duration kUnhealthyTime = 5s;

  /// A probation lasts up to this much longer while awaits_answer() is true.
  static constexpr Duration kAnswerWait = 15s;
  static_assert(kAnswerWait > FailingSpell::kLongTime, "failures that begin in a probation must reach a verdict");

  ChangeJudge() = default;
  /// The tag `version_tag` tells the old versions apart. Without it, they count as one.
  explicit ChangeJudge(std::string version_tag) : version_tag_(std::move(version_tag)) {}

  void on_snapshot(Instant now, const ClusterSnapshot& snapshot);
  /// Judges the task from the latest snapshot on, or from the first snapshot that has it. Whatever happened to the task
  /// up to that snapshot does not count.
  /// `part` is the fraction of the task's requests that its new version gets.
  void watch(const std::string& task, double part = 1);
  /// Says how often the watched task's earlier workers have crashed. Gossip may bring that news only after the change.
  void excuse_crashes(const std::string& task, std::uint32_t count) { watched_[task].old_crashes = count; }
  /// Drops the casualty, and all that has counted against the watched tasks so far.
  void begin_again();
  /// Call this just before a switch that may harm the old tasks too, as the new version's route options can. Their
  /// later errors are no excuse until a watched task has shown that requests can succeed after the switch.
  void on_switch(Instant now);
  /// Drops what is known of the old version, except for the requests that it has finished since the first snapshot.
  void distrust_history();
  /// Stops judging the task, and drops the casualty if it is this task.
  void forget(const std::string& task);

  /// Returns the first casualty. Later snapshots do not change it.
  [[nodiscard]] const std::optional<Casualty>& casualty() const { return casualty_; }
  /// Returns true if a watched task has got requests, and has not been seen to answer any of late. It may have only
  /// long polls. But it may also hang, which a sidecar takes some seconds to tell, and longer if HAProxy reloads
  /// meanwhile. Also returns true if the task has failed most of its latest requests, which allow no verdict yet.
  [[nodiscard]] bool awaits_answer() const;
  /// Returns true if the task is watched, and has served a request since without failing it.
  [[nodiscard]] bool has_seen_requests(const std::string& task) const;
  /// Returns true if the task is watched, and has finished a request since or has one in flight.
  [[nodiscard]] bool has_been_reached(const std::string& task) const;
  /// Returns true if a watched task seems to serve far fewer of its requests than the old version, but it may be
  /// chance.
  [[nodiscard]] bool suspects_a_task() const;
  /// Returns true if the backend was busy up to on_switch(), and no watched task has had a request in it since.
  /// The first seconds do not count, because the new route options may take all requests a moment after the switch.
  [[nodiscard]] bool misses_requests(const std::string& backend) const;
  /// Returns true if a watched task fails most of its requests, even if the old version's errors excuse that.
  [[nodiscard]] bool sees_mostly_errors() const;

 private:
  /// This is what one snapshot shows of a task.
  struct Life {
    bool runs = false;
    bool is_healthy = false;
    bool is_unhealthy = false;  // A task that an operator has taken out of rotation is neither healthy nor unhealthy.
    std::string failure;        // This is the value of admin::kFailureTag.
    std::string crashes;        // This is the value of share::kCrashesTag.
  };
  struct Watched {
    double part = 1;
    bool was_healthy = false;  // A task that HAProxy did not use before the change either has not turned unhealthy.
    Instant unhealthy_since = kNever;
    std::map<std::string, RequestTally> requests;  // The keys are backends.
    bool is_asked = false;
    bool has_answered = false;
    bool is_reached = false;
    std::map<std::string, Silence> silences{};     // The keys are backends.
    std::map<std::string, FailingSpell> spells{};  // The keys are backends.
    std::uint32_t old_crashes = 0;
  };
  struct OldVersion {
    RequestTally window;            // This sums the servers' reports, which cover 10 to 20 s.
    RequestTally latest;            // This has only the last few requests, so it shows an outage that has just begun.
    std::uint32_t response_ms = 0;  // This is the longest mean response time that a server has reported.
    bool is_busy = false;           // True if requests still arrive, often enough for a probation to see some.
    bool has_waiting = false;       // True if a server has had many requests waiting, as it has with long polls.
    bool hangs = false;
    bool is_ejected = false;
    bool is_unhealthy = false;

    void add_server(const admin::Server& server, const RequestTally& fresh);
    /// Takes in what one snapshot shows.
    void update(const OldVersion& seen);
    [[nodiscard]] double failure_rate() const;
    /// Returns how strong the evidence is that `changed` serves less than half as many of its requests (comparison.h).
    [[nodiscard]] double evidence_against(const RequestTally& changed) const;
  };
  /// Identifies the old tasks of a backend that have one version, or all of them if the second member is nullopt.
  using OldKey = std::pair<std::string, std::optional<std::string>>;

  using OldVersions = std::map<OldKey, OldVersion>;
  struct Switch {
    Instant at{};
    OldVersions before;
    std::set<std::string> working{};  // A watched task has served well in these backends since.
    std::set<std::string> reached{};  // A watched task has had requests in these backends since the switch took effect.
  };

  [[nodiscard]] OldVersion best_old_version(const std::string& backend) const;
  [[nodiscard]] static Life life_of(const TaskRow& row);
  void count_requests(Instant now, const TaskTable& table);
  void count_own_requests(Instant now, const TaskRow& row, Watched& watched);
  void judge_life(Instant now, const std::string& name, const TaskRow& row, Watched& watched);
  void judge_requests(const std::string& name, const TaskRow& row, const Watched& watched);
  void report(Casualty::Kind kind, const std::string& task, std::string what);

  std::string version_tag_;
  std::map<std::string, Life> lives_;  // This describes each task in the previous snapshot.
  std::map<std::string, Watched> watched_;
  OldVersions old_versions_;
  std::optional<Switch> switch_;
  RequestMeter meter_;
  std::optional<Casualty> casualty_;
};

}  // namespace shoal::cli
