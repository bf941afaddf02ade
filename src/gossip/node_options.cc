#include "gossip/node_options.h"

#include "base/check.h"
#include "swim/timing.h"

namespace shoal::gossip {
namespace {

constexpr std::size_t kMembersAlone = 16;

swim::Timing timing_of(const config::Gossip& gossip) {
  swim::Timing t = gossip.profile == config::Profile::kLan   ? swim::lan_timing()
                   : gossip.profile == config::Profile::kWan ? swim::wan_timing()
                                                             : swim::local_timing();
  const config::Timing& own = gossip.timing;
  t.probe_interval = own.probe_interval.value_or(t.probe_interval);
  t.probe_timeout = own.probe_timeout.value_or(t.probe_timeout);
  t.gossip_interval = own.gossip_interval.value_or(t.gossip_interval);
  t.push_pull_interval = own.push_pull_interval.value_or(t.push_pull_interval);
  t.tcp_timeout = own.tcp_timeout.value_or(t.tcp_timeout);
  t.gossip_to_the_dead = own.dead_gossip_time.value_or(t.gossip_to_the_dead);
  t.suspicion_mult = own.suspicion_mult.value_or(t.suspicion_mult);
  t.suspicion_max_mult = own.suspicion_max_mult.value_or(t.suspicion_max_mult);
  t.gossip_nodes = own.gossip_nodes.value_or(t.gossip_nodes);
  t.retransmit_mult = own.retransmit_mult.value_or(t.retransmit_mult);
  t.indirect_checks = own.indirect_checks.value_or(t.indirect_checks);
  t.awareness_max = own.awareness_max.value_or(t.awareness_max);
  return t;
}

}  // namespace

std::size_t members_max(const config::Gossip& gossip) { return gossip.enabled ? gossip.members_max : kMembersAlone; }

serf::NodeOptions node_options(const config::Config& config, const Endpoint& advertise) {
  serf::NodeOptions options;
  SHOAL_ASSERT(options.swim.name.assign(config.node.name));
  options.swim.advertise = advertise;
  options.swim.members_max = members_max(config.gossip);
  if (!config.gossip.enabled) return options;
  options.swim.timing = timing_of(config.gossip);
  options.swim.inbound_streams_max = kInboundStreams;
  options.swim.outbound_streams_max = kOutboundStreams;
  SHOAL_ASSERT(options.swim.label.assign(config.gossip.label));
  options.reap_after = config.gossip.reap_after;
  options.describes_updates = config.role == config::Role::kSidecar;
  return options;
}

serf::SeedOptions seed_options(const config::Config& config) {
  serf::SeedOptions options;
  options.seeds = config.gossip.join.size();
  // This is the longest interval between attempts to join the addresses in gossip.join. It bounds how long two separate
  // parts of a cluster take to find each other.
  options.keep_interval = config.role == config::Role::kSidecar ? 30s : 60s;
  return options;
}

}  // namespace shoal::gossip
