#include "gossip/contact.h"

#include "gossip/join_gate.h"

namespace shoal::gossip {
namespace {

bool has_sidecar_role(const serf::Member& member) { return member.role() == MemberRole::kSidecar; }

bool waits_at_gate(const serf::Member& member) {
  return has_sidecar_role(member) && wire::tag_value(member.meta(), "state") == kStateJoining;
}

}  // namespace

Contact contact_of(const serf::Node& node, bool is_sidecar) {
  Contact contact;
  for (const serf::Slot slot : node.members().slots()) {
    const serf::Member& member = node.members()[slot];
    if (member.status != serf::Status::kAlive || member.name == node.name()) continue;
    ++contact.members_alive;
    contact.has_peer = contact.has_peer || is_sidecar || has_sidecar_role(member);
    contact.has_settled_member = contact.has_settled_member || !waits_at_gate(member);
  }
  return contact;
}

}  // namespace shoal::gossip
