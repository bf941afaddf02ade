#include "sidecar/table/server_status.h"

#include "sidecar/table/explain.h"

namespace shoal::sidecar {
namespace {

int width(std::string_view text) { return static_cast<int>(text.size()); }

/// It is about to be restored, and may get requests then.
bool may_return(const Server& server) { return server.saved.exists() && !server.saved.observed().in_maintenance(); }

void explain_operator_mark(announce::Standing& status, const Server& server, std::string_view socket,
                           std::string_view server_prefix) {
  const haproxy::ServerName name = name_in_haproxy(server, server_prefix);
  const std::string_view backend = server.backend.view();
  because(
      status, announce::Reason::kFix,
      "an operator has put the server into %s on HAProxy's socket %.*s; undo with `set server %.*s/%.*s state ready`",
      server.observed().in_maintenance() ? "maintenance" : "drain", width(socket), socket.data(), width(backend),
      backend.data(), width(name.view()), name.view().data());
}

void explain_failing_check(announce::Standing& status, const TaskRecord& task, const Server& server, bool check_first) {
  const AddressText address = to_text(task.endpoint());
  const std::string_view text = address.view();
  const std::string_view result = server.check.result();
  const std::string_view backend = server.backend.view();
  if (check_first || (server.check.is_awaited() && result.empty())) {
    because(status, announce::Reason::kNone, "HAProxy's health check of %.*s has not passed yet", width(text),
            text.data());
  } else if (result.empty()) {
    because(status, announce::Reason::kRetry, "HAProxy's health check of %.*s fails", width(text), text.data());
  } else {
    because(status, announce::Reason::kRetry,
            "HAProxy's health check of %.*s fails: %.*s; fix the worker, or the check of the backend `%.*s`",
            width(text), text.data(), width(result), result.data(), width(backend), backend.data());
  }
}

}  // namespace

void add_to_status(announce::Standing& status, const TaskRecord& task, const Server* server, bool is_current,
                   Visibility visibility, std::string_view server_prefix) {
  if (server != nullptr && server->old.may_exist()) {  // Also while the new process does not answer yet.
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
  const bool serves = is_read && is_present && server->observed().in_rotation() &&
                      same_place(server->observed().address, task.endpoint());
  // An ejection is between the sidecar and HAProxy: the task's announcement stays accepted.
  const bool is_ejected = is_current && !serves && server != nullptr && server->ejection.is_active();
  // So is standby.
  const bool stands_by = is_current && is_read && !is_ejected && server != nullptr && server->is_on_standby() &&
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
    explain_operator_mark(status, *server, socket, options.registry.server_prefix);
  } else if (server->fails_check()) {
    explain_failing_check(status, task, *server, options.check_first);
  }
}

ServerView view_of(std::uint8_t instance, const Server& server, const GoalInputs& inputs) {
  const TaskRecord* const task = task_of(server, inputs.registry);
  ServerView view;
  view.proxy = instance;
  if (task != nullptr) view.node = task->node;
  view.pool = server.backend.view();
  view.server = server.name.view();
  view.place = task != nullptr ? task->endpoint() : server.observed().address;
  view.fact = task != nullptr ? server.task.record() : Registry::kNone;
  if (server.slot.exists()) view.slot = name_in_haproxy(server, inputs.registry.server_prefix());
  view.wanted = server.decision();
  view.observed = server.observed();
  view.in_flight = server.drain.in_flight() + server.old.in_flight();
  view.old_in_flight = server.old.in_flight();
  view.requests_now = server.traffic.in_flight();
  view.requests = server.traffic.total();
  view.row = &server;
  view.is_ejected = server.ejection.is_active();
  view.is_standby = server.is_on_standby();
  view.had_predecessor = server.retry.id().had_predecessor();
  view.refusal = server.retry.refusal_text();
  view.held = server.rotation.is_held();
  const Instant silent_since = server.probe.silent_since;
  if (view.held && silent_since != kNever) view.held_until = silent_since + ProbeHistory::kSilenceMax;
  return view;
}

}  // namespace shoal::sidecar
