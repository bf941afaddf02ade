// DeclaredRoutes stores the routes that tasks declare in their announcements or etcd keys. The routes are kept outside
// the sidecar's task records, because those records have a fixed size and most sidecars use no routes.
#pragma once

#include <cstdint>
#include <map>
#include <string>

#include "route/route.h"
#include "sidecar/tasks/registry.h"

namespace shoal::status {

class DeclaredRoutes {
 public:
  explicit DeclaredRoutes(std::size_t capacity) : capacity_(capacity) {}

  struct Key {
    std::string node;
    std::string backend;
    // Identifies one run of a task that uses gossip. Such a task cannot change its routes during a run. The id is 0 for
    // an etcd key, whose routes may change.
    std::uint64_t start_id = 0;
    friend auto operator<=>(const Key&, const Key&) = default;
  };

  /// Returns true if the call added or changed an entry.
  bool put(Instant now, Key key, const route::Declaration& declaration);
  /// Returns the task's routes, or null if they are not stored, as happens when the table was full.
  [[nodiscard]] const route::Declaration* find(const sidecar::TaskRecord& record) const;
  /// Removes the entries that match no task in `registry`. Recent entries are kept, because their tasks may be about to
  /// be registered.
  void sweep(Instant now, const sidecar::Registry& registry);
  [[nodiscard]] bool is_full() const { return entries_.size() >= capacity_; }

 private:
  struct Entry {
    route::Declaration declaration;
    Instant heard_at{};
  };

  std::size_t capacity_;
  std::map<Key, Entry> entries_;
};

}  // namespace shoal::status
