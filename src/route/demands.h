// Demands remembers which route options the tasks of each backend have declared, so that the strictest of them apply.
//
// The route table cannot do this alone. It has one set of options for each route, which any proxy may overwrite, and no
// entry for a route from the settings. Besides, every task of a backend gets the requests of all routes that lead to
// that backend. A password that a task demands must therefore protect those routes too, even if the task has not
// claimed them.
//
// A demand outlives its last task, because a stopping task keeps getting requests until another one is ready. It is
// also saved with the routes, because HAProxy keeps its servers while the proxy restarts.
//
// Under a rule (choice.h), a task on standby makes no demand. For example, v1 has a password and v2 has none:
//
//   the rule, and what happens          v1's demand
//   v1 100%, and v2 starts              applies
//   v1 fails, and v2 stands in          applies, because v1 is still chosen
//   an operator sets v2 100%            is "ending", so the sidecar closes v1's servers
//   HAProxy shows those servers closed  is gone, and the route opens
#pragma once

#include <cstddef>
#include <cstdint>
#include <functional>
#include <map>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "route/choice.h"
#include "route/demand_index.h"
#include "route/stripped_paths.h"

namespace shoal::route {

class Demands {
 public:
  /// A Scope says how much of a declaration applies, and why. The values are saved.
  enum class Scope : char {
    kAll = 'a',
    kKept = 'k',     // Only the protection applies. Its version was chosen, and other tasks have taken over.
    kStandIn = 's',  // Only the protection applies, and only while a task that stands in needs it.
  };
  /// A Saved demand is a backend's name with one declaration of the tasks of one version.
  struct Saved {
    std::string backend;
    Declaration declaration;
    std::string version{};
    std::uint64_t since = 0;  // This is the last Choice::revision in which the version was chosen.
    Scope scope = Scope::kAll;
    std::uint64_t token = 0;  // This is Permit::token of those tasks.
    friend bool operator==(const Saved&, const Saved&) = default;
  };
  /// Tasks sums up the tasks of one backend, for follow().
  struct Tasks {
    Choice::Versions ready{};        // These chosen versions have a ready task.
    Choice::Versions protections{};  // These are the protection_signature() values of all tasks, also on standby.
    Choice::Versions on_trial{};     // In these versions, the old worker of a reloading task may take over again.
    bool are_all_known = false;
    std::uint64_t known_since_ms = 0;  // The proxy started at this Unix time.
  };

  /// Counts a task that is chosen (Scope::kAll) or stands in. Returns true if that changes what applies. The caller
  /// must then advance Router::changes() to `change`.
  bool add(const Saved& task, std::uint64_t change);
  /// Stops counting such a task. The demand still applies until retire() or end() is called. `is_dismissed` is true if
  /// a command has taken the share from the running task.
  void release(const Saved& task, bool is_dismissed = false);
  /// Adds a demand that was saved before the proxy started.
  void restore(const Saved& saved);
  /// Call this once no unknown task gets the backend's requests. A restored demand then ends as any other does,
  /// unless it is a protection whose task has not been heard from.
  void on_heard(std::string_view backend);
  /// Reduces the demands of revoked tokens to their protection, which ends as soon as a chosen task is ready.
  void set_revoked(const RevokedTokens& revoked);
  /// Forgets the backend's demands that have no task, and returns true if there were any. The tasks of a restored
  /// demand may not have been heard from yet, so such a demand stays unless `knows_all_tasks` is true. The demand of a
  /// version stays unless `of_versions` is true.
  bool retire(std::string_view backend, bool knows_all_tasks, bool of_versions);
  /// Decides which demands without a chosen task stay, and which are ending. Returns true if anything has changed.
  bool follow(std::string_view backend, const Choice& choice, const Tasks& tasks);
  [[nodiscard]] bool has_ending(std::string_view backend) const;
  /// Forgets the demands that are ending. REQUIRES: no task that needs them can get a request.
  void end(std::string_view backend);

  /// Returns the `change` from which the protection with this signature applies, or nullopt if it is absent or ending.
  [[nodiscard]] std::optional<std::uint64_t> applies_from(std::string_view backend, std::string_view signature) const;
  /// Returns true if the protection with this signature applies, even if it is ending.
  [[nodiscard]] bool applies(std::string_view backend, std::string_view signature) const;
  /// Returns the `change` that was given when the demand got its first task.
  [[nodiscard]] std::uint64_t first_change(const Saved& task) const;
  /// Returns true if the backend has a demand with protection.
  [[nodiscard]] bool protects(std::string_view backend) const;
  /// Returns true if the backend has a protection without a task, and is not going to keep it.
  [[nodiscard]] bool has_passing_protection(std::string_view backend) const;
  /// Returns true if a demand protects this route more than its others.
  [[nodiscard]] bool guards(std::string_view backend, std::string_view route) const;
  /// Returns the options with which the newest demand of a valid token claims the route, or null.
  [[nodiscard]] const Options* valid_claim_of(std::string_view route, std::string_view backend) const;
  [[nodiscard]] DemandIndex index(std::string_view backend, bool only_protection) const;
  /// Adds the routes of the backend's demands, newest first.
  void add_stripped_paths(std::string_view backend, StrippedPaths& out) const;
  [[nodiscard]] std::vector<std::string> backends() const;
  [[nodiscard]] std::vector<Saved> saved() const;
  /// Returns the protections that no task needs any more, and that stay because no command has ended them.
  [[nodiscard]] std::vector<Saved> kept() const;

 private:
  struct Demand : Saved {
    Claims claims{};
    std::string signature{};
    std::size_t tasks = 0;  // This counts only the chosen tasks.
    std::size_t stand_ins = 0;
    std::uint64_t first_change = 0;  // This is 0 until the demand has had a task.
    bool is_restored = false;
    bool is_dismissed = false;
    bool is_ending = false;
    bool is_canary = false;
    bool is_revoked = false;

    [[nodiscard]] bool is_idle() const { return tasks + stand_ins == 0; }
  };
  using List = std::vector<Demand>;  // The oldest demand comes first.

  static Demand make_demand(const Saved& saved);
  /// Returns true if a demand without a chosen task has lost the reason for which it applied.
  static bool is_superseded(const Demand& demand, const Choice& choice, const Tasks& tasks);
  [[nodiscard]] const List& list_of(std::string_view backend) const;

  std::map<std::string, List, std::less<>> by_backend_;
};

}  // namespace shoal::route
