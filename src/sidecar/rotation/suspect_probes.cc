#include "sidecar/rotation/suspect_probes.h"

#include <algorithm>

namespace shoal::sidecar {
namespace {

// Every running probe ends within this time (Connect::kDeadline), which makes room for new probes.
constexpr Duration kRetryWhenConnectsFull = 1s;
// These three short intervals apply while a server's removal or return waits for the next probe, so they add directly
// to that delay. interval() describes each case.
constexpr Duration kLifelineProbeMin = 5ms;
constexpr Duration kIntervalWhileUnsure = 100ms;
constexpr Duration kIntervalWhileAwaited = 500ms;
// A service that stops deletes its etcd key first and exits soon after. We probe it often for this long, to notice the
// exit early. Until then, its server still counts towards the backend's size. A percentage of that size must stay in
// rotation (haproxy.removal_floor), so the next server that stops might not be allowed to leave.
constexpr Duration kKeyOwnerStopsWithin = 60s;

/// Returns true if no further probe could change the decision about the server.
bool is_final(const Server& server) {
  const Decision& decision = server.decision();
  const bool is_deleted = decision.goal == Goal::kAbsent && !server.observed().present;
  return server.probe.refused() || (is_deleted && decision.hold != Hold::kSuspended);
}

}  // namespace

Probe SuspectProbes::result(Instant now, const Server& server) {
  const ProbeHistory& probe = server.probe;
  if (!probe.answered || (now - probe.at > kValidFor && !is_final(server))) return Probe::kUnknown;
  if (probe.connected()) return Probe::kAccepts;
  return probe.refused() || probe.at - probe.silent_since >= ProbeHistory::kSilenceMax ? Probe::kDead : Probe::kSilent;
}

Duration SuspectProbes::quick_interval(std::size_t servers, Duration usual) {
  constexpr Duration kLeast = 250ms;
  constexpr Duration kPerServer = 10ms;  // This allows 100 probes per second in total.
  return std::min(usual, std::max(kLeast, kPerServer * static_cast<int>(servers)));
}

void SuspectProbes::add_known_silence(Instant now, Server& server) const {
  if (server.probe.answered || !server.task.has_record()) return;
  const TaskRecord& task = registry_[server.task.record()];
  if (task.silence.is_silent() && same_place(server.last_known().address, task.endpoint())) {
    server.probe.add(now, ConnectResult::kTimedOut);
  }
}

Duration SuspectProbes::interval(Instant now, const Server& server) const {
  const Decision& decision = server.decision();
  const std::uint32_t silences = server.probe.silences;
  Duration usual = decision.is_kept() ? kIntervalWhileOpen : kIntervalWhileClosed;
  // Probe more often if the server only needs a reply from its task to serve again, so that we notice the end of a
  // network partition quickly.
  const bool is_awaited = decision.hold == Hold::kSuspended || (decision.is_kept() && server.gaps.is_check_stopped());
  if (silences > 0 && is_awaited) usual = kIntervalWhileAwaited;
  // If HAProxy has no health check, only repeated probes can distinguish a lost packet from a dead host.
  const bool is_unsure = silences > 0 && silences < ProbeHistory::kSilencesForDoubt && !server.observed().has_check;
  if (is_unsure && decision.is_kept()) usual = kIntervalWhileUnsure;
  const TaskRecord* const task = task_of(server, registry_);
  if (task == nullptr) return usual;
  // `cut_since` is when the task's TCP connection with the sidecar (its lifeline) closed. A killed task's port may stay
  // open a moment longer, so an early success means little. Probe again soon, and back off exponentially.
  if (task->cut_since != kNever)
    return std::clamp<Duration>(server.probe.at - task->cut_since, kLifelineProbeMin, usual);
  const Instant gone_since = task->membership.gone_since();
  if (!task->by_key || gone_since == kNever || now >= gone_since + kKeyOwnerStopsWithin) return usual;
  return quick_interval(table_.used(), usual);
}

void SuspectProbes::probe_if_due(Instant now, std::uint32_t row, std::uint8_t instance) {
  Server& server = table_[row];
  ProbeHistory& probe = server.probe;
  if (probe.connect != 0 || is_final(server)) return;
  const Instant due = probe.answered ? probe.at + interval(now, server) : now;
  if (now < due) return schedule_.plan_all_at(due);
  const Endpoint endpoint = endpoint_of(server, registry_);
  if (endpoint.port == 0 || endpoint.addr.empty()) {
    // Without an address, the server is as unusable as if it refused connections.
    probe.add(now, ConnectResult::kRefused);
    return schedule_.plan_all();
  }
  probe.connect = connects_.ask(Connect::Before::kLeaving, {row, instance}, endpoint);
  if (probe.connect == 0) schedule_.plan_all_at(now + kRetryWhenConnectsFull);
}

void SuspectProbes::on_result(Instant now, std::uint32_t row, const Connect& connect, ConnectResult result) {
  Server& server = table_[row];
  schedule_.plan(row);
  server.probe.connect = 0;
  // Ignore the result if the server's address has changed since the probe began.
  if (same_place(endpoint_of(server, registry_), connect.place)) server.probe.add(now, result);
}

}  // namespace shoal::sidecar
