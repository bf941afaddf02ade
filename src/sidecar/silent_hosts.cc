// Implements SilentHosts, which detects hosts that have stopped responding. A task is "suspected" while the sidecar
// probes it with TCP connects, and "silent" once they have all gone unanswered. A task's "lifeline" is its idle TCP
// connection to the sidecar, which the kernel monitors with keep-alives.
#include "sidecar/silent_hosts.h"

#include <algorithm>

namespace shoal::sidecar {
namespace {

// This timeout applies to the rapid probes. They are at least 100 ms apart, so about four per task are open at once.
constexpr Duration kQuickProbeTimeout = 400ms;
// After a suspicion is cleared, wait this long before raising it again. Its cause may persist on a live host, for
// example if only the gossip port is blocked.
constexpr Duration kSuspectAgainAfter = 1s;
// A server that has been suspected for this long is not relied on to take retried requests. The time cannot be zero,
// because every routine probe makes a healthy server suspected until it responds.
constexpr Duration kOverdueAfter = 500ms;
// Routine probes continue for this long after HAProxy's last traffic. That bridges gaps between requests, yet lets an
// idle sidecar rest.
constexpr Duration kTrafficLasts = 30s;
// A host that stays silent is probed at most this often. The same limit applies to extra reads of HAProxy's server
// table.
constexpr Duration kSlowGapMin = 1s;
// In a large cluster, the time between probes of a silent host grows with the number of probed hosts, and the time
// between table reads with the number of servers. That limits the cost to 25 probes and 500 table rows a second.
constexpr Duration kSlowGapPerHost = 40ms;
constexpr Duration kReadGapPerServer = 2ms;
// Aborting the requests that are stuck on a silent host is tried several times, because a HAProxy reload may lose the
// command.
constexpr std::uint8_t kAbortsMax = 3;

/// Returns true if the server has had a failure that a silent host would explain.
bool has_failed(const Server& server) {
  return server.fails_check() || server.probe.silent_since != kNever || server.traffic().last().retries > 0 ||
         server.ejection.is_active();
}

/// Returns true if the server is in rotation, or on standby with weight 0. A standby server still gets sticky clients,
/// and may be given traffic at any time.
bool is_open_to_clients(const Server& server) {
  if (!server.used || !server.task.has_record()) return false;
  return server.observed().in_rotation() ||
         (server.rotation.standby() == Standby::kWithoutWeight && server.is_on_standby());
}

/// Returns true if the task's server is in maintenance only because its version has 0% of the traffic. HAProxy runs no
/// health checks on such a server, yet it gets requests as soon as that percentage is raised.
bool stands_by_in_maintenance(Core& core, const TaskRecord& record) {
  for (std::size_t proxy = 0; proxy < core.proxies(); ++proxy) {
    const Server* const server = core.instance(proxy).find(record);
    if (server != nullptr && server->rotation.standby() == Standby::kInMaintenance) return true;
  }
  return false;
}

}  // namespace

SilentHosts::SilentHosts(Core& core, Solicits& solicits)
    : core_(core), registry_(core.registry()), solicits_(solicits), watched_(registry_.capacity()) {}

void SilentHosts::on_lifeline(Instant now, std::uint32_t first, Instant quiet_since) {
  const bool is_quiet = quiet_since != kNever;
  Lifeline& lifeline = registry_[first].silence.lifeline_;
  lifeline = is_quiet ? std::max(lifeline, Lifeline::kQuiet) : Lifeline::kAnswers;
  registry_.each_of_node(first, [&](std::uint32_t index) {
    const TaskRecord& record = registry_[index];
    // The packet that ended the silence may just be the FIN of a dead task, so the task must confirm that it is alive.
    if (!is_quiet && record.silence.is_silent()) {
      registry_.endpoints().doubt(now, index, Endpoints::Doubt::kEverywhere);
      // Cancel the pending query to the task, whose next retry may be seconds away, so that a new query goes out at
      // once.
      solicits_.stop(first);
    }
    if (!is_quiet) return dismiss(now, index);
    if (record.is_present() && now >= record.silence.next_at_ + kSuspectAgainAfter) suspect(now, index, quiet_since);
  });
}

void SilentHosts::on_probe_result(Instant now, std::uint32_t index, const Endpoint& to, ConnectResult result) {
  --open_probes_;
  TaskRecord& record = registry_[index];
  const bool has_answered = result == ConnectResult::kConnected || result == ConnectResult::kRefused;
  if (!has_answered || !record.has_server() || !same_place(to, record.endpoint())) return;
  const std::uint32_t first = record.is_further() ? record.first : index;
  if (is_lifeline(record, Lifeline::kQuiet)) registry_[first].silence.lifeline_ = Lifeline::kBlocked;
  const GossipPeer& peer = registry_[first].peer;
  // After a silence, the task must confirm that it still owns the address. That holds even if the connect was refused,
  // because a new host may have the address and start listening before the next probe.
  if (record.silence.is_silent() && !registry_.claim_of(record).has_just_waited(now))
    registry_.endpoints().doubt(now, index, Endpoints::Doubt::kEverywhere);
  if (!record.silence.is_silent() || !peer.may_speak || !peer.is_shoal) return dismiss(now, index);
  // Another host may have taken the address, so the server returns only when the task itself responds to a query.
  record.silence.aborts_left_ = 0;
  solicits_.want(first, true);
}

void SilentHosts::dismiss(Instant now, std::uint32_t index) {
  Silence& silence = registry_[index].silence;
  if (silence.stage_ == Stage::kNone) return;
  silence.next_at_ = now;
  if (silence.end()) registry_.on_silence_changed(index);
  watched_.erase(index);
  if (watched_.empty()) next_at_ = next_round_at_;
}

void SilentHosts::suspect(Instant now, std::uint32_t index, Instant since) {
  TaskRecord& record = registry_[index];
  Silence& silence = record.silence;
  // Without `verify = "connect"` or a lifeline, failed probes prove nothing, because the sidecar may never have been
  // able to reach the task.
  const bool can_be_judged = core_.options().policy.verify || has_lifeline(record);
  if (silence.stage_ != Stage::kNone || !record.has_server() || !can_be_judged) return;
  if (!may_have_requests(record) && !stands_by_in_maintenance(core_, record)) return;
  silence.stage_ = Stage::kSuspected;
  silence.probes_ = 0;
  silence.since_ = std::max(since, silence.next_at_);
  next_at_ = silence.next_at_ = now;
  watched_.insert(index);
}

bool SilentHosts::on_tick(Instant now, Effects& out) {
  bool has_traffic = false;
  bool has_new_table = false;
  for (std::size_t i = 0; i < core_.proxies(); ++i) {
    const Instant traffic_at = core_.session(i).traffic_at();
    has_traffic =
        has_traffic || core_.session(i).has_old() || (traffic_at != kNever && now < traffic_at + kTrafficLasts);
    has_new_table = has_new_table || (core_.compared_at(i) != kNever && core_.compared_at(i) > scanned_at_);
  }
  const bool is_scan_due = has_traffic ? next_round_at_ == kNever || now >= next_round_at_ : has_new_table;
  const bool reads_sooner = is_scan_due && scan(now, has_traffic);
  if (!has_traffic) next_round_at_ = kNever;

  next_at_ = next_round_at_;
  watched_.erase_if([&](std::uint32_t index) {
    Silence& silence = registry_[index].silence;
    if (silence.stage_ == Stage::kSuspected && now >= silence.next_at_) advance_suspected(now, index, out);
    if (silence.is_silent() && now >= silence.next_at_) advance_silent(now, index, out);
    if (silence.stage_ == Stage::kNone) return true;
    if (silence.is_silent()) silence.silent_until_ = silence.next_at_;
    next_at_ = earlier(next_at_, silence.next_at_);
    return false;
  });
  return reads_sooner || registry_.has_changed();
}

/// Searches HAProxy's server tables for failures that make a task suspected, and starts the routine probes. Returns
/// true if it asked for a table to be read sooner. It does so for tasks without a lifeline, whose failures may show
/// nowhere else.
bool SilentHosts::scan(Instant now, bool has_traffic) {
  bool reads_sooner = false;
  scanned_at_ = now;
  next_round_at_ = now + kRoundInterval;
  for (std::size_t proxy = 0; proxy < core_.proxies(); ++proxy) {
    HaproxyInstance& instance = core_.instance(proxy);
    std::size_t serving = 0;
    std::size_t without_lifeline = 0;
    for (const Server& server : instance.table().rows()) {
      if (!server.used || !server.task.has_record()) continue;
      const TaskRecord& task = registry_[server.task.record()];
      serving += server.observed().in_rotation() ? 1 : 0;
      if (has_lifeline(task) && task.is_present()) continue;
      without_lifeline += server.observed().in_rotation() ? 1 : 0;
      if (!has_failed(server) || now < task.silence.next_at_ + kSuspectAgainAfter) continue;
      suspect(now, server.task.record(), now - Connect::kDeadline);
    }
    if (!has_traffic) continue;
    if (without_lifeline <= kRoundServersMax) probe_round(now, proxy, serving <= kRoundServersMax);
    if (without_lifeline == 0) continue;
    instance.read_table_within(std::max(kSlowGapMin, kReadGapPerServer * static_cast<int>(serving)));
    reads_sooner = true;
  }
  return reads_sooner;
}

/// Starts a routine probe of each server, which finds a silent host sooner than the kernel's once-a-second keep-alive.
/// A worker is probed only if HAProxy's health check is a plain connect too, which shows that the worker tolerates
/// empty connections.
void SilentHosts::probe_round(Instant now, std::size_t proxy, bool includes_lifelines) {
  const HaproxyInstance& instance = core_.instance(proxy);
  std::size_t open_servers = 0;
  for (const Server& server : instance.table().rows()) open_servers += is_open_to_clients(server) ? 1 : 0;
  const bool includes_standby = open_servers <= kRoundServersMax;
  for (const Server& server : instance.table().rows()) {
    if (!is_open_to_clients(server) || !(includes_standby || server.observed().in_rotation())) continue;
    const TaskRecord& task = registry_[server.task.record()];
    if (!task.reachability.is_reached() || (has_lifeline(task) && !includes_lifelines)) continue;
    if (instance.checks().only_connects(server)) suspect(now, server.task.record(), now);
  }
}

bool SilentHosts::probe(Instant now, std::uint32_t index, Duration timeout, Effects& out) {
  if (open_probes_ == kProbesOpenMax) return false;
  ++open_probes_;
  registry_[index].silence.probed_at_ = now;
  out.probes.push_back({index, registry_[index].endpoint(), timeout});
  return true;
}

/// Sends the next probe, or declares the task silent. That requires a number of probes as well as elapsed time, so that
/// a pause of the sidecar itself does not make hosts look silent.
void SilentHosts::advance_suspected(Instant now, std::uint32_t index, Effects& out) {
  TaskRecord& record = registry_[index];
  Silence& silence = record.silence;
  if (silence.probes_ < kProbesMin || silence.probed_at_ < silence.since_ + kSilentAfter) {
    if (probe(now, index, silence.probes_ == 0 ? Connect::kDeadline : kQuickProbeTimeout, out)) ++silence.probes_;
    silence.next_at_ = now + kProbeGap;
    return;
  }
  silence.next_at_ = now;
  const bool is_alive = is_lifeline(record, Lifeline::kAnswers);
  silence.stage_ = is_alive ? Stage::kNone : Stage::kSilent;
  silence.aborts_left_ = kAbortsMax;
  if (!is_alive) registry_.on_silence_changed(index);
}

void SilentHosts::advance_silent(Instant now, std::uint32_t index, Effects& out) {
  TaskRecord& record = registry_[index];
  Silence& silence = record.silence;
  const Instant abort_at = silence.since_ + kAbortAfter;
  const bool may_be_replaced =
      is_lifeline(record, Lifeline::kQuiet) && core_.is_kept(record) && is_only_silent_host(record);
  for (std::size_t proxy = 0; proxy < core_.proxies() && may_be_replaced; ++proxy) {
    core_.instance(proxy).read_table_within(kSlowGapMin);
    if (now >= abort_at && core_.proxy_up(proxy)) core_.instance(proxy).rotation().gaps().on_long_silence(now, record);
  }
  if (silence.probed_at_ < abort_at - 2 * kProbeGap || now < abort_at) {
    // Leave half of the probe capacity for the tasks that are only suspected so far.
    if (open_probes_ >= kProbesOpenMax / 2 || !probe(now, index, kQuickProbeTimeout, out)) silence.probed_at_ = now;
    silence.next_at_ = now + (now + 2 * kProbeGap < abort_at ? 2 * kProbeGap : kProbeGap);
    return;
  }
  if (silence.aborts_left_ > 0 && out.surveys.full()) {
    silence.next_at_ = now + kProbeGap;
    return;
  }
  silence.next_at_ = now + std::max(kSlowGapMin, kSlowGapPerHost * static_cast<int>(watched_.size()));
  if (record.is_present() && !has_lifeline(record)) probe(now, index, Connect::kDeadline, out);
  if (!may_have_requests(record)) silence.aborts_left_ = 0;
  if (silence.aborts_left_ > 0 && can_retry_elsewhere(now, record)) out.surveys.push_back(index);
}

/// Returns false if another host fell silent at about the same time or later, which suggests a network failure.
bool SilentHosts::is_only_silent_host(const TaskRecord& record) const {
  for (std::size_t i = 0; i < watched_.size(); ++i) {
    const TaskRecord& other = registry_[watched_[i]];
    if (other.silence.is_silent() && other.silence.since_ + kAbortAfter > record.silence.since_ &&
        !same_host(other.membership.address(), record.membership.address()))
      return false;
  }
  return true;
}

bool SilentHosts::may_have_requests(const TaskRecord& record) const {
  for (std::size_t proxy = 0; proxy < core_.proxies(); ++proxy) {
    const Server* const server = core_.instance(proxy).find(record);
    if (server == nullptr) continue;
    if (server->old.may_exist() || (server->last_known().present && !server->observed().drained)) return true;
  }
  return false;
}

/// Returns true if every HAProxy has a responsive server on which to retry this task's requests. If all servers are
/// silent, our own host is probably cut off, and the requests should wait. Hosts reappear one by one after such an
/// outage, so a server counts as responsive only once it has been back for kAbortAfter. Otherwise the first host to
/// return would cause aborts on all the others.
bool SilentHosts::can_retry_elsewhere(Instant now, const TaskRecord& record) const {
  const auto answers = [&](const Server& server) {
    const TaskRecord* const task = task_of(server, registry_);
    if (task == nullptr || task->silence.is_silent() || now < task->silence.silent_until_ + kAbortAfter) return false;
    return task->silence.stage_ == Stage::kNone || now < task->silence.since_ + kOverdueAfter;
  };
  bool can_retry = false;
  for (std::size_t proxy = 0; proxy < core_.proxies(); ++proxy) {
    const HaproxyInstance& instance = core_.instance(proxy);
    const Server* const silent = instance.find(record);
    if (silent == nullptr || !core_.proxy_up(proxy)) continue;
    if (silent->observed().in_rotation()) return false;
    can_retry = false;
    for (std::uint32_t row = 0; row < instance.table().size() && !can_retry; ++row) {
      const Server& other = instance.table()[row];
      can_retry = other.used && other.observed().in_rotation() && other.backend == silent->backend && answers(other);
    }
    if (!can_retry) return false;
  }
  return can_retry && !core_.options().dry_run;
}

bool SilentHosts::on_survey(std::uint32_t index, const Survey& survey) {
  TaskRecord& record = registry_[index];
  const bool are_all_stuck = survey.all > 0 && survey.stuck == survey.all;
  if (survey.answering > 0 || !(is_lifeline(record, Lifeline::kQuiet) || are_all_stuck)) return false;
  --record.silence.aborts_left_;
  return true;
}

bool SilentHosts::shut_down_sessions(std::uint32_t index, const Survey& survey) {
  bool is_asked = false;
  for (std::size_t proxy = 0; proxy < core_.proxies(); ++proxy) {
    // Skip a HAProxy that may run on another host, because it may be able to reach the server even though we cannot.
    const bool may_be_remote = survey.all == 0 && core_.options().sockets[proxy].view().starts_with("ipv");
    if (!may_be_remote && core_.instance(proxy).shut_down_sessions(registry_[index])) is_asked = true;
  }
  return is_asked;
}

}  // namespace shoal::sidecar
