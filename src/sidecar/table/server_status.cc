#include "sidecar/table/server_status.h"

#include "sidecar/table/explain.h"

namespace shoal::sidecar {
namespace {

/// Returns true if the server may soon get requests again, because the sidecar is about to restore its state from the
/// previous HAProxy process.
bool may_return(const Server& server) { return server.saved.exists() && !server.saved.observed().in_maintenance(); }

bool is_in_reserve(const Server& server) {
  return server.is_on_standby() || (server.observed().in_rotation() && !server.gets_requests());
}

void explain_failing_check(announce::Standing& status, const TaskRecord& task, const Server& server, bool check_first) {
  const auto check = joined("HAProxy's health check of ", task.endpoint());
  const std::string_view result = server.check.result();
  const bool is_awaited = check_first || (server.check.is_awaited() && result.empty());
  if (is_awaited) return because(status, announce::Reason::kNone, check, " has not passed yet");
  if (result.empty()) return because(status, announce::Reason::kRetry, check, " fails");
  const bool may_be_meant =
      (task.is_further() || task.next != Registry::kNone) && !task.announcement->role.is_alternative;
  because(status, announce::Reason::kRetry, check, " fails: ", result,
          "; fix the worker, or the check of the backend `", server.backend, "`",
          may_be_meant ? "; if one of its backends is enough, set health.any_of" : "");
}

}  // namespace

bool is_excused(const Server& server, const ServerTable& table, const Registry& registry) {
  const TaskRecord* const task = server.fails_check() ? task_of(server, registry) : nullptr;
  if (task == nullptr || !task->announcement->role.is_alternative) return false;
  const auto is_admitted = [&](std::uint32_t index) {
    const TaskRecord& other = registry[index];
    if (!other.has_server() || !other.announcement->role.is_alternative) return false;
    const Server* const its = table.find_server(other.announcement->pool, other.server.view());
    return its != nullptr && (its->observed().in_rotation() || its->is_on_standby());
  };
  if (!task->by_key) return registry.any_of_node(registry.node_of(*task).index, is_admitted);
  for (std::uint32_t i = 0; i < registry.size(); ++i) {
    const bool is_same_task =
        (task->owner != 0 && registry[i].owner == task->owner) || registry[i].endpoint() == task->endpoint();
    if (is_same_task && is_admitted(i)) return true;
  }
  return false;
}

void add_to_status(announce::Standing& status, const TaskRecord& task, const Server* server, bool is_current,
                   Visibility visibility, std::string_view server_prefix, bool has_excuse) {
  // Requests in a HAProxy process from before a reload count even while the new process is not responding yet.
  if (server != nullptr && server->old.may_exist()) {
    status.drained = false;
    status.in_flight += server->old.in_flight();
  }
  if (visibility == Visibility::kSilent) status.out = status.drained = false;
  if (visibility == Visibility::kSilent || visibility == Visibility::kGone) return;
  if (server != nullptr && server->slot.exists()) {
    status.server = announce::ServerName(name_in_haproxy(*server, server_prefix).view());
  }
  const bool is_read = visibility == Visibility::kRead;
  const bool is_present = server != nullptr && server->observed().present;
  const bool serves =
      is_read && is_present && server->gets_requests() && same_place(server->observed().address, task.endpoint());
  // A server that the sidecar has ejected (temporarily removed for its errors) is still reported to its task as in
  // rotation, because an ejection concerns only the sidecar and HAProxy.
  const bool is_ejected = is_current && !serves && server != nullptr && server->ejection.is_active();
  // A server that is kept in reserve is also reported to its task as in rotation.
  const bool stands_by = is_current && is_read && !is_ejected && server != nullptr &&
                         (is_in_reserve(*server) || has_excuse) &&
                         (!is_present || same_place(server->observed().address, task.endpoint()));
  status.in_rotation = status.in_rotation && (serves || is_ejected || stands_by);
  status.proxies_standby += stands_by ? 1 : 0;
  status.proxies_ejected += is_ejected ? 1 : 0;
  status.proxies_in_rotation += serves && is_current ? 1 : 0;
  const bool is_in_doubt = server != nullptr && (server->retry.is_in_doubt() || may_return(*server));
  const bool is_out = is_read && !is_in_doubt && (!is_present || server->observed().in_maintenance());
  status.out = status.out && is_out;
  status.drained = status.drained && is_out && (!is_present || server->observed().drained);
  if (is_present) status.in_flight += static_cast<std::uint32_t>(server->drain.in_flight());
}

void explain_server(announce::Standing& status, const TaskRecord& task, const Server* server, bool has_slots,
                    std::string_view socket, const Options& options) {
  if (options.reads_only && (server == nullptr || !server->observed().present)) {
    because(status, announce::Reason::kRetry,
            "HAProxy has not loaded the server from its configuration file yet (haproxy.mode)");
  } else if (server == nullptr) {
    because(status, announce::Reason::kRetry, "the sidecar's table of servers is full");
  } else if (server->retry.is_refused()) {
    explain_refusal(*server, has_slots, socket, status);
  } else if (server->observed().is_operators()) {
    because_an_operator(status, "has put the server into ",
                        server->observed().in_maintenance() ? "maintenance" : "drain", " on HAProxy's socket ", socket,
                        "; undo with `set server ", server->backend, "/",
                        name_in_haproxy(*server, options.registry.server_prefix), " state ready`");
  } else if (server->fails_check()) {
    explain_failing_check(status, task, *server, options.check_first);
  }
}

ServerView view_of(std::uint8_t instance, const Server& server, const ServerTable& table, const GoalInputs& inputs) {
  const TaskRecord* const task = task_of(server, inputs.registry);
  ServerView view;
  view.proxy = instance;
  if (task != nullptr) view.node = task->node;
  view.pool = server.backend.view();
  view.server = server.name.view();
  view.place = task != nullptr ? task->endpoint() : server.observed().address;
  view.fact = task != nullptr ? server.task.record() : Registry::kNone;
  if (server.slot.exists()) view.slot = name_in_haproxy(server, inputs.registry.server_prefix());
  view.observed = server.observed();
  view.row = &server;
  view.is_ejected = server.ejection.is_active();
  view.is_excused = is_excused(server, table, inputs.registry);
  view.is_standby = is_in_reserve(server) || view.is_excused;
  view.held = server.rotation.is_held();
  return view;
}

}  // namespace shoal::sidecar
