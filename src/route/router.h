// Router decides which backend owns each route. A `shoal task` process claims (requests) routes for its backend:
//
//   if the route is                             the claim is
//   fixed in the proxy's settings               granted if the settings name the task's backend, otherwise refused
//   free, or owned by the task's backend        granted
//   owned by another backend that has tasks     refused
//   owned by another backend without tasks      granted, once this proxy is sure that the owner has no tasks
//
// A backend may have custom haproxy.cfg lines, for example to require a password. A route must not lose that
// protection, so a backend gets a route only if it has all the custom lines of the current owner. This proxy may have
// lost its record of the owner, so the lines of the likely owner are required too. That is the backend named after the
// route, such as "app.example.com:api" for app.example.com/api.
//
// During a deployment, the tasks of one backend may declare different options for a route. The route keeps its current
// options as long as any task declares them. A task that declares other options still gets requests. The exception is
// an option on which all tasks must agree, such as stripping the path prefix: a task that differs there gets none.
// Protections and limits do not wait for the old tasks. The strictest value applies at once (see demands.h).
//
// If the backend has a rule, all of that holds only for the tasks of the chosen versions (choice.h). A task on standby
// changes no option, and gets its new routes only when its version is chosen. A rollback takes those routes back
// (router_additions.cc). A canary sets only the options of the routes that it has added, even while the main version
// has no task, because those tasks may merely be restarting.
//
// During a network partition, two proxies may grant one route to different backends. Afterwards the newer entry
// normally wins. But if a proxy knows that the earlier owner had tasks the whole time, it reissues the earlier entry
// with a higher version, and all proxies adopt that entry. A removal made during the partition is undone in the same
// way.
//
// With tokens, each entry records the token behind it, so that a revocation can undo it (router_revocations.cc). A
// variant that its token does not name takes nothing from another backend: neither the route, nor requests
// (variant_order.h). It gives way to a task whose token does name it.
#pragma once

#include <cstdint>
#include <map>
#include <optional>
#include <set>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "route/demands.h"
#include "route/proposal.h"
#include "route/route_table.h"

namespace shoal::route {

class Router {
 public:
  using TaskId = std::uint32_t;

