#include "app/control/metrics.h"

#include <algorithm>
#include <array>

#include "reactor/process_info.h"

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
  out.gauge("shoal_build_info", "Always 1; the version and role are its labels.");
  out.value({{"version", version}, {"role", role}}, 1);
  const reactor::OwnUsage usage = reactor::own_usage();
  out.counter("process_cpu_seconds_total", "Processor time that shoal itself has used; not its worker or HAProxy.");
  out.seconds({}, usage.processor);
  out.gauge("process_resident_memory_bytes", "Memory that shoal has in RAM.");
  out.value(usage.resident_bytes);
  out.gauge("process_start_time_seconds", "When it was started, in Unix time.");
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
  out.gauge("shoal_members", "Members of the cluster that this one knows, itself too.");
  for (std::size_t role = 0; role < kRoles.size(); ++role) {
    for (std::size_t i = 0; i < kStatuses.size(); ++i) {
      out.value({{"role", kRoles[role]}, {"status", serf::to_text(kStatuses[i])}}, counts[role][i]);
    }
  }
  if (!gossip.is_on()) return;
  const swim::Counters& swim = node.swim().counters();
  out.counter("shoal_member_flaps_total", "Members that came back after they had been called failed.");
  out.value(node.counters().members_returned);
  out.gauge("shoal_gossip_health_score", "0 is well; it grows while this node misses answers, and makes it patient.");
  out.value(node.swim().health_score());
  out.gauge("shoal_gossip_reachable", "1 while nothing is known against the address that others are told.");
  out.value(gossip.unreachable().empty() ? 1 : 0);
  out.counter("shoal_gossip_probes_total", "Members asked whether they live.");
  out.value(swim.probes);
  out.counter("shoal_gossip_probes_failed_total", "Those that nobody got an answer to.");
  out.value(swim.probes_failed);
  out.counter("shoal_gossip_refutes_total", "How often this node had to say that it lives.");
  out.value(swim.refutes);
  const GossipDriver::Traffic& traffic = gossip.traffic();
  out.counter("shoal_gossip_bytes_total", "Gossip, without the headers below UDP and TCP.");
  out.value({{"proto", "udp"}, {"dir", "in"}}, traffic.udp_in);
  out.value({{"proto", "udp"}, {"dir", "out"}}, traffic.udp_out);
  out.value({{"proto", "tcp"}, {"dir", "in"}}, traffic.tcp_in);
  out.value({{"proto", "tcp"}, {"dir", "out"}}, traffic.tcp_out);
  out.counter("shoal_gossip_refused_total", "Gossip that came and was not used, by reason; bad_key: another key.");
  gossip.each_refusal([&out](std::string_view reason, std::uint64_t count) { out.value({{"reason", reason}}, count); });
}

}  // namespace shoal::app
