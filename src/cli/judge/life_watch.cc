#include "cli/judge/life_watch.h"

#include <charconv>
#include <utility>

#include "cli/renew/renew_rotation.h"
#include "share/rule.h"

namespace shoal::cli {

void LifeWatch::on_snapshot(Instant now, const ClusterSnapshot& snapshot, const Changed& changed) {
  const TaskTable table(snapshot);
  const bool knows_servers = has_answering_sidecar(snapshot);
  for (const auto& [name, row] : table.rows()) {
    const Life life = life_of(row);
    Life& last = lives_.try_emplace(name, life).first->second;
    if (changed.contains(name)) continue;
    if (life.is_unhealthy && last.is_healthy && !changed.empty()) {
      for (const ServerAtSidecar& each : row.servers) ill_backends_.insert(each.server->pool);
    }
    last = life;
  }
  for (const auto& [name, old_crashes] : changed) {
    const TaskRow& row = table.row(name);
    // A task that is no member is known only through the sidecars, so their silence says nothing about it.
    if (row.member == nullptr && !knows_servers) continue;
    Life life = life_of(row);
    Life& last = lives_[name];
    if (life.is_unhealthy) life.unhealthy_since = last.is_healthy ? now : last.unhealthy_since;
    std::string what = fault_of(now, row, last, life, old_crashes);
    if (!casualty_ && !what.empty()) casualty_ = {name, std::move(what)};
    // A task stays as it was while nothing shows its health.
    life.is_healthy = life.is_healthy || (!life.is_unhealthy && (last.is_healthy || last.unhealthy_since != kNever));
    last = life;
  }
}

LifeWatch::Life LifeWatch::life_of(const TaskRow& row) {
  using State = admin::ServerState;
  Life life;
  bool is_kept_out = false;
  const auto take_tags = [&life](const admin::TagPairs& tags) {
    for (const auto& [name, value] : tags) {
      if (name == admin::kFailureTag) life.failure = value;
      if (name == share::kCrashesTag) std::from_chars(value.data(), value.data() + value.size(), life.crashes);
    }
  };
  for (const ServerAtSidecar& each : row.servers) {
    const admin::Server& server = *each.server;
    if (server.state == State::kGone) continue;
    life.runs = true;
    life.is_healthy = life.is_healthy || server.state == State::kServing || server.state == State::kStandby;
    // A list with a doubt, as when HAProxy is not running, says nothing about the task.
    is_kept_out = is_kept_out || !each.sidecar->doubt.empty() || server.by_hand || server.is_backend_in_maintenance;
    if (server.tags && row.member == nullptr) take_tags(*server.tags);
  }
  life.is_unhealthy = life.runs && !life.is_healthy && !is_kept_out;
  if (row.member == nullptr) return life;
  take_tags(row.member->tags);
  // Gossip can wrongly declare a task failed, so the task counts as running while a sidecar finds it healthy.
  life.runs = row.member->status == admin::MemberState::kAlive ||
              (row.member->status == admin::MemberState::kFailed && life.is_healthy);
  return life;
}

std::string LifeWatch::fault_of(Instant now, const TaskRow& row, const Life& last, const Life& life,
                                std::uint32_t old_crashes) const {
  const bool is_old_news = life.runs && old_crashes > 0 && life.crashes <= old_crashes;
  if (!is_old_news && !life.failure.empty() && life.failure != last.failure)
    return "has failed: its worker " + life.failure.substr(0, life.failure.rfind(" @"));
  if (!is_old_news && life.crashes > 0 && life.crashes != last.crashes) return "has failed: its worker has crashed";
  if (!life.runs && last.runs) return "has disappeared from the cluster";
  if (life.unhealthy_since == kNever || now - life.unhealthy_since < kUnhealthyTime) return {};
  std::string why;
  for (const ServerAtSidecar& each : row.servers) {
    if (ill_backends_.contains(each.server->pool)) return {};
    if (why.empty() && each.server->state != admin::ServerState::kGone) why = each.server->reason;
  }
  return "is no longer healthy" + (why.empty() ? "" : ": " + why);
}

}  // namespace shoal::cli
