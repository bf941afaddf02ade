#include "app/sidecar/task_tags.h"

#include "admin/servers.h"
#include "admin/states.h"
#include "haproxy/words.h"

namespace shoal::app {

const serf::Member* TaskTags::member_of(const sidecar::TaskRecord& task) const {
  return task.by_key || !gossip_.started() ? nullptr : gossip_.members().get(task.node.view());
}

const Tags* TaskTags::remembered(const sidecar::TaskRecord& task) const {
  const auto found = remembered_.find(task.node.view());
  if (found == remembered_.end()) return nullptr;
  if (!task.by_key || task.is_remembered()) return &found->second;
  // If the task's etcd key was deleted before this sidecar started, only the state file has its tags.
  const bool was_never_read = task.membership.status() == MemberStatus::kFailed && etcd_ != nullptr &&
                              !etcd_->tag_of(task.node.view(), {}).has_value();
  return was_never_read ? &found->second : nullptr;
}

std::optional<std::string_view> TaskTags::find(const sidecar::TaskRecord& task, std::string_view name) const {
  if (const serf::Member* const member = member_of(task)) return wire::tag_value(member->meta(), name);
  if (const Tags* const tags = remembered(task)) {
    for (const auto& [key, value] : *tags) {
      if (key == name) return value;
    }
    return std::string_view();
  }
  if (task.by_key && etcd_ != nullptr) return etcd_->tag_of(task.node.view(), name);
  return std::nullopt;
}

sidecar::Prospect TaskTags::prospect_of(const sidecar::TaskRecord& node, std::string_view backend,
                                        bool is_default) const {
  const auto tag = [&](std::string_view name) { return find(node, name).value_or(std::string_view()); };
  const std::string_view backends = tag(admin::kBackendsTag);
  const bool joins =
      haproxy::is_one_of(backend, backends) || (is_default && haproxy::is_one_of(admin::kDefaultBackend, backends));
  if (!joins || tag("state") != word_of(admin::TaskState::kStarting)) return sidecar::Prospect::kNone;
  return tag(admin::kFailureTag).empty() ? sidecar::Prospect::kStarting : sidecar::Prospect::kFailing;
}

bool TaskTags::has_healthy_worker(const sidecar::TaskRecord& task) const {
  return !task.by_key && find(task, "state") == word_of(admin::TaskState::kReady);
}

Tags TaskTags::of(const sidecar::TaskRecord& task) const {
  Tags tags;
  if (const serf::Member* const member = member_of(task)) {
    static_cast<void>(wire::for_each_tag(member->meta(), [&tags](std::string_view name, std::string_view value) {
      if (!admin::is_own_tag(name)) tags.emplace_back(name, value);
    }));
    return tags;
  }
  if (const Tags* const from_file = remembered(task)) return *from_file;
  return task.by_key && etcd_ != nullptr ? etcd_->tags_of(task.node.view()) : tags;
}

}  // namespace shoal::app
