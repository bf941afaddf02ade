// The tags of the tasks that the core has records of: a member's from gossip, a key's from its value, and until either
// has spoken, those of the state file.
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
  /// `etcd` is null where it is no source.
  TaskTags(const GossipDriver& gossip, const std::unique_ptr<EtcdSource>& etcd) : gossip_(gossip), etcd_(etcd) {}

  /// Before the core is told of that server of the state file.
  void remember(std::string_view node, Tags tags) { remembered_[std::string(node)] = std::move(tags); }

  [[nodiscard]] std::optional<std::string_view> find(const sidecar::TaskRecord& task,
                                                     std::string_view name) const override;
  [[nodiscard]] bool is_starting_for(const sidecar::TaskRecord& node, std::string_view backend) const override;
  /// Without shoal's own.
  [[nodiscard]] Tags of(const sidecar::TaskRecord& task) const;
  /// The sidecar's, with which haproxy.prefer compares them.
  [[nodiscard]] std::span<const config::Tag> of_sidecar() const { return gossip_.operator_tags(); }

 private:
  [[nodiscard]] const serf::Member* member_of(const sidecar::TaskRecord& task) const;
  [[nodiscard]] const Tags* remembered(const sidecar::TaskRecord& task) const;

  const GossipDriver& gossip_;
  const std::unique_ptr<EtcdSource>& etcd_;
  std::map<std::string, Tags, std::less<>> remembered_;
};

}  // namespace shoal::app
