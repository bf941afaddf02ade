#include "status/routes/declared_routes.h"

#include <utility>

namespace shoal::status {

bool DeclaredRoutes::put(Instant now, Key key, const route::Declaration& declaration) {
  const auto known = entries_.find(key);
  if (known == entries_.end()) return !is_full() && entries_.emplace(std::move(key), Entry{declaration, now}).second;
  known->second.heard_at = now;
  return key.start_id == 0 && std::exchange(known->second.declaration, declaration) != declaration;
}

const route::Declaration* DeclaredRoutes::find(const sidecar::TaskRecord& record) const {
  const auto found = entries_.find({std::string(record.node.view()), std::string(record.announcement->pool.view()),
                                    record.announcement->generation.start_id});
  return found == entries_.end() ? nullptr : &found->second.declaration;
}

void DeclaredRoutes::sweep(Instant now, const sidecar::Registry& registry) {
  // Routes can arrive before the sidecar has confirmed their task's announcement, so an entry without a task is kept
  // for this long. That is well above the 10 s that a confirmation query can take with all its retries.
  constexpr Duration kConfirmedWithin = 1min;
  std::erase_if(entries_, [&](const auto& entry) {
    const auto is_its = [&](std::uint32_t index) {
      const sidecar::LastAnnouncement& last = registry[index].announcement;
      return last.is_of_start(entry.first.start_id) && last->pool == entry.first.backend && !last.has_departed();
    };
    return now - entry.second.heard_at > kConfirmedWithin &&
           !registry.any_of_node(registry.find(entry.first.node), is_its);
  });
}

}  // namespace shoal::status
