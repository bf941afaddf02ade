// Decides who gets a route.
//
//   the route is                                a task's claim is
//   in the proxy's settings                     granted if they name the task's backend, otherwise refused
//   free, or the task's backend's               granted
//   another backend's, which has tasks          refused
//   another backend's, which has none           granted, once this proxy can be sure of that
//
// A backend's own lines may hold a password. So a route is refused to a backend that lacks a line of its present owner,
// or of the backend that is named after the route. The latter also guards it at a proxy that has lost its table.
//
// A backend's tasks may declare different options during a deployment. Unless they must agree on them, all get
// requests, and the route keeps its options for as long as a task declares them.
//
// Proxies that cannot hear each other may grant one route to two backends. The newer entry then wins, except where a
// proxy has seen the earlier owner keep its tasks all along: that proxy renews the earlier claim, and all follow it.
// It does the same if the route was removed by a proxy that could not see those tasks.
#pragma once

#include <cstdint>
#include <map>
#include <optional>
#include <set>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "route/route_table.h"

namespace shoal::route {

class Router {
 public:
  using TaskId = std::uint32_t;

  struct Rules {
    std::vector<std::string> domains;               // Empty: any host.
    Routes fixed;                                   // From the settings.
    std::string default_backend;                    // Its tasks without a route claim kAnyHost. Empty: nobody does.
    std::set<std::string, std::less<>> reserved{};  // No task may join these, nor any with kReservedPrefix.
  };
  /// The lines that HAProxy has for single backends, by backend.
  using BackendLines = std::map<std::string, std::set<std::string>, std::less<>>;
  struct Task {
    std::string backend;
    Declaration declaration;
    bool is_ready = false;  // It could take requests. Until then it claims nothing.
    friend bool operator==(const Task&, const Task&) = default;
  };
  struct Grant {
    std::vector<std::string> granted;
    std::string refusal;                 // Of the first route that is refused, with the fix.
    bool waits = false;                  // Some claim cannot be decided yet.
    bool is_admitted = true;             // It may get its backend's requests.
    std::vector<std::string> guarded{};  // The routes that are refused because its backend lacks their lines.
    bool has_pending_options = false;    // A granted route does not yet have the options that the task declares.
    friend bool operator==(const Grant&, const Grant&) = default;
  };
  /// An objection says why a route cannot be removed.
  struct Objection {
    std::string reason;      // It is empty if the route can be removed.
    bool is_needed = false;  // The settings or a task hold the route. Otherwise this proxy only knows too little.
  };
  /// What this proxy has heard so far.
  struct Knowledge {
    bool has_peers_routes = false;
    bool has_all_tasks = false;
    std::int64_t started_ms = INT64_MAX;  // Whoever has got a route since is known, even without has_all_tasks.
    friend bool operator==(const Knowledge&, const Knowledge&) = default;
  };

  /// An owner that another proxy has just named may have tasks that this one is still to hear of.
  static constexpr std::int64_t kNewOwnerWaitMs = 5000;

  // `now_ms` is Unix time.
  void set_rules(Rules rules);
  void set_lines(BackendLines lines);
  void set_knowledge(const Knowledge& knowledge);
  /// A task that lives, and whose backend lets it in.
  const Grant& set_task(std::int64_t now_ms, TaskId id, Task task);
  void remove_task(TaskId id);
  /// An entry from the map's file. Returns false if there is no room.
  bool load(std::string_view route, const Entry& entry) { return table_.put(route, entry); }
  /// Another proxy's entry.
  void merge(std::int64_t now_ms, std::string_view route, const Entry& theirs);
  /// An operator's command. Returns why it cannot be done, or nothing.
  [[nodiscard]] std::string remove_route(std::int64_t now_ms, std::string_view route);
  [[nodiscard]] Objection objection_to_removal(std::string_view route) const;

