// Implements Node's observer mode, in which a command talks to the cluster without becoming a member. To broadcast, an
// observer sends the message to a few members, which gossip it. To query, it contacts every member directly, because a
// NAT or firewall lets in responses only from addresses that the observer has sent to.
#include "serf/node.h"

namespace shoal::serf {
namespace {

// A broadcast goes to this many random members, so that it survives a lost datagram or a dead member.
constexpr std::size_t kHandOverTo = 3;
// A query goes out in bursts with pauses between them, so that the responses do not overflow the socket's buffer.
constexpr std::size_t kFanOutBurst = 64;
constexpr Duration kFanOutPause = 10ms;
// A query to all members is sent several times in case datagrams are lost. Members ignore the duplicates.
constexpr std::uint32_t kFanOutPasses = 3;
constexpr Duration kFanOutRepeat = 400ms;

}  // namespace

bool Node::is_other_alive(const Member& member) const {
  return (member.status == Status::kAlive || member.status == Status::kLeaving) && member.name != name();
}

void Node::hand_over(Bytes message) {
  if (last_partner_.port != 0) static_cast<void>(swim_.send_user_by_stream(now_, last_partner_, message, out_->net));
  InlineVector<Slot, kHandOverTo> picks;
  swim::draw_slots(members_.slots(), kHandOverTo, rng_, picks,
                   [this](Slot slot) { return is_other_alive(members_[slot]); });
  for (const Slot pick : picks) swim_.send_user(now_, members_[pick].destination(), message, out_->net);
}

void Node::ask_directly(Bytes message, std::span<const std::string_view> nodes) {
  for (const std::string_view node : nodes) {
    const Member* const member = members_.get(node);
    if (member != nullptr && is_other_alive(*member)) swim_.send_user(now_, member->destination(), message, out_->net);
  }
  if (!nodes.empty()) return;
  SHOAL_ASSERT(fan_out_->message.assign(message));
  fan_out_->next = 0;
  fan_out_->passes_left = kFanOutPasses;
  advance_fan_out();
}

void Node::advance_fan_out() {
  FanOut& fan = *fan_out_;
  const std::span<const Slot> slots = members_.slots();
  for (std::size_t sent = 0; fan.next < slots.size() && sent < kFanOutBurst; ++fan.next) {
    const Member& member = members_[slots[fan.next]];
    if (!is_other_alive(member)) continue;
    swim_.send_user(now_, member.destination(), fan.message.view(), out_->net);
    ++sent;
  }
  if (fan.next < slots.size()) {
    fan.due = now_ + kFanOutPause;
    return;
  }
  fan.next = 0;
  fan.due = --fan.passes_left > 0 ? now_ + kFanOutRepeat : kNever;
}

// Records a member that left or failed a while ago. A state sync (push/pull) carries the name of such a member but no
// address. The observer still needs the entry, so that the `force-leave` command can find the member.
void Node::observe_gone(std::string_view node, LamportTime ltime, bool left) {
  if (node.empty() || node.size() > swim::kNameBytesMax || members_.find(node) != kNoSlot) return;
  Text evicted;
  const Slot slot = members_.insert(texts_.intern(node), evicted);
  if (slot == kNoSlot) return;
  members_[slot].status = left ? Status::kLeft : Status::kFailed;
  members_[slot].status_ltime = ltime;
  members_[slot].gone_since = now_;
}

}  // namespace shoal::serf