  struct Rules {
    std::vector<std::string> domains;  // Routes must be under these domains. An empty list allows any host.
    Routes fixed;                      // These routes come from the proxy's settings.
    // If set, this backend's tasks may get the default route (kAnyHost) when they declare no route.
    std::string default_backend;
    // Tasks may not join these backends, or any whose name begins with kReservedPrefix.
    std::set<std::string, std::less<>> reserved{};
    // This is true if haproxy.cfg has the rules for route options, and can match every kind of route (needs_proxy).
    bool applies_options = false;
    std::set<std::string, std::less<>> auth_names{};  // The proxy's settings define these values of the option auth.
    bool is_default_backend_named = false;            // True if the operator has set haproxy.backend.
  };
  /// Maps a backend's name to its custom haproxy.cfg lines.
  using BackendLines = std::map<std::string, std::set<std::string>, std::less<>>;
  struct Task {
    std::string backend;
    Declaration declaration;
    bool is_ready = false;  // True if the task can serve requests. Only a ready task acquires new routes.
    Role role = Role::kChosen;
    std::string version{};       // This is empty if the backend has no rule.
    std::uint64_t revision = 0;  // This is Choice::revision.
    // True if the task is chosen, but the rule gives the rest of the requests to another version, the "main" one.
    bool is_canary = false;
    // While a reload of the task is on trial, these are its earlier declarations (router_trials.cc).
    std::vector<Declaration> former{};
    Permit permit{};
    friend bool operator==(const Task&, const Task&) = default;
  };
  struct Grant {
    std::vector<std::string> granted;
    std::string refusal;      // Explains one of the refusals, and how to fix it. It is empty if nothing was refused.
    bool waits = false;       // True if some claim cannot be decided yet.
    bool is_admitted = true;  // True if the task may receive its backend's requests.
    // These routes were refused because the task's backend lacks custom lines that protect them.
    std::vector<std::string> guarded{};
    bool has_pending_options = false;  // True if a granted route does not yet have the options that the task declares.
    bool is_closed = false;            // True if `refusal` is about a granted route, which answers 503 for that reason.
    // This is the value of changes() from which in_force() has the protection that the task demands. The task must get
    // no requests until HAProxy has those routes.
    std::uint64_t protected_from = 0;
    std::vector<std::string> deferred{};  // These routes are free, and are granted when the task's version is chosen.
    friend bool operator==(const Grant&, const Grant&) = default;
  };
  /// An objection says why a route cannot be removed.
  struct Objection {
    std::string reason;  // The reason is empty if the route can be removed.
    // This is true if the settings or a task need the route, and false if this proxy does not know the route or all of
    // its tasks.
    bool is_needed = false;
  };
  /// Knowledge describes how complete this proxy's view of the cluster is.
  struct Knowledge {
    bool has_peers_routes = false;
    bool has_all_tasks = false;
    // This is the Unix time at which the proxy started. Only tasks from before that time may still be undiscovered. So
    // if a backend got its route later, we assume that we know its tasks even while has_all_tasks is false.
    std::int64_t started_ms = INT64_MAX;
    friend bool operator==(const Knowledge&, const Knowledge&) = default;
  };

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
  /// Removes from the table the routes of revoked tokens that are no longer in force. Call this after any change.
  void follow_revocations(std::int64_t now_ms);
  /// Adds or updates a task, and returns the verdict on its claims. The task must be alive and allowed to join its
  /// backend.
  const Grant& set_task(std::int64_t now_ms, TaskId id, Task task);
  void remove_task(TaskId id);
  /// Records that a known task has stopped or failed, which starts kRestartWaitMs. Call it before remove_task().
  void note_stop(std::int64_t now_ms, TaskId id);
  /// Restores an entry that this proxy has saved to disk. Returns false if the table is full.
  bool load(std::string_view route, const Entry& entry) { return table_.put(route, entry); }
  void load(const Demands::Saved& demand) { demands_.restore(demand); }
  /// Merges an entry received from another proxy.
  void merge(std::int64_t now_ms, std::string_view route, const Entry& theirs);
  /// Removes a route at an operator's request. Returns an error message, or an empty string on success.
  [[nodiscard]] std::string remove_route(std::int64_t now_ms, std::string_view route);
  [[nodiscard]] Objection objection_to_removal(std::string_view route) const;

  /// Makes all routes of the backend answer with the maintenance page. An empty message gives the default one. This
  /// method and the next return an error message, or an empty string on success.
  [[nodiscard]] std::string set_maintenance(std::int64_t now_ms, std::string_view backend, std::string_view message);
  [[nodiscard]] std::string end_maintenance(std::int64_t now_ms, std::string_view backend);
  /// Returns the message if the backend is in maintenance.
  [[nodiscard]] std::optional<std::string> maintenance_of(std::string_view backend) const;

  /// Returns, for each backend that needs follow(), the versions about which its Choice must tell.
  [[nodiscard]] std::map<std::string, Choice::Versions, std::less<>> versions() const;
  /// Lets the demands of versions that are not chosen end, and takes back the routes that a rolled-back version has
  /// added. REQUIRES: the roles of the backend's tasks agree with `choice`.
  void follow(std::int64_t now_ms, const std::string& backend, const Choice& choice);
  /// Lifts the protections that are ending. REQUIRES: no task that needs one of them can get a request.
  void end_demands(std::string_view backend);
  /// Returns the value of changes() from which in_force() has the protection that a known task needs. Returns nullopt
  /// if that protection does not apply, or is ending.
  [[nodiscard]] std::optional<std::uint64_t> protected_from(TaskId id) const;
  /// Returns the route that gets the requests of `route` in its absence, or an empty string.
  [[nodiscard]] std::string route_below(const std::string& route) const;
  /// Returns the routes that ready tasks on standby will get when their version is chosen.
  [[nodiscard]] std::set<std::string> deferred_routes() const;
  /// Returns the routes that this proxy has taken back from the backend under this revision of its rule.
  [[nodiscard]] std::vector<std::string> taken_back(std::string_view backend, std::uint64_t revision) const;
  /// A Stray is a route whose requests go to tasks that do not claim it, because no task that may serve does.
  struct Stray {
    std::string route;
    std::string backend;
    bool is_rolled_back = false;  // True if a rolled-back version has added the route.
    bool is_disputed = false;     // True if this proxy has taken the route back, and another proxy has restored it.
  };
  /// Returns the strays of the backend, or of all backends if the name is empty.
  [[nodiscard]] std::vector<Stray> strays(std::string_view backend) const;

