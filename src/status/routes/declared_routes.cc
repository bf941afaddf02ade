#include "status/routes/declared_routes.h"

#include <algorithm>
#include <utility>

namespace shoal::status {

bool DeclaredRoutes::put(Instant now, Key key, const route::Declaration& declaration, Stage stage) {
  // A trial has two declarations, or a few more if reloads follow each other closely.
  constexpr std::size_t kFormerMax = 4;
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
  if (entry.declaration == declaration && entry.former.empty() != stage.is_on_trial) return false;
  if (!stage.is_on_trial) {
    entry.former.clear();
  } else if (std::find(entry.former.begin(), entry.former.end(), entry.declaration) == entry.former.end()) {
    // The first one stays, because the task may go back to it.
    if (entry.former.size() == kFormerMax) entry.former.erase(entry.former.begin() + 1);
    entry.former.push_back(entry.declaration);
  }
  entry.declaration = declaration;
  return true;
}

void DeclaredRoutes::carry_over(const Key& from, Key to) {
  const auto known = entries_.find(from);
  if (known != entries_.end() && !is_full()) entries_.insert_or_assign(std::move(to), known->second);
}

const DeclaredRoutes::Entry* DeclaredRoutes::entry_of(const sidecar::TaskRecord& record) const {
  const auto found = entries_.find({std::string(record.node.view()), std::string(record.announcement->pool.view()),
                                    record.announcement->generation.start_id});
  return found == entries_.end() ? nullptr : &found->second;
}

const route::Declaration* DeclaredRoutes::find(const sidecar::TaskRecord& record) const {
  const Entry* const entry = entry_of(record);
  return entry == nullptr ? nullptr : &entry->declaration;
}

std::vector<route::Declaration> DeclaredRoutes::former(const sidecar::TaskRecord& record) const {
  const Entry* const entry = entry_of(record);
  return entry == nullptr ? std::vector<route::Declaration>() : entry->former;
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
    const bool is_over = now - entry.second.heard_at > kConfirmedWithin &&
                         !registry.any_of_node(registry.find(entry.first.node), is_its);
    if (is_over) quota_.remove(entry.second.token);
    return is_over;
  });
}

}  // namespace shoal::status
