// History plays random operations on the routes of two services, and tells a Router about each step as the proxy does.
#pragma once

#include <algorithm>
#include <array>
#include <cstdint>
#include <map>
#include <optional>
#include <string>
#include <utility>
#include <vector>

#include "base/rng.h"
#include "route/inheritance.h"
#include "route/proxy_map.h"
#include "route/resolve.h"
#include "route/route_map.h"
#include "route/router.h"

namespace shoal::route::history {

enum class Operation : std::uint8_t { kStart, kStop, kReload, kFailedReload, kDeployment, kRollback, kCount };

/// Returns true if the routes and the map, which the router updates in parts, equal those that all facts give at once.
inline bool is_up_to_date(const Router& router) {
  const Routes all = resolve(router.facts()).routes;
  return router.in_force() == all && router.map() == proxy_map_entries(all);
}

class History {
 public:
  /// The seed alone decides the operations. If `restarts` is true, the proxy restarts after some of their steps, and
  /// hears from the tasks in a random order.
  History(std::uint64_t seed, bool restarts) : rng_(seed), noise_(~seed), restarts_(restarts) { start(true); }

  /// Plays one operation to its end, and lets a minute pass.
  Operation play() {
    auto operation = static_cast<Operation>(rng_.below(static_cast<std::uint64_t>(Operation::kCount)));
    const std::string backend = rng_.one_in(3) ? "shop" : "web";
    const Declaration declaration = any_declaration();
    const auto task =
        std::find_if(tasks_.begin(), tasks_.end(), [&](const auto& one) { return one.second.backend == backend; });
    // A service has one task between two operations, because two that disagree are served in the order of their starts.
    if (task == tasks_.end()) {
      operation = Operation::kStart;
      add_task(backend, declaration, Role::kChosen,
               choices_[backend].has_rule ? *choices_[backend].chosen.begin() : "");
    } else if (operation <= Operation::kStop) {
      operation = Operation::kStop;
      stop(task->first);
    } else if (operation <= Operation::kFailedReload) {
      reload(task->first, declaration, operation == Operation::kReload);
    } else {
      deploy(task->first, declaration, operation == Operation::kDeployment);
    }
    pass_minute();
    // A task that lacks one of its routes would take it at some later moment.
    for (const auto& [id, each] : std::map(tasks_)) {
      if (router_.verdict(id)->refusal.empty()) continue;
      stop(id);
      is_plain_ = false;
    }
    return operation;
  }

  [[nodiscard]] std::string routes() const {
    std::string out;
    for (const auto& [route, target] : router_.in_force())
      out += route + ">" + target.backend + "(" + target.options.text() + ") ";
    return out;
  }
  [[nodiscard]] std::string owners() const {
    const Routes& in_force = router_.in_force();
    std::string out;
    for (const char* const route : kRoutes) {
      const auto* const serving = serving_route(in_force, route);
      out += (serving == nullptr ? "-" : serving->second.backend) + " ";
    }
    return out;
  }
  /// Returns false if the last operation has also stopped a task whose route was refused.
  [[nodiscard]] bool take_is_plain() { return std::exchange(is_plain_, true); }
  /// Names a page that a worker has asked to protect, and that a client could reach without a password.
  [[nodiscard]] const std::string& leak() const { return leak_; }
  [[nodiscard]] bool was_always_up_to_date() const { return was_up_to_date_; }
  [[nodiscard]] const std::string& story() const { return story_; }

 private:
  static constexpr std::array<const char*, 6> kRoutes = {"a.com", "a.com/x", "a.com/x/y", "b.com", "b.com/x", "c.com"};

  Declaration any_declaration() {
    constexpr std::array<const char*, 9> kOptions = {
        "", "", "auth=a", "2.auth=a", "2.auth=a", "plain_http=true", "max_body=1K", "2.timeout=5s", "2.rate_limit=5/m"};
    const std::size_t first = rng_.below(kRoutes.size());
    const std::size_t second = (first + 1 + rng_.below(kRoutes.size() - 1)) % kRoutes.size();
    const bool strips = rng_.one_in(5);
    return {std::string(kRoutes[first]) + " " + kRoutes[second],
            Options(strips, kOptions[rng_.below(kOptions.size())])};
  }

  void start(bool knows_all_tasks) {
    started_ms_ = ++now_ms_;
    router_.set_rules({.default_backend = "shoal", .applies_options = true, .auth_names = {"a"}});
    router_.set_knowledge({true, knows_all_tasks, started_ms_});
  }

  void restart() {
    story_ += "restart; ";
    const MapFile saved = parse_map_file(map_file_text({}, router_.table(), router_.demands())).value();
    router_ = Router();
    for (const auto& [route, entry] : saved.entries) router_.load(route, entry);
    for (const Demands::Saved& demand : saved.demands) router_.load(demand);
    start(false);
    std::vector<TaskId> ids;
    for (const auto& [id, task] : tasks_) ids.insert(noise_.one_in(2) ? ids.begin() : ids.end(), id);
    for (const TaskId id : ids) {
      Task& task = tasks_[id];
      if (task.former) task.former = Declaration();
      router_.set_task(++now_ms_, id, task);
      settle();
    }
    router_.set_knowledge({true, false, started_ms_, Names()});
    settle();
  }