  struct Refusal {
    std::string reason{};       // This is empty if a running task would get all the routes at once.
    bool is_temporary = false;  // True if the routes only wait, as they do after the proxy's start.
  };
  [[nodiscard]] Refusal objection_to(std::int64_t now_ms, const Proposal& proposal) const;
  /// Progress says how far a proposal has come that a task has since announced.
  struct Progress {
    bool is_granted = false;
    bool is_final = false;               // True if the task has ended its trial.
    bool has_pending_options = false;    // True if other options apply too, or instead.
    std::vector<std::string> unclaimed;  // These routes of the backend are claimed by no task.
    std::vector<std::string> leaving;    // These routes are still there, and will be removed as soon as that is safe.
  };
  [[nodiscard]] Progress progress_of(const Proposal& proposal) const;

  /// Re-evaluates the claims whose outcome may have changed. Returns the tasks whose verdict did change.
  [[nodiscard]] std::vector<TaskId> review(std::int64_t now_ms);
  /// Returns true if review() should be called. Returns false until `has_peers_routes` is set, to avoid repeated
  /// reviews while the peers' tables are being copied.
  [[nodiscard]] bool needs_review() const {
    return knowledge_.has_peers_routes && (must_review_all_ || (has_news_ && has_unsettled()));
  }
  /// Returns true if a verdict may change merely because time passes. The caller must then call review() periodically.
  [[nodiscard]] bool has_unsettled() const { return !unsettled_.empty() || !given_up_.empty(); }

  /// Returns null for an unknown task.
  [[nodiscard]] const Grant* verdict(TaskId id) const;
  /// Returns null for an unknown task.
  [[nodiscard]] const Task* task(TaskId id) const;
  /// Returns the task if it is known and may receive its backend's requests, and null otherwise.
  [[nodiscard]] const Task* admitted_task(TaskId id) const;
  /// Returns the routes that HAProxy should have. Their options are valid, and none of them has the value kOff.
  /// They are worked out only once for each value of changes().
  [[nodiscard]] Routes in_force() const;
  /// Returns a counter that increases whenever in_force() or the table changes.
  [[nodiscard]] std::uint64_t changes() const { return table_.changes() + rule_changes_; }
  /// Returns the number of tasks that may receive the backend's requests.
  [[nodiscard]] std::size_t tasks_of(std::string_view backend) const;
  /// Returns true if the route is in the table, and its backend has tasks of which none claims it.
  [[nodiscard]] bool is_left_over(std::string_view route) const;
  /// Returns true if the backend `from` has a custom line that `to` lacks.
  [[nodiscard]] bool loses_lines(std::string_view from, std::string_view to) const;
  [[nodiscard]] const RouteTable& table() const { return table_; }
  [[nodiscard]] const Demands& demands() const { return demands_; }
  [[nodiscard]] const Knowledge& knowledge() const { return knowledge_; }
  [[nodiscard]] const Rules& rules() const { return rules_; }

