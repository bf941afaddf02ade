#include "app/control/membership_api.h"

#include <algorithm>
#include <string>
#include <vector>

namespace shoal::app {
namespace {

using admin::ApiReply;
using admin::ApiRequest;

std::vector<std::string_view> member_names(const serf::Members& members) {
  std::vector<std::string_view> out;
  for (const Slot slot : members.slots()) out.push_back(members[slot].name.view());
  return out;
}

admin::Member describe_member(const serf::Node& node, const serf::Member& member) {
  admin::Member out;
  if (const auto round_trip = node.round_trip(member.name.view())) {
    const std::int64_t us = std::chrono::duration_cast<std::chrono::microseconds>(*round_trip).count();
    out.rtt_us = static_cast<std::uint32_t>(std::min<std::int64_t>(us, UINT32_MAX));
  }
  out.name = std::string(member.name.view());
  out.addr = std::string(to_text(member.endpoint().addr).view());
  out.port = member.endpoint().port;
  out.status.decode(serf::to_text(member.status));
  static_cast<void>(wire::for_each_tag(
      member.meta(), [&out](std::string_view key, std::string_view value) { out.tags.emplace_back(key, value); }));
  const swim::Versions v = member.versions();
  out.protocol = {v[0], v[1], v[2]};
  out.delegate = {v[3], v[4], v[5]};
  return out;
}

admin::KeysAnswer describe_keys(const serf::KeyTally& tally) {
  admin::KeysAnswer out;
  out.nodes = static_cast<std::uint32_t>(tally.nodes());
  out.answered = static_cast<std::uint32_t>(tally.answered());
  for (const serf::KeyCount& count : tally.keys()) {
    out.keys.push_back({std::string(count.key.view()), count.nodes, count.primary});
  }
  for (const serf::KeyMessage& message : tally.messages()) {
    out.errors.push_back({std::string(message.node.view()), std::string(message.text.view())});
  }
  return out;
}

/// Hides the tags by which commands such as `shoal deploy` would take a member without a token for a task or a proxy.
void mark_as_unproven(admin::Member& member) {
  if (member.role() == MemberRole::kOther) return;
  member.tags = {{std::string(kRoleTag), "unproven"}};
}

/// A proxy with tokens lists what members have told it themselves, followed by the other members that gossip knows.
std::vector<admin::Member> list_members(const GossipDriver& gossip) {
  std::vector<admin::Member> out;
  const serf::Members& rumours = gossip.node().members();
  const bool checks_tokens = gossip.trust() != nullptr && gossip.trust()->guard().options().is_proxy();
  const serf::Members& members = checks_tokens ? gossip.members() : rumours;
  for (const Slot slot : members.slots()) {
    if (gossip.is_observer() && gossip.is_on() && members[slot].name == gossip.name()) continue;
    out.push_back(describe_member(gossip.node(), members[slot]));
  }
  for (const Slot slot : checks_tokens ? rumours.slots() : std::span<const Slot>()) {
    if (members.get(rumours[slot].name.view()) != nullptr) continue;
    mark_as_unproven(out.emplace_back(describe_member(gossip.node(), rumours[slot])));
  }
  return out;
}

void run_key_operation(GossipDriver& gossip, serf::KeyOperation operation, Bytes key, ApiReply reply) {
  const std::string warning = operation == serf::KeyOperation::kInstall ? gossip.key_change_warning() : "";
  const auto done = [reply, warning](const serf::KeyTally& tally) {
    admin::KeysAnswer answer = describe_keys(tally);
    answer.warning = warning;
    reply.json(to_json(answer));
  };
  if (!gossip.key_operation(operation, key, done)) {
    reply.fail(409, "another key operation is in progress; try again in a few seconds");
  }
}

admin::ApiDispatcher::Handler key_change_handler(GossipDriver& gossip, serf::KeyOperation operation) {
  return [&gossip, operation](const ApiRequest& request, ApiReply reply) {
    run_key_operation(gossip, operation, as_bytes(request.body_as<admin::DecodedKey>().bytes), reply);
  };
}

/// The name may also be that of an absent sidecar that is no member here, because it went before this node joined, or
/// because only etcd knows it.
void force_member_to_leave(GossipDriver& gossip, HaproxyDirectory& haproxies, const admin::ForceLeaveRequest& request,
                           ApiReply reply) {
  const bool is_member = gossip.is_on() && gossip.node().members().get(request.name) != nullptr;
  if (request.name == gossip.name() || (is_member && !gossip.force_leave(request.name, request.prune))) {
    return reply.fail(409, "a node cannot force itself to leave; stop it with SIGTERM instead");
  }
  haproxies.dismiss(request.name, [&gossip, is_member, name = request.name, reply](bool was_known,
                                                                                   const std::string& error) {
    if (!error.empty()) return reply.fail(503, error);
    if (is_member || was_known) return reply.done();
    if (gossip.is_on()) return reply.fail(404, cli::unknown_name_error(name, member_names(gossip.node().members())));
    reply.fail(409, "no sidecar in etcd has this name; " + std::string(GossipDriver::kOffText) + " for other members");
  });
}

void send_user_event(GossipDriver& gossip, const admin::EventRequest& event, ApiReply reply) {
  if (!gossip.user_event(event.name, as_bytes(event.payload), event.coalesce)) {
    return reply.fail(400, "an event is limited to 512 bytes, which leaves about 470 for its name and payload");
  }
  reply.done();
}

}  // namespace

void handle_membership(admin::ApiDispatcher& api, GossipDriver& gossip, HaproxyDirectory& haproxies) {
  api.handle("/v1/members",
             [&gossip](const ApiRequest&, ApiReply reply) { reply.json(to_json(list_members(gossip))); });
  api.handle("/v1/keys", [&gossip](const ApiRequest&, ApiReply reply) {
    run_key_operation(gossip, serf::KeyOperation::kList, {}, reply);
  });
  api.handle("/v1/keys/install", key_change_handler(gossip, serf::KeyOperation::kInstall));
  api.handle("/v1/keys/use", key_change_handler(gossip, serf::KeyOperation::kUse));
  api.handle("/v1/keys/remove", key_change_handler(gossip, serf::KeyOperation::kRemove));
  api.handle("/v1/force-leave", [&gossip, &haproxies](const ApiRequest& request, ApiReply reply) {
    force_member_to_leave(gossip, haproxies, request.body_as<admin::ForceLeaveRequest>(), reply);
  });
  api.handle("/v1/event", [&gossip](const ApiRequest& request, ApiReply reply) {
    send_user_event(gossip, request.body_as<admin::EventRequest>(), reply);
  });
}

cli::ResolvedTask resolve_among(const serf::Members& members, std::string_view name,
                                std::span<const admin::Server> servers) {
  std::vector<std::string_view> alive;
  for (const Slot slot : members.slots()) {
    if (members[slot].status == serf::Status::kAlive) alive.push_back(members[slot].name.view());
  }
  return cli::resolve_task(name, member_names(members), servers, alive);
}

}  // namespace shoal::app
