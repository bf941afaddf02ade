// Demands remembers which route options the tasks of each backend have declared, so that the strictest of them apply.
//
// The route table cannot do this alone. It has one set of options for each route, which any proxy may overwrite, and no
// entry for a route from the settings. Besides, every task of a backend gets the requests of all routes that lead to
// that backend. A password that a task demands must therefore protect those routes too, even if the task has not
// claimed them.
//
// A demand outlives its last task, because a stopping task keeps getting requests until another one is ready. It is
// also saved with the routes, because HAProxy keeps its servers while the proxy restarts.
#pragma once

#include <cstddef>
#include <cstdint>
#include <functional>
#include <map>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "route/demand_index.h"

namespace shoal::route {

class Demands {
 public:
  /// A Saved demand is a backend's name with one declaration of its tasks.
  using Saved = std::pair<std::string, Declaration>;

  /// Counts a task with this declaration. Returns true if it is the first. The caller must then advance
  /// Router::changes() to `change`.
  bool add(std::string_view backend, const Declaration& declaration, std::uint64_t change);
  /// Stops counting such a task. The demand still applies until retire() is called.
  void release(std::string_view backend, const Declaration& declaration);
  /// Adds a demand that was saved before the proxy started.
  void restore(const Saved& saved);
  /// Forgets the backend's demands that have no task, and returns true if there were any. The tasks of a restored
  /// demand may not have been heard from yet, so such a demand stays unless `knows_all_tasks` is true.
  bool retire(std::string_view backend, bool knows_all_tasks);

  /// Returns the `change` that was given when the demand got its first task.
  [[nodiscard]] std::uint64_t first_change(std::string_view backend, const Declaration& declaration) const;
  /// Returns true if the backend has a demand with protection.
  [[nodiscard]] bool protects(std::string_view backend) const;
  /// Returns an index for each backend that has demands.
  [[nodiscard]] DemandIndexes indexes() const;
  [[nodiscard]] std::vector<std::string> backends() const;
  [[nodiscard]] std::vector<Saved> saved() const;

 private:
  struct Demand {
    Declaration declaration;
    Claims claims;
    std::size_t tasks = 0;
    std::uint64_t first_change = 0;
    bool is_restored = false;
  };
  using List = std::vector<Demand>;  // The oldest demand comes first.

  static Demand make_demand(const Declaration& declaration);
  [[nodiscard]] const List& list_of(std::string_view backend) const;

  std::map<std::string, List, std::less<>> by_backend_;
};

}  // namespace shoal::route
