// What a task is told of its server: the state over all HAProxies, and where it is not as wanted, why.
#include <algorithm>

#include "sidecar/core.h"
#include "sidecar/table/explain.h"

namespace shoal::sidecar {

using announce::Reason;
using announce::Standing;

announce::Standing Core::standing(std::string_view node, const announce::Generation& generation) const {
  const std::uint32_t index = registry_.find(node);
  return index == Registry::kNone ? standing(TaskRecord(), generation) : standing(registry_[index], generation);
}

announce::Standing Core::standing(const TaskRecord& record, const announce::Generation& generation) const {
  Standing result;
  result.proxies_total = static_cast<std::uint32_t>(proxies_.size());
  for (const HaproxyInstance& proxy : proxies_) {
    result.proxies_up += proxy.session().is_up() ? 1 : 0;
    result.watch.id += proxy.session().watch_id();
    result.watch.processes += proxy.session().processes();
  }
  if (!record.announcement.exists()) {
    because(result, Reason::kRetry, "the sidecar has no announcement from this node");
    return result;
  }
  const bool is_current = record.announcement->generation.start_id == generation.start_id;
  const haproxy::ServerName name =
      is_current ? record.server : registry_.server_name(record.node, generation.start_id, record.announcement->port);
  result.server = announce::ServerName(name.view());
  const bool is_ours = !is_current || !record.name_taken;
  const bool departs = record.departs();
  const auto was_up = [](const HaproxyInstance& proxy) { return proxy.session().was_up(); };
  result.in_rotation = is_current && is_ours && !departs && result.proxies_up > 0;
  // A sidecar that has never been connected to any cannot know what a stopping one still does.
  result.out = result.drained = result.proxies_up > 0 || std::all_of(proxies_.begin(), proxies_.end(), was_up);
  for (const HaproxyInstance& proxy : proxies_)
    proxy.add_to_status(result, record, is_ours ? name.view() : std::string_view(), is_current);
  if (!is_current) {
    if (generation.start_id < record.announcement->generation.start_id || record.is_present()) {
      because(result, Reason::kFix, "another instance of this node is active; give each its own node.name");
    }
    return result;
  }
  const bool is_ready = record.announcement->state == announce::TaskState::kReady;
  const bool is_settled = departs ? result.out : is_ready && result.in_rotation;
  if (!is_settled) explain(record, result);
  return result;
}

std::string_view Core::why_out(const TaskRecord& record) const { return sidecar::why_out(record, options_.policy); }

/// The first cause that keeps the server from where it is wanted.
void Core::explain(const TaskRecord& record, Standing& standing) const {
  const Objection objected = objection(record, options_.policy);
  if (options_.dry_run) {
    return because(standing, Reason::kNone,
                   "this sidecar is in dry-run mode (haproxy.dry_run): HAProxy is not changed");
  }
  if (!record.departs() && objected == Objection::kNameTaken && registry_.is_announced_twice(record)) {
    const std::string_view pool = record.announcement->pool;
    return because(
        standing, Reason::kFix,
        "the task has announced the backend `%.*s` twice; an unnamed backend means the sidecar's haproxy.backend",
        static_cast<int>(pool.size()), pool.data());
  }
  if (!record.departs() && objected != Objection::kNone) {
    return explain_objection(record, options_.policy, objected, standing);
  }
  if (standing.proxies_up == 0) {
    const std::string_view socket = options_.sockets[0];
    const std::string_view why = proxies_[0].session().down_text();
    return because(standing, Reason::kRetry, "HAProxy is unreachable: %.*s: %.*s", static_cast<int>(socket.size()),
                   socket.data(), static_cast<int>(why.size()), why.data());
  }
  if (!record.departs()) {
    if (!record.is_present()) {
      return because(standing, Reason::kRetry,
                     record.by_key ? "its key is gone from etcd" : "gossip reports this member as failed or left");
    }
    if (record.announcement.is_outdated()) {
      return because(standing, Reason::kRetry, "this member had failed or left; announce again to return");
    }
    if ((record.shadowed && record.servable) || shared_.now < record.suspended_until()) {
      if (record.is_displaced) return because(standing, Reason::kFix, "a newer member has its gossip address");
      const AddressText place = to_text(record.endpoint());
      return because(standing, Reason::kFix, "a newer task has announced the same address, %.*s",
                     static_cast<int>(place.size()), place.view().data());
    }
    if (record.wish != announce::Wish::kNone) {  // The first words are what admin::is_by_operator looks for.
      const std::string_view wish = announce::to_text(record.wish);
      return because(standing, Reason::kFix, "an operator took it out of rotation (%.*s); undo with `shoal ready %.*s`",
                     static_cast<int>(wish.size()), wish.data(), static_cast<int>(record.node.size()),
                     record.node.view().data());
    }
    if (record.announcement->state != announce::TaskState::kReady) {
      if (standing.in_rotation) {
        return because(standing, Reason::kNone, "its worker is not ready; held in rotation by haproxy.removal_floor");
      }
      return because(standing, Reason::kNone, "its worker is unhealthy or restarting; see the task's log");
    }
    if (record.silence.is_silent()) return because(standing, Reason::kRetry, "its host does not answer");
    if (record.is_unproven || (record.needs_confirmation() && shared_.now - record.lapsed_at >= kConfirmWithin)) {
      return because(standing, Reason::kRetry, "%s", kUnconfirmedText.data());
    }
    if (record.reachability.has_failed() && options_.policy.verify) return explain_reach(record, standing);
  }
  for (std::size_t i = 0; i < proxies_.size() && standing.reason_text.empty(); ++i) {
    if (!proxies_[i].session().is_up()) continue;
    proxies_[i].explain(record, standing);
  }
}

}  // namespace shoal::sidecar
