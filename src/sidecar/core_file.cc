// Which servers belong in HAProxy's configuration file: those that serve, and those that are about to.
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
  if (goal.goal == Goal::kUnverified) return stands ? InFile::kYes : InFile::kAsItWas;
  if (goal.ask == Ask::kNothing) return InFile::kNo;
  if (stands) return InFile::kYes;
  return is_let_go ? InFile::kNo : InFile::kSilent;
}

/// One that no task claims serves until the floor lets it go, as at the runtime socket.
InFile Core::in_file(const Server& stray) const {
  const Wanted goal = goal_of(shared_.now, stray, shared_.goal_inputs());
  const bool goes = goal.goal != Goal::kNone && (goal.ask == Ask::kNothing || stray.floor.is_released());
  if (goes) return InFile::kNo;
  return stray.observed().in_rotation() ? InFile::kYes : InFile::kAsItWas;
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
    visit({*pool, record.server, record.endpoint(), record.announcement->weight}, in_file(record));
  }
  for (const HaproxyInstance& proxy : proxies_) {
    if (!proxy.has_read()) continue;
    for (std::uint32_t i = 0; i < proxy.table().size(); ++i) {
      const Server& server = proxy.table()[i];
      const Observed& seen = server.observed();
      if (!server.used || server.adoption.is_foreign() || task_of(server, registry_) != nullptr || server.slot.exists())
        continue;
      const bool has_place = !seen.address.addr.empty() && seen.address.port != 0;
      const InFile said = in_file(server);
      if (said == InFile::kYes && !has_place) continue;
      visit({server.backend, server.name, seen.address, static_cast<std::uint16_t>(seen.weight)}, said);
    }
  }
}

}  // namespace shoal::sidecar
