#include "sidecar/rotation/suspect_probes.h"

#include <algorithm>

namespace shoal::sidecar {
namespace {

constexpr Duration kRetryWhenConnectsFull = 1s;
constexpr Duration kLifelineProbeMin = 5ms;
constexpr Duration kIntervalWhileUnsure = 100ms;
constexpr Duration kIntervalWhileAwaited = 500ms;
// A server that stops deletes its key first and exits soon after. Until that is seen it counts as missing, and the next
// one that stops may be held for it.
constexpr Duration kKeyOwnerStopsWithin = 60s;

/// No later answer would change anything.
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
  constexpr Duration kPerServer = 10ms;  // A hundred connects a second in all.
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
  // It would be open if its task answered, so the end of a partition is to be seen soon.
  const bool is_awaited = decision.hold == Hold::kSuspended || (decision.is_kept() && server.gaps.is_check_stopped());
  if (silences > 0 && is_awaited) usual = kIntervalWhileAwaited;
  // Without HAProxy's check only these probes tell a lost packet from a host that is gone.
  const bool is_unsure = silences > 0 && silences < ProbeHistory::kSilencesForDoubt && !server.observed().has_check;
  if (is_unsure && decision.is_kept()) usual = kIntervalWhileUnsure;
  const TaskRecord* const task = task_of(server, registry_);
  if (task == nullptr) return usual;
  // A killed task's lifeline may end a moment before its port closes, so early answers say little: the interval is as
  // long as the time from the end of the lifeline to the last answer.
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
    probe.add(now, ConnectResult::kRefused);  // HAProxy has no address to send requests to either.
    return schedule_.plan_all();
  }
  probe.connect = connects_.ask(Connect::Before::kLeaving, {row, instance}, endpoint);
  if (probe.connect == 0) schedule_.plan_all_at(now + kRetryWhenConnectsFull);
}

void SuspectProbes::on_result(Instant now, std::uint32_t row, const Connect& connect, ConnectResult result) {
  Server& server = table_[row];
  schedule_.plan(row);
  server.probe.connect = 0;
  if (same_place(endpoint_of(server, registry_), connect.place)) server.probe.add(now, result);  // Else it has moved.
}

}  // namespace shoal::sidecar
