#include "app/control/metrics.h"

#include <algorithm>
#include <array>

#include "reactor/process/process_info.h"

namespace shoal::app {
namespace {

constexpr std::array<std::string_view, 3> kRoles = {"task", "sidecar", "other"};
constexpr std::array kStatuses = {serf::Status::kAlive, serf::Status::kLeaving, serf::Status::kLeft,
                                  serf::Status::kFailed};

std::size_t role_of(const serf::Member& member) {
  const std::string_view role = wire::tag_value(member.meta(), "role");
  const auto* const found = std::find(kRoles.begin(), kRoles.end() - 1, role);
  return static_cast<std::size_t>(found - kRoles.begin());
}

}  // namespace

void measure_process(admin::Exposition& out, std::string_view role, std::string_view version, std::int64_t started_ms) {
  out.gauge("shoal_build_info", "Constant 1, labelled with the version and role.");
  out.value({{"version", version}, {"role", role}}, 1);
  const reactor::OwnUsage usage = reactor::own_usage();
  out.counter("process_cpu_seconds_total", "Total CPU time in seconds, excluding the worker and HAProxy.");
  out.seconds({}, usage.processor);
  out.gauge("process_resident_memory_bytes", "Resident memory size in bytes.");
  out.value(usage.resident_bytes);
  out.gauge("process_start_time_seconds", "Process start time in Unix seconds.");
  out.seconds({}, std::chrono::milliseconds(started_ms));
}

void measure_gossip(admin::Exposition& out, const GossipDriver& gossip) {
  const serf::Node& node = gossip.node();
  std::array<std::array<std::uint64_t, kStatuses.size()>, kRoles.size()> counts{};
  for (const serf::Slot slot : node.members().slots()) {
    const serf::Member& member = node.members()[slot];
    const auto* const status = std::find(kStatuses.begin(), kStatuses.end(), member.status);
    if (status != kStatuses.end()) ++counts[role_of(member)][static_cast<std::size_t>(status - kStatuses.begin())];
  }
  out.gauge("shoal_members", "Known cluster members, including this node.");
  for (std::size_t role = 0; role < kRoles.size(); ++role) {
    for (std::size_t i = 0; i < kStatuses.size(); ++i) {
      out.value({{"role", kRoles[role]}, {"status", serf::to_text(kStatuses[i])}}, counts[role][i]);
    }
  }
  if (!gossip.is_on()) return;
  const swim::Counters& swim = node.swim().counters();
  out.counter("shoal_member_flaps_total", "Members that rejoined after being declared failed.");
  out.value(node.counters().members_returned);
  out.gauge("shoal_gossip_health_score", "Local health score; 0 is healthy, higher values lengthen probe timeouts.");
  out.value(node.swim().health_score());
  out.gauge("shoal_gossip_reachable", "Whether this host still has its advertised address.");
  out.value(gossip.unreachable().empty() ? 1 : 0);
  out.counter("shoal_gossip_probes_total", "Probes sent.");
  out.value(swim.probes);
  out.counter("shoal_gossip_probes_failed_total", "Probes without a direct or indirect ack.");
  out.value(swim.probes_failed);
  out.counter("shoal_gossip_refutes_total", "Suspicions refuted.");
  out.value(swim.refutes);
  const GossipDriver::Traffic& traffic = gossip.traffic();
  out.counter("shoal_gossip_bytes_total", "Gossip payload bytes sent and received.");
  out.value({{"proto", "udp"}, {"dir", "in"}}, traffic.udp_in);
  out.value({{"proto", "udp"}, {"dir", "out"}}, traffic.udp_out);
  out.value({{"proto", "tcp"}, {"dir", "in"}}, traffic.tcp_in);
  out.value({{"proto", "tcp"}, {"dir", "out"}}, traffic.tcp_out);
  out.counter("shoal_gossip_refused_total", "Gossip messages dropped, by reason.");
  gossip.each_refusal([&out](std::string_view reason, std::uint64_t count) { out.value({{"reason", reason}}, count); });
}

}  // namespace shoal::app
