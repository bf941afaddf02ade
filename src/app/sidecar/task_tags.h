// TaskTags looks up the tags of the tasks (instances of the user's server) that the sidecar beside HAProxy knows. The
// tags come from gossip, or from the value of the task's etcd key. Until either source has reported a task, the tags
// saved in the state file are used.
#pragma once

#include <map>
#include <memory>
#include <optional>
#include <span>
#include <string>
#include <string_view>

#include "app/gossip/gossip_driver.h"
#include "app/sidecar/etcd_source.h"
#include "sidecar/policy/share_rules.h"

namespace shoal::app {

class TaskTags final : public sidecar::TagSource {
 public:
  /// `etcd` is null if the sidecar does not use etcd.
  TaskTags(const GossipDriver& gossip, const std::unique_ptr<EtcdSource>& etcd) : gossip_(gossip), etcd_(etcd) {}

  /// Stores a task's tags from the state file. Call this before the task's server is restored in sidecar::Core.
  void remember(std::string_view node, Tags tags) { remembered_[std::string(node)] = std::move(tags); }

  [[nodiscard]] std::optional<std::string_view> find(const sidecar::TaskRecord& task,
                                                     std::string_view name) const override;
  [[nodiscard]] sidecar::Prospect prospect_of(const sidecar::TaskRecord& node, std::string_view backend,
                                              bool is_default) const override;
  [[nodiscard]] bool has_healthy_worker(const sidecar::TaskRecord& task) const override;
  /// Returns the task's tags, excluding shoal's built-in tags.
  [[nodiscard]] Tags of(const sidecar::TaskRecord& task) const;
  /// Returns the sidecar's own tags. The setting haproxy.prefer names one of them, such as a zone, and favours tasks
  /// with the same value.
  [[nodiscard]] std::span<const config::Tag> of_sidecar() const { return gossip_.operator_tags(); }

 private:
  [[nodiscard]] const serf::Member* member_of(const sidecar::TaskRecord& task) const;
  [[nodiscard]] const Tags* remembered(const sidecar::TaskRecord& task) const;

  const GossipDriver& gossip_;
  const std::unique_ptr<EtcdSource>& etcd_;
  std::map<std::string, Tags, std::less<>> remembered_;
};

}  // namespace shoal::app