  void settle() {
    for (int round = 0; round < 3; ++round) {
      static_cast<void>(router_.review(++now_ms_));
      for (const auto& [backend, versions] : router_.versions()) {
        if (!choices_[backend].has_rule) continue;
        router_.follow(now_ms_, backend, choices_[backend]);
        if (router_.demands().has_ending(backend)) router_.end_demands(backend);
      }
      router_.tidy(now_ms_);
    }
    was_up_to_date_ = was_up_to_date_ && is_up_to_date(router_);
  }

  void pass_minute() {
    now_ms_ += 60'000;
    router_.set_knowledge({true, true, started_ms_});
    settle();
  }

  void step(const std::string& what) {
    story_ += what + "; ";
    settle();
    if (restarts_ && noise_.one_in(4)) restart();
    // A proxy that has just started passes no route to another backend, and the commands wait for that.
    if (std::any_of(tasks_.begin(), tasks_.end(),
                    [this](const auto& one) { return router_.verdict(one.first)->waits; }))
      pass_minute();
    for (const auto& [id, task] : tasks_) {
      if (router_.admitted_task(id) != nullptr && router_.protected_from(id)) look_for_leak(task, task.declaration);
    }
    if (old_worker_) look_for_leak(*old_worker_, old_worker_->declaration);
  }

  void look_for_leak(const Task& task, const Declaration& declaration) {
    const Routes& in_force = router_.in_force();
    const Claims claims = claims_of(declaration);
    for (const char* const page : kRoutes) {
      const auto* const serving = serving_route(in_force, page);
      if (serving == nullptr || serving->second.backend != task.backend) continue;
      if (options_for(claims, page).is_on(kAuth) && !serving->second.options.is_on(kAuth)) leak_ = page;
    }
  }

  static std::string text_of(const Declaration& declaration) {
    return declaration.routes + " " + declaration.options.text();
  }

  TaskId add_task(const std::string& backend, const Declaration& declaration, Role role, const std::string& version) {
    const TaskId id = ++last_id_;
    tasks_[id] = {backend, declaration, true, role, version, choices_[backend].revision};
    router_.set_task(++now_ms_, id, tasks_[id]);
    step("start " + backend + " " + version + " " + text_of(declaration));
    return id;
  }

  void stop(TaskId id) {
    const std::string name = tasks_[id].backend + " " + tasks_[id].version;
    router_.remove_task(id);
    tasks_.erase(id);
    step("stop " + name);
  }

  void announce(TaskId id, const Declaration& declaration, bool is_on_trial) {
    Task& task = tasks_[id];
    task.former = is_on_trial ? std::optional(task.declaration) : std::nullopt;
    task.declaration = declaration;
    router_.set_task(++now_ms_, id, task);
    step(task.backend + (is_on_trial ? " tries " : " keeps ") + text_of(declaration));
  }

  void reload(TaskId id, const Declaration& wanted, bool passes) {
    const Task before = tasks_[id];
    if (wanted == before.declaration || !would_grant(before.backend, wanted)) return;
    old_worker_ = before;
    announce(id, wanted, true);
    if (!passes) announce(id, before.declaration, true);
    old_worker_.reset();
    announce(id, passes ? wanted : before.declaration, false);
  }

  /// Returns false if the running task of the other backend has one of the routes, or its backend has kept one.
  [[nodiscard]] bool would_grant(const std::string& backend, const Declaration& wanted) const {
    const std::vector<ClaimedRoute> routes = claims_of(wanted).routes;
    return std::none_of(routes.begin(), routes.end(), [&](const ClaimedRoute& claimed) {
      const Entry* const entry = router_.table().find(claimed.route);
      return entry != nullptr && entry->target.backend != backend && router_.tasks_of(entry->target.backend) > 0;
    });
  }

  void choose(const std::string& backend, const std::string& version, Role of_others) {
    Choice& choice = choices_[backend] = {static_cast<std::uint64_t>(now_ms_ += 100), true, {version}};
    for (auto& [id, task] : tasks_) {
      if (task.backend != backend) continue;
      if (task.version.empty()) task.version = version;
      task.role = task.version == version ? Role::kChosen : of_others;
      task.revision = choice.revision;
      if (task.role == Role::kRolledBack) choice.rolled_back.insert(task.version);
      router_.set_task(now_ms_, id, task);
    }
    step("choose " + backend + " " + version);
  }

  void deploy(TaskId old, Declaration wanted, bool passes) {
    const Task before = tasks_[old];
    // Two versions run side by side only if they agree on strip_prefix.
    wanted.options = Options(before.declaration.options.strips_prefix(), wanted.options.pairs());
    if (!would_grant(before.backend, wanted)) return;
    const std::string old_version = before.version.empty() ? "v=0" : before.version;
    const std::string version = "v=" + std::to_string(last_id_);
    choose(before.backend, old_version, Role::kStandby);
    const TaskId fresh = add_task(before.backend, wanted, Role::kStandby, version);
    if (router_.admitted_task(fresh) == nullptr) return stop(fresh);
    choose(before.backend, version, Role::kStandby);
    if (!passes) choose(before.backend, old_version, Role::kRolledBack);
    stop(passes ? old : fresh);
  }

  Rng rng_;
  Rng noise_;
  const bool restarts_;
  Router router_;
  std::int64_t now_ms_ = 1000;
  std::int64_t started_ms_ = 0;
  std::map<TaskId, Task> tasks_;
  std::map<std::string, Choice> choices_;
  std::optional<Task> old_worker_;  // This is what the worker that a reload may bring back has asked for.
  TaskId last_id_ = 0;
  bool is_plain_ = true;
  bool was_up_to_date_ = true;
  std::string leak_;
  std::string story_;
};

}  // namespace shoal::route::history
