// Maintains the member table of an observer, which is a node that watches the cluster without joining it. An observer
// copies the table from members in push/pulls (full state exchanges), and does no failure detection of its own.
#include "swim/core.h"

namespace shoal::swim {

std::optional<Endpoint> Core::allowed_sender() {
  if (allowed(sender_.addr)) return sender_;
  refuse_foreign(sender_, Refusal::kNotAllowed);
  return std::nullopt;
}

void Core::observe_node(const wire::NodeState& node) {
  if (node.state > static_cast<std::uint8_t>(State::kLeft)) return refuse(Refusal::kMalformed);
  if (node.name == options_.name.view()) return;
  const auto state = static_cast<State>(node.state);
  const bool is_gone = state == State::kDead || state == State::kLeft;
  // Apply a newer incarnation (version of the member's state) even if the member is gone, because the member may have
  // changed its tags and then left between two push/pulls.
  const Slot known = members_.find(node.name);
  if (!is_gone || known == kNoSlot || node.incarnation > members_[known].incarnation) {
    apply_alive(AliveNews{.message = {node.incarnation, node.name, node.addr, node.port, node.meta, node.vsn},
                          .from_datagram = false,
                          .local = false});
  }
  const Slot slot = members_.find(node.name);
  if (slot == kNoSlot || members_[slot].gone() || is_about_another_address(node)) return;
  // For a live member, an observer uses this field to record when a push/pull last listed the member.
  members_[slot].state_change = now_;
  if (is_gone) apply_dead({node.incarnation, node.name, state == State::kLeft ? node.name : options_.name.view()});
}

// Marks as dead the members that no push/pull has listed for the period `gossip_to_the_dead`. The cluster forgets dead
// members after that period, so an observer that was disconnected may never be told of a death. A shorter absence
// proves nothing, because a push/pull may come from a new member whose table is still incomplete.
void Core::forget_unmentioned() {
  for (const Slot slot : members_.slots()) {
    const Record& record = members_[slot];
    if (slot == self_ || record.gone() || now_ - record.state_change <= options_.timing.gossip_to_the_dead) continue;
    const Text node = record.name;
    apply_dead({record.incarnation, node.view(), options_.name.view()});
  }
  reap();
}

}  // namespace shoal::swim
