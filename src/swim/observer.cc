// An observer's table: a copy of what members say in push/pulls. It probes nobody and suspects nobody.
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
  // A member may have changed its tags and left between two push/pulls.
  const Slot known = members_.find(node.name);
  if (!is_gone || known == kNoSlot || node.incarnation > members_[known].incarnation) {
    apply_alive(AliveNews{.message = {node.incarnation, node.name, node.addr, node.port, node.meta, node.vsn},
                          .from_datagram = false,
                          .local = false});
  }
  const Slot slot = members_.find(node.name);
  if (slot == kNoSlot || members_[slot].gone() || is_about_another_address(node)) return;
  members_[slot].state_change = now_;  // Of a living one: when it was last mentioned.
  if (is_gone) apply_dead({node.incarnation, node.name, state == State::kLeft ? node.name : options_.name.view()});
}

// Members forget the dead after gossip_to_the_dead, so an observer that was cut off for so long has missed some deaths.
// Not sooner: the partner may be a new member that knows few yet.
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
