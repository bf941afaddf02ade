#include "sidecar/routes/declared_routes.h"

#include <utility>

namespace shoal::sidecar {

bool DeclaredRoutes::put(Instant now, Key key, const route::Declaration& declaration, Stage stage) {
  auto known = entries_.find(key);
  if (known == entries_.end()) {
    if (is_full() || quota_.is_used_up(stage.token) || (declaration.empty() && !stage.is_on_trial)) return false;
    known = entries_.emplace(std::move(key), Entry{}).first;
    known->second.token = stage.token;
    quota_.add(stage.token);
  } else if (key.start_id != 0 && stage.seq <= known->second.seq) {
    known->second.heard_at = now;
    return false;
  }
  Entry& entry = known->second;
  entry.heard_at = now;
  entry.seq = stage.seq;
  if (entry.declaration == declaration && entry.former.has_value() == stage.is_on_trial) return false;
  entry.former = stage.is_on_trial ? std::optional(entry.declaration) : std::nullopt;
  entry.declaration = declaration;
  return true;
}

void DeclaredRoutes::carry_over(const Key& from, Key to) {
  const auto known = entries_.find(from);
  if (known != entries_.end() && !is_full()) entries_.insert_or_assign(std::move(to), known->second);
}

const DeclaredRoutes::Entry* DeclaredRoutes::entry_of(const TaskRecord& record) const {
  const auto found = entries_.find({std::string(record.node.view()), std::string(record.announcement->pool.view()),
                                    record.announcement->generation.start_id});
  return found == entries_.end() ? nullptr : &found->second;
}

const route::Declaration* DeclaredRoutes::find(const TaskRecord& record) const {
  const Entry* const entry = entry_of(record);
  return entry == nullptr ? nullptr : &entry->declaration;
}

std::optional<route::Declaration> DeclaredRoutes::former(const TaskRecord& record) const {
  const Entry* const entry = entry_of(record);
  return entry == nullptr ? std::nullopt : entry->former;
}

void DeclaredRoutes::sweep(Instant now, const Registry& registry) {
  // Routes can arrive before the sidecar has confirmed their task's announcement, so an entry without a task is kept
  // for this long. That is well above the 10 s that a confirmation query can take with all its retries.
  constexpr Duration kConfirmedWithin = 1min;
  std::erase_if(entries_, [&](const auto& entry) {
    const auto is_its = [&](std::uint32_t index) {
      const LastAnnouncement& last = registry[index].announcement;
      return last.is_of_start(entry.first.start_id) && last->pool == entry.first.backend && !last.has_departed();
    };
    const bool is_over = now - entry.second.heard_at > kConfirmedWithin &&
                         !registry.any_of_node(registry.find(entry.first.node), is_its);
    if (is_over) quota_.remove(entry.second.token);
    return is_over;
  });
}

}  // namespace shoal::sidecar