 private:
  struct Claimant {
    Task task;
    Claims claims;
    Grant verdict;
    // While the task is admitted, this is the version of it that `backends_` and `demands_` count.
    std::optional<Task> counted{};
    std::string signature{};       // This is the protection_signature() of `claims`.
    bool had_its_options = false;  // This is true if the task's options were in force when its trial began.
  };
  /// A Retraction records whether this proxy has removed a route that a rolled-back version had added.
  struct Retraction {
    std::string backend;
    std::int64_t since_ms = 0;   // This is Entry::since_ms. It tells the route from a later one with the same name.
    std::uint64_t revision = 0;  // This is Choice::revision.
    bool is_done = false;        // False if the route could not be removed safely.
  };
  /// An OptionDispute tracks a route whose current options differ from those that one of its tasks declares.
  struct OptionDispute {
    // Caches a task that was found to declare the current options, to avoid searching all tasks.
    std::optional<TaskId> witness{};
    bool has_rewritten = false;  // True if this proxy has already replaced the route's options once.
  };
  struct Backend {
    std::set<TaskId> tasks;
    std::int64_t has_tasks_since_ms = 0;
    std::size_t ready_tasks = 0;  // This counts only tasks that are chosen for lack of a rule.
    // The key is the route. The map is cleared whenever the backend's tasks change.
    std::map<std::string, OptionDispute> disputes{};
  };
  enum class Outcome : std::uint8_t { kHeld, kFree, kWaits, kRefused, kGuarded };
  struct Claim {
    Outcome outcome = Outcome::kRefused;
    std::string refusal{};
    // True if the task must get no requests at all, because its backend owns the route with options that conflict with
    // the task's.
    bool bars_task = false;
  };

  [[nodiscard]] bool is_allowed(std::string_view route) const;
  /// Returns true if the default backend's tasks get the default route without asking for it. With proxy.domains, they
  /// do so only if the operator has chosen that, or if their backend has the route already.
  [[nodiscard]] bool gives_default_route() const;
  [[nodiscard]] bool knows_tasks_of(const Entry& entry) const {
    return knowledge_.has_all_tasks || entry.since_ms >= knowledge_.started_ms;
  }
  /// The claims of tasks that are rolled back do not count.
  [[nodiscard]] bool is_claimed(std::string_view route, const Backend& backend) const;
  [[nodiscard]] bool upholds(const Claimant& claimant, std::string_view route) const;
  /// Returns the name of the backend whose custom lines the route would lose by moving to `backend`, or an empty string
  /// if the move is safe.
  [[nodiscard]] std::string guard_of(const std::string& route, const std::string& backend) const;
  [[nodiscard]] Claim weigh(std::int64_t now_ms, TaskId id, const Task& task, const std::string& route,
                            const Target& wanted) const;
  /// Applies the task's options to a route that the task was granted. Returns false if the options cannot be changed
  /// yet, so the call must be retried.
  [[nodiscard]] bool settle_options(std::int64_t now_ms, const ClaimedRoute& claimed, const Claimant& claimant);
  /// Returns true if the route's backend has, or may have, a task that declares the entry's options.
  [[nodiscard]] bool are_options_wanted(std::int64_t now_ms, const std::string& route, const Entry& entry,
                                        const Task& asker);
  [[nodiscard]] bool may_have_unknown_tasks(std::int64_t now_ms, const Entry& entry) const;
  /// Returns another backend's variant that would get all requests of an unnamed variant, or an empty string.
  [[nodiscard]] std::string variant_hiding(const std::string& route, const std::string& backend) const;
  /// Returns the targets of the routes with conditions on headers that differ from `route` in nothing else.
  [[nodiscard]] std::vector<const Target*> header_routes_beside(const std::string& route) const;
  [[nodiscard]] bool has_half_of_header_routes(const std::string& route, const Target& wanted) const;
  /// Returns why the task may not join its backend, whatever routes it claims, or an empty string.
  [[nodiscard]] std::string objection_to_task(const Claimant& claimant) const;
  /// Returns a message if one of the granted routes needs an authentication that the proxy does not define.
  [[nodiscard]] std::string unknown_auth_of(const Claimant& claimant) const;
  [[nodiscard]] Grant judge(std::int64_t now_ms, TaskId id, const Claimant& claimant);
  void store(std::int64_t now_ms, TaskId id, Claimant& claimant, Grant verdict);
  void leave_backend(TaskId id, Claimant& claimant);
  void uncount(const Task& task);
  /// Drops the demands of the backend's former tasks, if none of those tasks can get requests any more.
  void retire_demands(const std::string& backend);
  void retire_all_demands();
  [[nodiscard]] Options options_in_force(const std::string& route, const Target& target, bool is_fixed,
                                         const DemandIndex& demands) const;
  /// Returns true if another task of the backend claims the route, and differs from `wanted` in strip_prefix.
  [[nodiscard]] bool strips_differently(TaskId id, const std::string& route, const Target& wanted) const;
  /// Counts a change if the task, which joins or leaves its backend, may decide what a route in the settings strips.
  void note_stripping(const Task& task);
  [[nodiscard]] StrippedPaths stripped_paths_of(std::string_view backend) const;
  [[nodiscard]] Routes in_force_without(std::string_view removed, bool protects_same_pages) const;
  /// Returns a route in use that would lose a protection if `route` were removed, or an empty string. Routes that
  /// are older than `since_ms` do not count.
  [[nodiscard]] std::string heir_of(std::string_view route, const Entry& entry, std::int64_t since_ms = 0) const;
  void write(std::int64_t now_ms, std::string_view route, const Target& target, const Origin& origin = {});

