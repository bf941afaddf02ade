#include "sim/sidecar_standby.h"

#include <algorithm>

namespace shoal::test {
namespace {

/// Returns true if the backend's traffic-splitting rule applies to the task. It applies to a backup only if the
/// backup's version was rolled back.
bool is_subject_to_rule(const World& world, const Start& start, Instant since) {
  return !start.kind.is_backup || world.rules().role_of(start).rollback_until >= since;
}

/// Returns true if the task is a backup that may have weight 0 until it is needed. That is the case if the backend uses
/// a `server-template`, or if a higher-priority backup was ever started and `option allbackups` is off
/// (test/sim/laws/README.md).
bool may_await_its_turn(const World& world, const Start& start) {
  if (!start.kind.is_backup) return false;
  if (start.pool == world.options().backend_with_slots) return true;
  if (world.options().uses_all_backups) return false;
  return std::any_of(world.starts().begin(), world.starts().end(), [&](const Start& other) {
    return &other != &start && other.kind.is_backup && other.pool == start.pool &&
           !backup_precedes(world, start, other);
  });
}

}  // namespace

bool may_lack_weight(const World& world, const Start& start, Instant since) {
  return may_await_its_turn(world, start) ||
         (world.rules().role_of(start).standby_until >= since && is_subject_to_rule(world, start, since));
}

bool may_be_closed_by_rule(const World& world, const Start& start, Instant since) {
  const VersionRole& role = world.rules().role_of(start);
  if (role.has_stood_in && role.standby_until >= since && !start.kind.is_backup) return true;
  return role.moves_clients_until >= since && is_subject_to_rule(world, start, since);
}

bool stands_by(const World& world, const Start& start, const ModelServer* server) {
  if (server == nullptr || (server->in_maintenance() && server->weight == 0)) {
    return may_be_closed_by_rule(world, start, world.now());
  }
  return server->admin == 0 && server->weight == 0 && server->is_at(start.place) &&
         may_lack_weight(world, start, world.now());
}

bool backup_precedes(const World& world, const Start& a, const Start& b) {
  return world.nodes()[a.node].name < world.nodes()[b.node].name;
}

}  // namespace shoal::test
