// What one HAProxy has of a task's server, and what keeps it from where it is wanted.
#include "sidecar/explain.h"
#include "sidecar/proxy.h"

namespace shoal::sidecar {
namespace {

/// Longer than any change of HAProxy's socket at a reload.
constexpr Duration kNobodyFor = 1s;

}  // namespace

using announce::Reason;
using announce::Standing;

const Server* Proxy::find_server(const TaskRecord& fact, std::string_view name, bool is_current) const {
  const std::uint32_t index = table_.find(fact.announcement->pool, name);
  if (index != ServerTable::kNone) return &table_[index];
  if (is_current) return nullptr;
  // An earlier start's pool is not remembered.
  for (std::uint32_t i = 0; i < table_.size(); ++i) {
    if (table_[i].used && table_[i].name == name) return &table_[i];
  }
  return nullptr;
}

/// What took it out of rotation.
std::string_view Proxy::why_out(const Server& server) const {
  if (!has_task(server)) return server.superseded ? "its task has another server now" : "no task claims it";
  return sidecar::why_out(registry_[server.fact], options_.policy);
}

/// No process of that HAProxy is left that could send requests.
bool Proxy::is_gone() const {
  const Instant since = session_.nobody_since();
  return since != kNever && shared_.now - since >= kNobodyFor;
}

void Proxy::add_to(Standing& standing, const TaskRecord& fact, std::string_view name, bool is_current) const {
  const Server* const server = name.empty() ? nullptr : find_server(fact, name, is_current);
  if (server != nullptr && server->has_old()) {  // In an old process, also while the new one does not answer yet.
    standing.drained = false;
    standing.in_flight += server->old_in_flight();
  }
  if (!session_.is_up()) {
    // One that is silent may still have the server, and send it requests.
    if (!is_gone()) standing.out = standing.drained = false;
    return;
  }
  const bool is_present = server != nullptr && server->observed.present;
  if (server != nullptr && server->bound()) {
    standing.server = announce::ServerName(name_in_haproxy(*server).view());
  }
  const bool has_it = has_read_ && is_present && server->observed.in_rotation() &&
                      same_place(server->observed.address, fact.endpoint());
  standing.in_rotation = standing.in_rotation && has_it;
  standing.proxies_in_rotation += has_it && is_current ? 1 : 0;
  const bool is_in_doubt = server != nullptr && server->in_doubt;
  const bool is_out = has_read_ && !is_in_doubt && (!is_present || server->observed.in_maintenance());
  standing.out = standing.out && is_out;
  standing.drained = standing.drained && is_out && (!is_present || server->observed.drained);
  if (is_present) standing.in_flight += static_cast<std::uint32_t>(server->in_flight);
  if (is_current) count_foreign(fact, standing);
}

void Proxy::explain(const TaskRecord& fact, Standing& standing) const {
  const Server* const server = find(fact);
  const std::string_view socket = options_.sockets[number_];
  const int socket_size = static_cast<int>(socket.size());
  const bool has_slots = server != nullptr && slots_.pool(server->pool_number).slots > 0;
  if (!has_read_) {
    return because(standing, Reason::kRetry, "HAProxy's table at %.*s has not been read yet", socket_size,
                   socket.data());
  }
  if (fact.departs()) {
    if (server != nullptr && server->refused != haproxy::Outcome::kDone)
      explain_refusal(*server, has_slots, socket, standing);
    return;
  }
  const announce::ReasonText fault = pool_fault(fact.announcement->pool, pool_setting(fact));
  if (!fault.empty())
    return because(standing, Reason::kFix, "%.*s", static_cast<int>(fault.size()), fault.view().data());
  if (options_.reads_only && (server == nullptr || !server->observed.present)) {
    return because(standing, Reason::kRetry,
                   "HAProxy has not loaded the server from its configuration file yet (haproxy.mode)");
  }
  if (server == nullptr) return because(standing, Reason::kRetry, "the sidecar's table of servers is full");
  if (server->refused != haproxy::Outcome::kDone) return explain_refusal(*server, has_slots, socket, standing);
  if (server->observed.is_operators()) {
    const haproxy::ServerName name = name_in_haproxy(*server);
    return because(
        standing, Reason::kFix,
        "an operator has put the server into %s on HAProxy's socket %.*s; `set server %.*s/%.*s state ready` "
        "ends it",
        server->observed.in_maintenance() ? "maintenance" : "drain", socket_size, socket.data(),
        static_cast<int>(server->pool.view().size()), server->pool.view().data(), static_cast<int>(name.view().size()),
        name.view().data());
  }
  if (server->observed.present && server->observed.admin == 0 && server->observed.weight > 0 &&
      !server->observed.in_rotation()) {
    const AddressText place = to_text(fact.endpoint());
    if (options_.check_first) {
      return because(standing, Reason::kNone, "HAProxy's own check of %.*s has not passed yet",
                     static_cast<int>(place.size()), place.view().data());
    }
    const std::string_view result = server->check_result;
    if (result.empty()) {
      return because(standing, Reason::kRetry, "HAProxy's own check of %.*s fails", static_cast<int>(place.size()),
                     place.view().data());
    }
    return because(standing, Reason::kRetry,
                   "HAProxy's own check of %.*s fails: %.*s; change the worker, or the check of the backend `%.*s`",
                   static_cast<int>(place.size()), place.view().data(), static_cast<int>(result.size()), result.data(),
                   static_cast<int>(server->pool.view().size()), server->pool.view().data());
  }
}

ServerView Proxy::view_of(Instant now, std::uint32_t index) const {
  const Server& server = table_[index];
  ServerView view;
  view.proxy = number_;
  if (has_task(server)) view.node = registry_[server.fact].node;
  view.pool = server.pool.view();
  view.server = server.name.view();
  if (server.bound()) view.slot = name_in_haproxy(server);
  view.place = server.observed.address;
  view.fact = has_task(server) ? server.fact : Registry::kNone;
  if (has_task(server)) view.place = registry_[server.fact].endpoint();
  view.wanted = wanted_of(now, server);
  view.observed = server.observed;
  view.in_flight = server.in_flight + server.old_in_flight();
  view.requests_now = server.requests_now;
  view.requests = server.requests;
  view.refusal = server.refusal;
  view.held = server.held;
  if (server.held && server.answer.silent_since != kNever) view.held_until = server.answer.silent_since + kSilentMost;
  return view;
}

}  // namespace shoal::sidecar