  // The next methods are in router_versions.cc.
  [[nodiscard]] static Demands::Saved demand_of(const Task& task);
  /// Tells `demands_` of a change in the rule that has turned `before` into `task`.
  void carry_demand_over(const Task& before, const Task& task);
  /// Returns true if the task is in use, or if its protection applies so that a client with a cookie can reach it.
  [[nodiscard]] bool may_get_requests(const Claimant& claimant) const;
  /// Returns true if the task holds the route, and either is in use or would lose a protection without the route.
  [[nodiscard]] bool needs(const Claimant& claimant, std::string_view route) const;
  /// Returns true if the task must leave a free route alone for now.
  [[nodiscard]] bool defers(const Claimant& claimant, bool is_essential, bool is_routed) const;

  // The next methods are in router_additions.cc.
  /// Returns the origin that a free route gets if the task takes it. `is_routed` is true if its backend has a route.
  [[nodiscard]] Origin origin_for(const std::string& route, const Task& task, bool is_routed) const;
  [[nodiscard]] bool is_needed(std::string_view route, const Backend& backend) const;
  /// Returns true if the task must leave the routes of `owner` alone, because that backend may be restarting.
  [[nodiscard]] bool awaits_restart(std::int64_t now_ms, const Task& task, std::string_view owner) const;
  /// Returns true if a rollback would give the backend a route back.
  [[nodiscard]] bool is_former_owner(std::string_view backend) const;
  /// Undoes the route if the version that added it is given up, or drops its origin if the route is there to stay.
  void settle_addition(std::int64_t now_ms, const std::string& route, const Backend& backend, const Choice& choice);
  /// Returns true if a rolled-back version's route can be removed safely: its requests then go to the backend that had
  /// them before, and no other route inherits its protection.
  [[nodiscard]] bool can_take_back(const std::string& route, const Entry& entry) const;

