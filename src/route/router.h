// Router records the facts about routes (facts.h). It enters the claims that are granted into the route table, and
// keeps the table in step with what the pure functions derive from it.
//
// During a deployment, the tasks of one backend may declare different options for a route. The route keeps its current
// options as long as any task declares them. A task that declares other options still gets requests. The exception is
// an option on which all tasks must agree, such as stripping the path prefix: a task that differs there gets none.
// Protections and limits do not wait for the old tasks. The strictest value applies at once (see demands.h).
//
// If the backend has a rule, all of that holds only for the tasks of the chosen versions (choice.h). A task on standby
// changes no option, and gets its new routes only when its version is chosen. A canary sets only the options of the
// routes that it has added, even while the main version has no task, because those tasks may merely be restarting.
//
// During a network partition, two proxies may grant one route to different backends. Afterwards the newer entry
// normally wins. But if a proxy knows that the earlier owner had tasks the whole time, it reissues the earlier entry
// with a higher version, and all proxies adopt that entry. A removal made during the partition is undone in the same
// way.
#pragma once

#include <cstdint>
#include <map>
#include <optional>
#include <set>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "route/facts.h"
#include "route/in_force.h"

namespace shoal::route {

class Router {
 public:
  /// After another proxy reports that a backend owns a route, we wait this long before concluding that the backend has
  /// no tasks, because they may not have contacted us yet. A longer wait would delay moving an abandoned route.
  static constexpr std::int64_t kNewOwnerWaitMs = 5000;
  /// A backend whose last task has stopped may merely be restarting. For this long, no task under a rule gets its
  /// routes.
  static constexpr std::int64_t kRestartWaitMs = 30'000;
  /// A maintenance message may have this many characters, counted after percent-encoding.
  static constexpr std::size_t kMaintenanceMessageMax = 400;

  // In the methods below, `now_ms` is Unix time.
  void set_rules(Rules rules);
  void set_lines(BackendLines lines);
  void set_knowledge(const Knowledge& knowledge);
  /// Takes the options of these tokens out of force. Call this after load(), and whenever the tokens change.
  void set_revoked(RevokedTokens tokens);
  /// Call this for a token that has just been revoked. Once all tasks are known, the token becomes the sponsor of the
  /// routes that it allows, that no task claims, and that are stored without a sponsor.
  void suspect(Permit permit) { suspects_.insert_or_assign(permit.token, std::move(permit)); }
  /// Adds or updates a task, and returns the verdict on its claims. The task must be alive and allowed to join its
  /// backend.
  const Grant& set_task(std::int64_t now_ms, TaskId id, Task task);
  void remove_task(TaskId id);
  /// Records that a known task has stopped or failed, which starts kRestartWaitMs. Call it before remove_task().
  void note_stop(std::int64_t now_ms, TaskId id);
  /// Restores an entry that this proxy has saved to disk. Returns false if the table is full.
  bool load(std::string_view route, const Entry& entry) { return put(route, entry); }
  void load(const Demands::Saved& demand);
  /// Merges an entry received from another proxy.
  void merge(std::int64_t now_ms, std::string_view route, const Entry& theirs);
  /// Removes a route at an operator's request. Returns an error message, or an empty string on success.
  [[nodiscard]] std::string remove_route(std::int64_t now_ms, std::string_view route);

  /// Makes all routes of the backend answer with the maintenance page. An empty message gives the default one. This
  /// method and the next return an error message, or an empty string on success.
  [[nodiscard]] std::string set_maintenance(std::int64_t now_ms, std::string_view backend, std::string_view message);
  [[nodiscard]] std::string end_maintenance(std::int64_t now_ms, std::string_view backend);

  /// Returns, for each backend that needs follow(), the versions about which its Choice must tell.
  [[nodiscard]] std::map<std::string, Choice::Versions, std::less<>> versions() const;
  /// Records the choice, and lets the demands of other versions end. REQUIRES: the roles of the backend's tasks agree
  /// with `choice`.
  void follow(std::int64_t now_ms, const std::string& backend, const Choice& choice);
  /// Lifts the protections that are ending. REQUIRES: no task that needs one of them can get a request.
  void end_demands(const std::string& backend);

  /// Re-evaluates the claims whose outcome may have changed. Returns the tasks whose verdict did change.
  [[nodiscard]] std::vector<TaskId> review(std::int64_t now_ms);
  /// Returns true if review() should be called. Returns false until `has_peers_routes` is set, to avoid repeated
  /// reviews while the peers' tables are being copied.
  [[nodiscard]] bool needs_review() const {
    return facts_.knowledge.has_peers_routes && (must_review_all_ || (has_news_ && !facts_.unsettled.empty()));
  }
  /// Returns true if a verdict may change merely because time passes. The caller must then call review() periodically.
  [[nodiscard]] bool has_unsettled() const { return !facts_.unsettled.empty() || !facts_.new_owners_ms.empty(); }
  /// Drops the void claims from the table, and the conditions that have been met. Call this after any change, and
  /// before in_force().
  void tidy(std::int64_t now_ms);

