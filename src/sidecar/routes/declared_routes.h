// DeclaredRoutes stores the routes that tasks declare in their announcements or etcd keys. The routes are kept outside
// the sidecar's task records, because those records have a fixed size and most sidecars use no routes.
#pragma once

#include <cstdint>
#include <map>
#include <optional>
#include <string>

#include "base/quota.h"
#include "route/route.h"
#include "sidecar/tasks/registry.h"

namespace shoal::sidecar {

class DeclaredRoutes {
 public:
  explicit DeclaredRoutes(std::size_t capacity) : capacity_(capacity), quota_(capacity) {}

  struct Key {
    std::string node;
    std::string backend;
    // Identifies one run of a task that uses gossip. The id is 0 for an etcd key.
    std::uint64_t start_id = 0;
    friend auto operator<=>(const Key&, const Key&) = default;
  };

  /// A Stage says where a declaration stands among those of one run of a task.
  struct Stage {
    std::uint64_t seq = 0;  // Of two announcements, the one with the higher number counts. An etcd key has no number.
    bool is_on_trial = false;  // True if a reload has changed the routes, and may yet undo that.
    std::uint64_t token = 0;   // This is the id of the task's token, which may have half of the table, or 0.
  };

  /// Returns true if the call added or changed an entry.
  bool put(Instant now, Key key, const route::Declaration& declaration, Stage stage);
  /// Call this when a key in etcd becomes known by another name, so that a trial of its routes goes on.
  void carry_over(const Key& from, Key to);
  /// Returns the task's routes, or null if they are not stored, as happens when the table was full.
  [[nodiscard]] const route::Declaration* find(const TaskRecord& record) const;
  /// Returns the task's previous declaration while it is on trial, or an empty one if that is unknown.
  [[nodiscard]] std::optional<route::Declaration> former(const TaskRecord& record) const;
  /// Removes the entries that match no task in `registry`. Recent entries are kept, because their tasks may be about to
  /// be registered.
  void sweep(Instant now, const Registry& registry);
  [[nodiscard]] bool is_full() const { return entries_.size() >= capacity_; }

 private:
  struct Entry {
    route::Declaration declaration;
    Instant heard_at{};
    std::uint64_t seq = 0;
    std::optional<route::Declaration> former{};
    std::uint64_t token = 0;
  };

  [[nodiscard]] const Entry* entry_of(const TaskRecord& record) const;

  std::size_t capacity_;
  Quota quota_;
  std::map<Key, Entry> entries_;
};

}  // namespace shoal::sidecar
