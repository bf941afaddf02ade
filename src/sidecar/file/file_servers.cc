#include "sidecar/file/file_servers.h"

#include <algorithm>
#include <map>
#include <optional>
#include <string_view>
#include <utility>

#include "sidecar/policy/target.h"
#include "sidecar/rotation/candidates.h"

namespace shoal::sidecar {
namespace {

using haproxy::FileServer;

struct Lines {
  const FileServer* present = nullptr;
  std::optional<FileServer> next;
  bool is_decided = false;
};

/// Returns true if a disabled `server` line should stay because the sidecar has just started and may yet discover its
/// task. The line is harmless, whereas removing it and adding it again would cost two reloads.
bool awaits_task(Instant now, const Core& core, const FileServer* line) {
  return line != nullptr && line->is_disabled && !core.knows_all(now);
}

ServerState state_of_line(const FileServer* line) {
  if (line == nullptr) return {};
  using haproxy::AdminState;
  return {true, line->is_disabled ? AdminState::kMaint : AdminState::kReady, line->weight, line->address};
}

std::optional<FileServer> line_of(Instant now, const Core& core, const Server& server, const FileServer* present,
                                  bool has_table) {
  const Decision& decision = server.decision();
  // No decision has been made for this server yet, as happens right after startup, so keep its current line.
  if (decision == Decision{}) return present != nullptr ? std::optional(*present) : std::nullopt;
  const Endpoint address = wanted_endpoint(server, core.registry());
  if (decision.goal == Goal::kAbsent || endpoint_hash(address) == 0) return std::nullopt;
  const LineInputs inputs{.shown = server.last_known().state(),
                          .written = state_of_line(present),
                          .mark = mark_on(server),
                          .is_down = server.last_known().is_down(),
                          .uses_socket = core.options().may_change_haproxy()};
  // If the line records a state that an operator set by hand, keep the line until we have read the real state from
  // HAProxy. Otherwise the next reload would lose that state.
  if (!has_table && present != nullptr && inputs.written.has_mark()) return *present;
  const ServerState state = state_to_write(decision, address, inputs);
  if (!state.exists) {
    const bool may_be_claimed = decision.cause == Cause::kUnclaimed || decision.cause == Cause::kUnconfirmed;
    return may_be_claimed && awaits_task(now, core, present) ? std::optional(*present) : std::nullopt;
  }
  const TaskRecord* const task = task_of(server, core.registry());
  FileServer line{server.backend, server.name, state.address, state.weight, state.is_closed()};
  // If an operator has set the state by hand on HAProxy's socket, write the task's normal weight, so that the server
  // gets requests again when the operator re-enables it.
  if (state.has_mark() && task != nullptr) line.weight = task->announcement->weight;
  line.speaks_http2 = server.speaks_http2 || (task == nullptr && present != nullptr && present->speaks_http2);
  // A departure does not describe the task, and may be all that a restarted sidecar has heard of it.
  const bool trusts_line = present != nullptr && (task == nullptr || task->departs());
  line.speaks_tls = server.speaks_tls || (trusts_line && present->speaks_tls);
  line.is_protected = server.is_protected || (trusts_line && present->is_protected);
  return line;
}

/// Returns true if the line's backend has slots in every HAProxy, and no slot serves the line's address. A slot is
/// freed as soon as it is idle, so its server may be forgotten before the file is written again.
bool has_no_slot(const Core& core, const FileServer& line) {
  if (!core.options().may_change_haproxy() || !core.has_read_a_table()) return false;
  for (std::size_t proxy = 0; proxy < core.proxies(); ++proxy) {
    const HaproxyInstance& instance = core.instance(proxy);
    if (!instance.has_read()) continue;
    const ServerTable& table = instance.table();
    const auto serves_address = [&](std::uint32_t row) {
      return table[row].last_known().is_enabled() && same_place(table[row].last_known().address, line.address);
    };
    if (!instance.has_slots(line.pool.view())) return false;
    if (table.any_of_backend(table.backend_number(line.pool.view()), serves_address)) return false;
  }
  return true;
}

/// Returns true if a line should stay although no HAProxy has its server, because a newly started sidecar may not have
/// discovered its task yet.
bool may_stay(Instant now, const Core& core, const FileServer& line) {
  const Registry& registry = core.registry();
  const std::uint32_t task = registry.find_server(line.pool.view(), line.name.view());
  // A task that an operator has taken out with `shoal maint` is missing from our server table until HAProxy lists its
  // server. Its line may therefore have to stay too, although the task is known.
  if (task != Registry::kNone) return registry[task].wish == announce::Wish::kMaint && awaits_task(now, core, &line);
  if (core.knows_all(now) || registry.endpoints().occupant(line.address) != Endpoints::kNone) return false;
  return line.is_disabled || !has_no_slot(core, line);
}

/// Returns true if this HAProxy's servers should be used for the file. All reachable HAProxies are used. If none is
/// reachable, the most recently seen HAProxy is used, or the first if none has ever been seen.
bool counts_for_file(const Core& core, std::size_t proxy) {
  if (core.has_read_a_table()) return core.instance(proxy).has_read();
  const auto seen_at = [&core](std::size_t i) {
    return core.compared_at(i) == kNever ? Instant::min() : core.compared_at(i);
  };
  std::size_t last = 0;
  for (std::size_t i = 1; i < core.proxies(); ++i) last = seen_at(i) > seen_at(last) ? i : last;
  return proxy == last;
}

}  // namespace

std::vector<FileServer> file_servers(Instant now, const Core& core, const std::vector<FileServer>& present) {
  std::map<std::pair<std::string_view, std::string_view>, Lines> by_name;
  for (const FileServer& line : present) by_name[{line.pool.view(), line.name.view()}].present = &line;
  const auto access = [](const FileServer& line) { return std::pair(!line.is_disabled, line.weight > 0); };
  for (std::size_t proxy = 0; proxy < core.proxies(); ++proxy) {
    if (!counts_for_file(core, proxy)) continue;
    const ServerTable& table = core.instance(proxy).table();
    const bool has_table = core.compared_at(proxy) != kNever;
    for (const Server& server : table.rows()) {
      if (!server.used || server.adoption.is_foreign() || (server.slot.exists() && !server.task.has_record())) continue;
      Lines& lines = by_name[{server.backend.view(), server.name.view()}];
      lines.is_decided = true;
      const std::optional<FileServer> line = line_of(now, core, server, lines.present, has_table);
      if (line && (!lines.next || access(*line) > access(*lines.next))) lines.next = line;
    }
  }
  std::vector<FileServer> out;
  for (const auto& [name, lines] : by_name) {
    if (lines.next) out.push_back(*lines.next);
    if (!lines.is_decided && may_stay(now, core, *lines.present)) out.push_back(*lines.present);
  }
  return out;
}

bool are_loaded(const Core& core, const std::vector<FileServer>& servers) {
  for (std::size_t proxy = 0; proxy < core.proxies(); ++proxy) {
    if (!core.instance(proxy).has_read()) continue;
    const ServerTable& table = core.instance(proxy).table();
    const bool has_all = std::all_of(servers.begin(), servers.end(), [&table](const FileServer& server) {
      const Server* const shown = table.find_server(server.pool.view(), server.name.view());
      return shown != nullptr && shown->observed().present && same_place(shown->observed().address, server.address);
    });
    std::size_t present = 0;
    for (const Server& server : table.rows()) {
      present += !server.adoption.is_foreign() && !server.slot.exists() && server.observed().present ? 1 : 0;
    }
    if (!has_all || present != servers.size()) return false;
  }
  return true;
}

bool are_shares_loaded(const Core& core, const std::vector<FileServer>& servers, std::string_view backend) {
  for (std::size_t proxy = 0; proxy < core.proxies(); ++proxy) {
    if (!core.instance(proxy).has_read()) continue;
    for (const FileServer& line : servers) {
      if (line.pool != backend) continue;
      const Server* const shown = core.instance(proxy).table().find_server(backend, line.name.view());
      if (shown == nullptr || shown->observed().weight != line.weight) return false;
      const bool moves_clients = line.is_disabled && shown->decision().cause == Cause::kStandby;
      if (moves_clients && !shown->observed().state().is_closed()) return false;
    }
  }
  return true;
}

}  // namespace shoal::sidecar
