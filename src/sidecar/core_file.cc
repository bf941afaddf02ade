// Which servers belong in HAProxy's configuration file: those that serve or are about to, and those that an operator
// keeps out. A line has the server's state as far as a line can:
//
//   `shoal drain`         weight 0
//   `shoal maint`         weight 0 disabled
//   maintenance by hand   its weight, disabled
//   drain by hand         weight 0            } only where the runtime socket puts the real state back (saved_states.h)
//   down by its check     weight 0 disabled   }
#include "sidecar/core.h"

namespace shoal::sidecar {

InFile Core::in_file(const TaskRecord& record) const {
  const Wanted goal = wanted(record, options_.policy, shared_.now);
  if (goal.goal == Goal::kInRotation) return InFile::kYes;
  bool stands = false;
  bool is_let_go = false;
  for (const HaproxyInstance& proxy : proxies_) {
    const Server* const server = proxy.find(record);
    if (server == nullptr || !proxy.has_read()) continue;
    is_let_go = is_let_go || server->floor.is_released();
    stands = stands || server->floor.is_kept() || (!server->floor.is_asked() && server->observed().in_rotation());
  }
  if (goal.goal == Goal::kNone) return InFile::kAsItWas;
  if (goal.goal == Goal::kUnverified) return stands ? InFile::kYes : is_let_go ? InFile::kNo : InFile::kAsItWas;
  if (goal.ask == Ask::kNothing) return InFile::kNo;
  if (stands) return InFile::kYes;
  if (is_let_go) return InFile::kNo;
  return goal.ask == Ask::kFloor ? InFile::kByFloor : InFile::kUnlessRefused;
}

bool Core::write_state(const TaskRecord& record, haproxy::FileServer& line) const {
  const Wanted goal = wanted(record, options_.policy, shared_.now);
  std::size_t known = 0, in_maintenance = 0, drained = 0, down = 0;
  for (const HaproxyInstance& proxy : proxies_) {
    const Server* const server = proxy.find(record);
    if (server == nullptr || !server->last_known().present) continue;
    const Observed& last = server->last_known();
    ++known;
    in_maintenance += last.is_in_maintenance_by_hand() ? 1 : 0;
    drained += last.is_operators() ? 1 : 0;
    down += last.is_down() ? 1 : 0;
  }
  if (known > 0 && in_maintenance == known) {
    line.is_disabled = true;
    const bool has_failed = goal.ask != Ask::kNothing && record.membership.status() != MemberStatus::kReaped;
    return goal.goal != Goal::kAbsent || has_failed;
  }
  const bool is_restored = known > 0 && options_.may_change_haproxy();
  const bool is_maintained = goal.goal == Goal::kOut && is_in_maintenance_by_wish(record);
  line.is_disabled = is_maintained || (is_restored && down == known);
  if (line.is_disabled || goal.goal == Goal::kDrain || (is_restored && drained == known)) line.weight = 0;
  return is_maintained || goal.goal == Goal::kDrain;
}

/// One that no task claims serves until the floor lets it go, as at the runtime socket.
InFile Core::in_file(const Server& stray) const {
  const Wanted goal = goal_of(shared_.now, stray, shared_.goal_inputs());
  const bool goes = goal.goal != Goal::kNone && (goal.ask == Ask::kNothing || stray.floor.is_released());
  if (goes) return InFile::kNo;
  const Observed& last = stray.last_known();
  if (last.is_in_maintenance_by_hand() && goal.goal != Goal::kAbsent) return InFile::kYes;
  return last.in_rotation() ? InFile::kYes : InFile::kAsItWas;
}

bool Core::shows(const std::vector<haproxy::FileServer>& servers) const {
  for (const HaproxyInstance& proxy : proxies_) {
    if (!proxy.has_read()) continue;
    const bool has_all = std::all_of(servers.begin(), servers.end(), [&proxy](const haproxy::FileServer& server) {
      const Server* const shown = proxy.table().find_server(server.pool.view(), server.name.view());
      return shown != nullptr && shown->observed().present && same_place(shown->observed().address, server.address);
    });
    std::size_t present = 0;
    for (std::uint32_t i = 0; i < proxy.table().size(); ++i) {
      const Server& server = proxy.table()[i];
      present +=
          server.used && !server.adoption.is_foreign() && !server.slot.exists() && server.observed().present ? 1 : 0;
    }
    if (!has_all || present != servers.size()) return false;
  }
  return true;
}

void Core::each_for_file(const std::function<void(const haproxy::FileServer&, InFile)>& visit) const {
  for (std::uint32_t i = 0; i < registry_.size(); ++i) {
    const TaskRecord& record = registry_[i];
    const auto pool = haproxy::BackendName::parse(record.announcement->pool);
    if (!record.used || !record.announcement.exists() || record.name_taken || !pool) continue;
    if (record.membership.address().empty() || record.announcement->port == 0) continue;
    haproxy::FileServer line{*pool, record.server, record.endpoint(), record.announcement->weight};
    const bool is_needed = write_state(record, line);
    visit(line, is_needed ? InFile::kYes : in_file(record));
  }
  for (const HaproxyInstance& proxy : proxies_) {
    if (!proxy.has_read()) continue;
    for (std::uint32_t i = 0; i < proxy.table().size(); ++i) {
      const Server& server = proxy.table()[i];
      const Observed& seen = server.last_known();
      if (!server.used || server.adoption.is_foreign() || task_of(server, registry_) != nullptr || server.slot.exists())
        continue;
      const bool has_place = !seen.address.addr.empty() && seen.address.port != 0;
      const InFile said = in_file(server);
      if (said == InFile::kYes && !has_place) continue;
      visit({server.backend, server.name, seen.address, static_cast<std::uint16_t>(seen.weight), seen.in_maintenance()},
            said);
    }
  }
}

}  // namespace shoal::sidecar