  /// Judges again what may have another outcome by now. Returns the tasks whose verdict has changed.
  [[nodiscard]] std::vector<TaskId> review(std::int64_t now_ms);
  /// Something has happened that `review` has to look at. Not while a table is being copied: it would be each page.
  [[nodiscard]] bool needs_review() const {
    return knowledge_.has_peers_routes && (must_review_all_ || (has_news_ && !unsettled_.empty()));
  }
  /// Time alone may change a verdict, so `review` is due now and then.
  [[nodiscard]] bool has_unsettled() const { return !unsettled_.empty(); }

  /// Null for a task that is not set.
  [[nodiscard]] const Grant* verdict(TaskId id) const;
  /// Returns null unless the task is set, and may get its backend's requests.
  [[nodiscard]] const Task* admitted_task(TaskId id) const;
  [[nodiscard]] Routes in_force() const;
  /// Grows with whatever changes `in_force` or the table.
  [[nodiscard]] std::uint64_t changes() const { return table_.changes() + rule_changes_; }
  /// Those that are admitted.
  [[nodiscard]] std::size_t tasks_of(std::string_view backend) const;
  /// Returns true if the backend `from` has a line that `to` lacks.
  [[nodiscard]] bool loses_lines(std::string_view from, std::string_view to) const;
  [[nodiscard]] const RouteTable& table() const { return table_; }
  [[nodiscard]] const Rules& rules() const { return rules_; }

 private:
  struct Claimant {
    Task task;
    Grant verdict;
  };
  /// What this proxy remembers of a route whose options differ from those of one of its tasks.
  struct OptionDispute {
    std::optional<TaskId> witness{};  // This task last declared the route's options. It saves a search of all tasks.
    bool has_rewritten = false;       // This proxy has already replaced the route's options once.
  };
  struct Backend {
    std::set<TaskId> tasks;
    std::int64_t has_tasks_since_ms = 0;
    std::map<std::string, OptionDispute> disputes{};  // The key is the route. Any change of the tasks clears this.
  };
  enum class Outcome : std::uint8_t { kHeld, kFree, kWaits, kRefused, kGuarded };
  struct Claim {
    Outcome outcome = Outcome::kRefused;
    std::string refusal{};
    bool bars_task = false;  // Its backend gets these requests in a form that the task does not expect.
  };

  [[nodiscard]] bool is_allowed(std::string_view route) const;
  [[nodiscard]] bool knows_tasks_of(const Entry& entry) const {
    return knowledge_.has_all_tasks || entry.since_ms >= knowledge_.started_ms;
  }
  [[nodiscard]] bool is_claimed(std::string_view route, const Backend& backend) const;
  /// Returns the backend whose lines the route would lose at `backend`, or nothing.
  [[nodiscard]] std::string guard_of(const std::string& route, const std::string& backend) const;
  [[nodiscard]] Claim weigh(std::int64_t now_ms, TaskId id, const std::string& route, const Target& wanted) const;
  /// Gives a route that the task holds the task's options, if it may. Returns false if that has to be tried again.
  [[nodiscard]] bool settle_options(std::int64_t now_ms, const std::string& route, const Task& task);
  /// Returns true if the route's backend has, or may have, a task that declares the entry's options.
  [[nodiscard]] bool are_options_wanted(std::int64_t now_ms, const std::string& route, const Entry& entry);
  [[nodiscard]] bool may_have_unknown_tasks(std::int64_t now_ms, const Entry& entry) const;
  [[nodiscard]] Grant judge(std::int64_t now_ms, TaskId id, const Task& task);
  void store(std::int64_t now_ms, TaskId id, Claimant& claimant, Grant verdict);
  void leave_backend(TaskId id, const std::string& backend);
  void write(std::int64_t now_ms, std::string_view route, const Target& target);

  Rules rules_;
  BackendLines lines_;
  Knowledge knowledge_;
  RouteTable table_;
  std::map<TaskId, Claimant> tasks_;
  std::map<std::string, Backend, std::less<>> backends_;            // Those with tasks.
  std::set<TaskId> unsettled_;                                      // Refused, or waiting.
  std::map<std::string, std::int64_t, std::less<>> new_owners_ms_;  // By backend: when a peer last gave it a route.
  std::uint64_t rule_changes_ = 0;
  bool has_news_ = false;
  bool must_review_all_ = false;
};

}  // namespace shoal::route
