#include "sidecar/runtime/long_holds.h"

#include <algorithm>

namespace shoal::sidecar {
namespace {

// packaging/hold.lua lets requests wait at an empty backend until a deadline. At this interval, the sidecar moves the
// deadline a few seconds into the future. With a much longer interval, the deadline would pass between renewals.
constexpr Duration kLongHoldRenewalGap = 1s;
// A task that is starting within this time of another task's clean stop is assumed to replace it, so requests wait for
// it. A much shorter time would fail requests during a slow restart.
constexpr Duration kSuccessorStartsWithin = 1min;

bool has_just_stopped(Instant now, const TaskRecord& task) {
  return task.stopped_at != kNever && now - task.stopped_at < kSuccessorStartsWithin;
}

using NewNodes = InlineVector<std::uint32_t, 64>;

/// Returns the tasks that have joined the cluster, but have not announced a server since they last started.
NewNodes find_new_nodes(const Registry& registry) {
  NewNodes nodes;
  for (std::uint32_t i = 0; i < registry.size() && !nodes.full(); ++i) {
    if (registry.is_new_start(registry[i])) nodes.push_back(i);
  }
  return nodes;
}

}  // namespace

bool LongHolds::has_successor(const TaskRecord& task, std::span<const std::uint32_t> nodes) const {
  const TagSource* const tags = shared_.shares.tag_source();
  const bool is_default = task.announcement->pool == shared_.options.registry.default_pool;
  return tags != nullptr && std::any_of(nodes.begin(), nodes.end(), [&](std::uint32_t index) {
           return tags->prospect_of(shared_.registry[index], task.announcement->pool, is_default) ==
                  Prospect::kStarting;
         });
}

void LongHolds::renew(Instant now) {
  if (now < next_deadline()) return;
  renew_at_ = now + kLongHoldRenewalGap;
  const Registry& registry = shared_.registry;
  records_.erase_if(
      [&](std::uint32_t i) { return !registry[i].is_expected_back() && !has_just_stopped(now, registry[i]); });
  const NewNodes nodes = find_new_nodes(registry);
  InlineVector<std::string_view, 64> extended;
  for (std::size_t i = 0; i < records_.size() && !extended.full(); ++i) {
    const TaskRecord& task = registry[records_[i]];
    const std::string_view name = task.announcement->pool;
    if (std::find(extended.begin(), extended.end(), name) != extended.end()) continue;
    if (!task.is_expected_back() && !has_successor(task, {nodes.begin(), nodes.size()})) continue;
    const auto backend = haproxy::BackendName::parse(name);
    if (backend && variables_.extend_hold(*backend)) extended.push_back(name);
  }
}

}  // namespace shoal::sidecar
