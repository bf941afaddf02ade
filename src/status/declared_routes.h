// The routes that tasks have announced, or that their keys in etcd hold. They are kept beside the sidecar's records,
// which are of a fixed size and which most sidecars have without routes.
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
    std::uint64_t start_id = 0;  // 0 for a key of etcd, whose routes may change. A task's stay as they first came.
    friend auto operator<=>(const Key&, const Key&) = default;
  };

  /// True if that is news.
  bool put(Instant now, Key key, const route::Declaration& declaration);
  /// Null if there was no room for them.
  [[nodiscard]] const route::Declaration* find(const sidecar::TaskRecord& record) const;
  /// Forgets those that no record has, and that none is about to get.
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
