#include "sidecar/rotation/warm_ups.h"

#include <algorithm>
#include <array>
#include <chrono>
#include <utility>

#include "haproxy/words.h"
#include "sidecar/policy/warm_up_level.h"

namespace shoal::sidecar {
namespace {

// Servers that join an empty backend within this time of each other all start at full weight. The first server always
// does, because it is alone, so it would get nearly all requests if the others started at a low weight.
constexpr Duration kWarmUpHeadStart = 3s;
// A server's "level" is the fraction of its weight that it gets while warming up. The level normally follows HAProxy's
// counters, but those are not read in an idle backend. After this long without a reading, the level rises linearly with
// time. This must exceed the interval between readings in a busy backend, which is normally 200 ms.
constexpr Duration kWarmUpIdleAfter = 2s;
// This must be 1 s, because update_level() divides the number of ticks by the warm-up's length in seconds.
constexpr Duration kWarmUpTick = 1s;

/// Returns true if the server gets requests, or did so before a reload and is being restored.
bool is_given_requests(const Server& server) {
  return server.last_known().in_rotation() && !server.decision().is_idle_backup;
}

/// Returns true if the server is healthy enough to take over requests from a cold server.
bool can_relieve_cold_servers(const Server& server, const Candidate& candidate) {
  return is_given_requests(server) && candidate.intent == Intent::kServe && candidate.ownership < Ownership::kDoubted &&
         candidate.suspicion <= Suspicion::kUnproven && candidate.health < Health::kOutlier;
}

/// Returns the group of servers that this server is compared with. Each traffic share (such as `version=v2 5%`) is a
/// group, and the backups form another.
std::size_t warm_up_group_of(const Server& server, const Candidate& candidate) {
  return server.is_backup() ? share::kSidesMax : candidate.group.side;
}

}  // namespace

std::string_view why_no_warm_up(const Options& options, const PoolFact* backend) {
  if (options.reads_only) return "it needs haproxy.mode = \"runtime\"";
  // Hash algorithms are excluded, because each change of a weight would move clients. HAProxy 3.3 reports its default
  // algorithm, `random`, as "unknown".
  const bool follows_weights = backend == nullptr || backend->algorithm.empty() ||
                               haproxy::is_one_of(backend->algorithm.view(), "roundrobin leastconn random unknown");
  return follows_weights ? "" : "it needs `balance roundrobin`, leastconn or random";
}

/// Holds sums over the servers of one group that can take requests from a cold server. `weight` and `waiting` are
/// weighted by each server's level, so their ratio reflects the queue that a typical request would find.
struct WarmUps::Peers {
  std::uint32_t count = 0;
  double weight = 0;
  double waiting = 0;
  TrafficSums traffic;
  bool has_head_start = false;  // True if some server of the group is warm, or has served for kWarmUpHeadStart.
  float highest_level = 0;

  void add(Instant now, const Server& server, const Candidate& candidate) {
    const WarmUpState& state = server.warm_up;
    ++count;
    // If the server's task has not announced itself to this sidecar yet, use the weight that HAProxy reports.
    weight += state.level() * (candidate.weight > 0 ? candidate.weight : server.last_known().weight);
    waiting += state.level() * static_cast<double>(server.traffic().waiting());
    traffic.add(server.traffic().latest());
    has_head_start |= state.is_warming() ? now - state.began_at_ >= kWarmUpHeadStart : state.phase_ != Phase::kCold;
  }

