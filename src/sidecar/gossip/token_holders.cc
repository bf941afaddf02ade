#include "sidecar/gossip/token_holders.h"

#include <string>
#include <utility>

namespace shoal::sidecar {

std::optional<std::uint64_t> TokenHolders::token_of_server(std::string_view node) const {
  // Node names with this prefix are reserved for tasks from etcd. Return an id that no token has, so that no gossip
  // member can take such a name.
  if (node.starts_with(kKeyNodePrefix)) return ~std::uint64_t{0};
  const std::uint32_t first = registry_.find(node);
  const auto has_server = [this](std::uint32_t index) {
    return registry_[index].has_server() && !registry_[index].announcement.has_departed();
  };
  if (first == Registry::kNone || !registry_.any_of_node(first, has_server)) return std::nullopt;
  return registry_[first].token;
}

void TokenHolders::poll(std::uint64_t revocations, bool has_read_haproxy) {
  if (std::exchange(revocations_seen_, revocations) != revocations) dismiss_unwelcome();
  // If a task were forgotten before its server is seen, that server would be kept for a while as an unknown one.
  if (!has_read_haproxy) return;
  for (const std::string& name : std::exchange(dismissed_, {})) {
    if (!hooks_.is_member(name)) hooks_.tell_sidecar({name, {}, MemberStatus::kReaped, false, false, {}});
  }
}

void TokenHolders::dismiss_unwelcome() {
  for (std::uint32_t index = 0; index < registry_.size(); ++index) {
    const TaskRecord& task = registry_[index];
    if (!task.used || task.by_key || task.is_further() || !token_of_server(task.node.view())) continue;
    const bool is_welcome = task.token != 0 && !hooks_.is_revoked(task.token);
    if (is_welcome || hooks_.is_member(task.node.view())) continue;
    const std::string name(task.node.view());
    const Endpoint address{task.membership.address(), task.peer.endpoint.port};
    hooks_.tell_sidecar({name, address, MemberStatus::kLeft, true, true, {}, task.token});
    dismissed_.push_back(name);
  }
}

}  // namespace shoal::sidecar