  // The next methods are in router_trials.cc.
  /// Returns the demands of the task's former declarations, followed by that of its present one.
  [[nodiscard]] static std::vector<Demands::Saved> demands_of(const Task& task);
  /// Call this before a task on trial takes the route.
  void note_trial_route(const std::string& route);
  /// Applies the options on which all tasks must agree. REQUIRES: the backend has only the task that wants them.
  void change_in_place(std::int64_t now_ms, const std::string& route, const Target& wanted);
  /// Returns true if the task has gone back from a trial that has put the entry's options in force.
  [[nodiscard]] static bool takes_back(const Claimant& claimant, std::string_view route, const Entry& entry);
  /// Removes the routes that the task has declared before or during its trial, and that no task claims now.
  void end_trial(std::int64_t now_ms, const Task& tried, const Claims& remaining);
  void give_up_narrower_routes(std::int64_t now_ms, const Claimant& claimant);
  void drop_given_up(std::int64_t now_ms);
  /// Returns false if the route cannot be removed yet.
  [[nodiscard]] bool drop_unclaimed(std::int64_t now_ms, const std::string& route, const std::string& backend);

  // The next methods are in router_revocations.cc.
  [[nodiscard]] static Sponsor sponsor_for(const std::string& route, const Task& task);
  [[nodiscard]] static Target sponsored_target(const ClaimedRoute& claimed, const Task& task);
  [[nodiscard]] bool is_revoked(const Entry& entry) const { return revoked_.contains(entry.target.sponsor.token); }
  /// May make the task's token the route's sponsor. REQUIRES: the task declares the entry's options.
  void vouch_for(const std::string& route, const Entry& entry, const Task& task, bool is_new_claim);
  /// Returns the options with which a valid token claims the route for the backend, or null.
  [[nodiscard]] const Options* valid_claim_of(const std::string& route, const std::string& backend) const;
  /// Returns true if the requests of a revoked route would, without it, stay with their service and lose no protection.
  [[nodiscard]] bool is_dispensable(const std::string& route, const Entry& entry, const Routes& routes) const;
  /// Replaces the options of revoked routes, and drops the dispensable ones. Those to be closed keep their sponsor.
  void undo_revoked(Routes& routes, const DemandIndexes& demands) const;
  /// Closes the routes that still have a revoked sponsor, and clears all sponsors.
  void close_revoked(Routes& routes) const;
  void assign_to_suspects();
  /// Counts a change if the backend's tasks may decide what becomes of a revoked route.
  void note_claims_changed(std::string_view backend);

  Rules rules_;
  BackendLines lines_;
  Knowledge knowledge_;
  RouteTable table_;
  Demands demands_;
  std::set<std::string, std::less<>> fixed_backends_;  // The routes in rules_.fixed lead to these backends.
  std::map<TaskId, Claimant> tasks_;
  std::map<std::string, Backend, std::less<>> backends_;  // Holds only backends that have tasks.
  std::set<TaskId> unsettled_;  // These tasks have a refused or undecided claim, or options that are not applied yet.
  // Records, for each backend, when a peer last reported it as the owner of a route.
  std::map<std::string, std::int64_t, std::less<>> new_owners_ms_;
  // Records, for each backend, when one of its tasks last stopped.
  std::map<std::string, std::int64_t, std::less<>> stops_ms_;
  std::map<std::string, Retraction> retractions_;  // The key is the route.
  std::map<std::string, Entry> displaced_;  // These are the entries that routes had before a task on trial took them.
  struct GivenUp {
    std::string backend;
    std::int64_t until_ms = 0;
  };
  std::map<std::string, GivenUp> given_up_;  // A reload has given up these routes, which have yet to be removed.
  RevokedTokens revoked_;
  std::map<std::uint64_t, Permit> suspects_;
  Names revoked_backends_;                         // These backends have a route whose sponsor is revoked.
  std::map<std::string, std::int64_t> withdrawn_;  // Holds Entry::since_ms of each revoked route that we have removed.
  std::uint64_t revocations_followed_ = 0;         // This was changes() at the last call of follow_revocations().
  std::uint64_t rule_changes_ = 0;                 // This counts the changes of rules_ and demands_.
  mutable Routes in_force_;
  mutable std::uint64_t in_force_changes_ = 0;  // This was changes() when `in_force_` was worked out.
  bool has_news_ = false;
  bool must_review_all_ = false;
};

}  // namespace shoal::route