  /// This method and the next return null for an unknown task.
  [[nodiscard]] const Grant* verdict(TaskId id) const;
  [[nodiscard]] const Task* task(TaskId id) const;
  /// Returns the task if it is known and may receive its backend's requests, and null otherwise.
  [[nodiscard]] const Task* admitted_task(TaskId id) const;
  /// Returns the value of changes() from which in_force() has the protection that a known task needs. Returns nullopt
  /// if that protection does not apply, or is ending.
  [[nodiscard]] std::optional<std::uint64_t> protected_from(TaskId id) const;
  /// Returns the routes of resolve(). This result and the next are valid until the router changes.
  [[nodiscard]] const Routes& in_force() const { return current().routes(); }
  [[nodiscard]] const MapEntries& map() const { return current().map(); }
  /// Returns a counter that increases whenever in_force() or the table changes.
  [[nodiscard]] std::uint64_t changes() const { return facts_.table.changes() + other_changes_; }
  /// Returns the number of tasks that may receive the backend's requests.
  [[nodiscard]] std::size_t tasks_of(std::string_view backend) const { return facts_.service(backend).tasks.size(); }
  /// Returns the routes that this proxy has taken back from the backend under this revision of its rule.
  [[nodiscard]] std::vector<std::string> taken_back(std::string_view backend, std::uint64_t revision) const;
  [[nodiscard]] const Facts& facts() const { return facts_; }
  [[nodiscard]] const RouteTable& table() const { return facts_.table; }
  [[nodiscard]] const Demands& demands() const { return facts_.demands; }
  [[nodiscard]] const Rules& rules() const { return facts_.rules; }

 private:
  /// An OptionDispute tracks a route whose current options differ from those that one of its tasks declares.
  struct OptionDispute {
    // Caches a task that was found to declare the current options, to avoid searching all tasks.
    std::optional<TaskId> witness{};
    bool has_rewritten = false;  // True if this proxy has already replaced the route's options once.
  };
  struct DroppedClaim {
    Entry entry;
    std::uint64_t revision = 0;  // This is Choice::revision, or 0 if the claim was not void because of a rule.
  };

  [[nodiscard]] Grant judge(std::int64_t now_ms, TaskId id, const Claimant& claimant);
  /// Applies the task's options to a route that the task was granted. Returns false if the options cannot be changed
  /// yet, so the call must be retried.
  [[nodiscard]] bool settle_options(std::int64_t now_ms, const ClaimedRoute& claimed, const Claimant& claimant);
  /// Returns true if the route's backend has, or may have, a task that declares the entry's options.
  [[nodiscard]] bool are_options_wanted(const ClaimedRoute& claimed, const Entry& entry, const Task& asker);
  /// May make the task's token the route's sponsor. REQUIRES: the task declares the entry's options.
  void vouch_for(const std::string& route, const Entry& entry, const Task& task, bool is_new_claim);
  /// Puts the condition of the task's reload on the backend's routes that it gives up, or takes up again.
  void put_on_trial(const Claimant& claimant);

  void store(std::int64_t now_ms, TaskId id, Claimant& claimant, Grant verdict);
  void leave_backend(TaskId id, Claimant& claimant);
  /// Adds the task to its service and to the demands if `step` is 1, and takes it out if `step` is -1.
  void count(const Task& task, int step);
  /// Tells the demands of a change in the rule that has turned `before` into `task`.
  void carry_demand_over(const Task& before, const Task& task);
  /// Drops the demands of the backend's former tasks, if none of those tasks can get requests any more.
  void retire_demands(const std::string& backend);
  void retire_all_demands();
  void end_waits(std::int64_t now_ms);

  void tidy_backend(std::int64_t now_ms, const std::string& backend);
  void tidy_revoked(std::int64_t now_ms);
  void assign_to_suspects();
  /// Puts `older` in the place of a void claim. Returns false if this proxy has removed that claim before.
  bool drop_claim(std::int64_t now_ms, const std::string& route, const Entry& older, std::uint64_t revision = 0);

  /// Enters a new claim, or a removal.
  void write(std::int64_t now_ms, std::string_view route, const Target& target, const Origin& origin = {});
  /// Replaces an entry with one that keeps an earlier since_ms, so that other proxies see no competing claim in it. It
  /// gets a version of at least `now_ms`. Omit that time if the target stays, so that any real change outranks this
  /// one.
  void amend(std::string_view route, Entry entry, std::int64_t now_ms = 0);
  /// Every change of the table goes through this method. Returns the result of RouteTable::put().
  bool put(std::string_view route, const Entry& entry);
  /// Records that a fact outside of the table may have changed the backend's routes in force.
  void note_change(const std::string& backend);
  /// Does the same for all routes, and has all tasks judged again.
  void note_change_of_all();
  [[nodiscard]] const InForce& current() const;

  Facts facts_;
  // The keys are a backend and a route. A backend's disputes are forgotten whenever its tasks change.
  std::map<std::string, std::map<std::string, OptionDispute>> disputes_;
  std::map<std::uint64_t, Permit> suspects_;
  std::map<std::string, DroppedClaim> dropped_;  // The key is the route.
  Names revoked_backends_;                       // These backends have a route whose sponsor is revoked.
  std::uint64_t tidied_changes_ = 0;             // This was changes() at the last call of tidy().
  std::uint64_t other_changes_ = 0;              // This counts the changes of in_force() that spare the table.
  mutable InForce in_force_;
  mutable std::uint64_t in_force_changes_ = 0;  // This was changes() when `in_force_` was last updated.
  bool has_news_ = false;
  bool must_review_all_ = false;
  bool must_tidy_ = false;  // True if a fact has changed that changes() does not count.
};

}  // namespace shoal::route
