#include "app/sidecar/token_holders.h"

#include <string>
#include <utility>

namespace shoal::app {

TokenHolders::TokenHolders(GossipDriver& gossip, const sidecar::Registry& registry, TellSidecar tell)
    : gossip_(gossip), registry_(registry), tell_(std::move(tell)) {
  gossip.trust()->set_server_tokens([this](std::string_view node) { return token_of_server(node); });
}

std::optional<trust::TokenId> TokenHolders::token_of_server(std::string_view node) const {
  // Such names belong to etcd's keys. No token has this id, so no member gets such a name.
  if (node.starts_with(sidecar::kKeyNodePrefix)) return ~trust::TokenId{0};
  const std::uint32_t first = registry_.find(node);
  const auto has_server = [this](std::uint32_t index) {
    return registry_[index].has_server() && !registry_[index].announcement.has_departed();
  };
  if (first == sidecar::Registry::kNone || !registry_.any_of_node(first, has_server)) return std::nullopt;
  return registry_[first].token;
}

void TokenHolders::poll(bool has_read_haproxy) {
  dismiss_unwelcome();
  // If a task were forgotten before its server is seen, that server would be kept for a while as an unknown one.
  if (!has_read_haproxy) return;
  for (const std::string& name : std::exchange(dismissed_, {})) {
    if (gossip_.members().get(name) == nullptr) tell_({name, {}, MemberStatus::kReaped, false, false, {}});
  }
}

void TokenHolders::dismiss_unwelcome() {
  const TrustDriver& trust = *gossip_.trust();
  const std::uint64_t revocations = trust.ledger().revocations();
  if (trust.guard().options().reports_only || std::exchange(revocations_seen_, revocations) == revocations) return;
  for (std::uint32_t index = 0; index < registry_.size(); ++index) {
    const sidecar::TaskRecord& task = registry_[index];
    if (!task.used || task.by_key || task.is_further() || !token_of_server(task.node.view())) continue;
    const bool is_welcome = task.token != 0 && !trust.ledger().is_revoked(task.token);
    if (is_welcome || gossip_.members().get(task.node.view()) != nullptr) continue;
    const std::string name(task.node.view());
    const Endpoint address{task.membership.address(), task.peer.endpoint.port};
    tell_({name, address, MemberStatus::kLeft, true, true, {}, task.token});
    dismissed_.push_back(name);
  }
}

}  // namespace shoal::app