  /// Compares `server` with the rest of its group. REQUIRES: it was passed to add(), and `count` is at least 2.
  [[nodiscard]] WarmUpReading reading_of(Instant now, const Server& server, std::uint16_t full_weight) const {
    const ServerTraffic& own = server.traffic();
    const double level = server.warm_up.level();
    const auto own_waiting = static_cast<double>(own.waiting());
    return {.waiting = own_waiting,
            .peers_waiting = full_weight * (waiting - level * own_waiting) / (weight - level * full_weight),
            .unchanged_for = now - server.warm_up.changed_at_,
            .has_new_requests = own.last().started > 0,
            .has_new_losses = own.last().failures() + own.last().aborts + own.last().status_4xx > 0,
            .traffic = own.latest(),
            .peers_traffic = {.requests = traffic.requests - own.latest().requests,
                              .failures = traffic.failures - own.latest().failures,
                              .refusals = traffic.refusals - own.latest().refusals,
                              .timed = traffic.timed - own.latest().timed,
                              .time_ms = traffic.time_ms - own.latest().time_ms}};
  }
};

WarmUp WarmUps::wanted_by(const Server& server) const {
  const TaskRecord* const task = task_of(server, inputs_.registry);
  return task != nullptr ? task->announcement->role.warm_up : WarmUp{};
}

bool WarmUps::is_pending(const Server& server) const {
  const WarmUpState& state = server.warm_up;
  if (state.phase_ == Phase::kCold || state.is_warming()) return true;
  // This function runs very often, so the common case (no warm-up) avoids the string comparison in task_of().
  if (!server.task.has_record() || inputs_.registry[server.task.record()].announcement->role.warm_up.seconds == 0) {
    return false;
  }
  const WarmUp wanted = wanted_by(server);
  return wanted.seconds > 0 && (state.phase_ == Phase::kNone || state.worker_id_ != wanted.worker_id);
}

void WarmUps::on_counters(Instant now, std::span<const std::uint32_t> rows) {
  if (!is_alert(now)) return;
  for (const std::uint32_t row : rows) {
    WarmUpState& state = table_[row].warm_up;
    if (!state.is_warming()) continue;
    state.read_at_ = now;
    state.has_new_reading_ = true;
    schedule_.plan(row);
  }
}

void WarmUps::update_phase(Instant now, Server& server, const Candidate& candidate) {
  WarmUpState& state = server.warm_up;
  const WarmUp wanted = wanted_by(server);
  const bool is_new_worker = std::exchange(state.worker_id_, wanted.worker_id) != wanted.worker_id;
  if (state.phase_ == Phase::kNone && is_given_requests(server)) {
    // An earlier sidecar put the server into rotation. Resume its warm-up from the weight and uptime that HAProxy
    // reports.
    const Observed& shown = server.last_known();
    const double level = static_cast<double>(shown.weight) / std::max<int>(candidate.weight, 1);
    state.phase_ = Phase::kWarming;
    state.began_at_ = now - std::chrono::seconds(shown.unchanged_sec);
    state.read_at_ = now;
    state.level_ = static_cast<float>(std::min(level, 1.0));
  } else if (is_new_worker || !is_given_requests(server)) {
    state.phase_ = Phase::kCold;
  }
  const bool is_over = state.is_warming() && now - state.began_at_ >= std::chrono::seconds(wanted.seconds);
  const bool is_possible = why_no_warm_up(inputs_.options, catalog_.find(server.backend.view())).empty();
  if (is_over || wanted.seconds == 0 || !is_possible) {
    state.phase_ = Phase::kWarm;
    state.level_ = 1;
  }
}

void WarmUps::update_level(Instant now, Server& server, const Candidate& candidate, const Peers& peers) {
  WarmUpState& state = server.warm_up;
  if (state.phase_ == Phase::kCold) {
    state.level_ = static_cast<float>(peers.has_head_start ? kFirstWarmUpLevel : 1);
    state.began_at_ = state.read_at_ = state.changed_at_ = now;
    state.has_new_reading_ = false;
    if (is_given_requests(server)) state.phase_ = Phase::kWarming;
  }
  if (!state.is_warming()) return;

  const Duration length = std::chrono::seconds(wanted_by(server).seconds);
  if (std::exchange(state.has_new_reading_, false) && can_relieve_cold_servers(server, candidate) && peers.count > 1) {
    const WarmUpReading reading = peers.reading_of(now, server, candidate.weight);
    const auto level = static_cast<float>(next_warm_up_level(state.level(), reading));
    if (std::exchange(state.level_, level) != level) state.changed_at_ = now;
  } else if (now - state.read_at_ >= kWarmUpIdleAfter && server.traffic().waiting() == 0) {
    const auto ticks = static_cast<float>((now - state.began_at_) / kWarmUpTick);
    state.level_ = std::max(state.level_, ticks / static_cast<float>(wanted_by(server).seconds));
  }
  alert_until_ = now + 2 * kWarmUpTick;
  schedule_.plan_all_at(earlier(now + kWarmUpTick, state.began_at_ + length));
}

bool WarmUps::lower_weights(Instant now, std::span<const std::uint32_t> rows, std::span<Candidate> candidates,
                            bool is_seen) {
  bool has_pending = false;
  for (std::size_t i = 0; i < rows.size(); ++i) {
    if (!is_pending(table_[rows[i]])) continue;
    has_pending = true;
    if (is_seen || inputs_.options.reads_only) update_phase(now, table_[rows[i]], candidates[i]);
  }
  // While HAProxy's server table is unknown, decisions only go into the haproxy.cfg that shoal writes, and that file
  // should have the full weights.
  if (!has_pending || !is_seen) return has_pending;

  std::array<Peers, share::kSidesMax + 1> groups{};
  for (std::size_t i = 0; i < rows.size(); ++i) {
    const Server& server = table_[rows[i]];
    Peers& peers = groups[warm_up_group_of(server, candidates[i])];
    if (can_relieve_cold_servers(server, candidates[i])) peers.add(now, server, candidates[i]);
  }
  for (std::size_t i = 0; i < rows.size(); ++i) {
    Server& server = table_[rows[i]];
    Peers& peers = groups[warm_up_group_of(server, candidates[i])];
    update_level(now, server, candidates[i], peers);
    if (!can_relieve_cold_servers(server, candidates[i])) continue;
    peers.highest_level = std::max(peers.highest_level, server.warm_up.level_);
  }
  for (std::size_t i = 0; i < rows.size(); ++i) {
    WarmUpState& state = table_[rows[i]].warm_up;
    const float highest = groups[warm_up_group_of(table_[rows[i]], candidates[i])].highest_level;
    if (state.is_warming()) state.level_ = state.level_ < highest ? state.level_ / highest : 1;
    std::uint16_t& weight = candidates[i].weight;
    if (weight > 0) weight = static_cast<std::uint16_t>(std::max(1.0, weight * state.level()));
  }
  return true;
}

}  // namespace shoal::sidecar
