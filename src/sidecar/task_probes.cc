#include "sidecar/task_probes.h"

#include <algorithm>

namespace shoal::sidecar {

Instant TaskProbes::verify(Instant now, TaskRecord& record) {
  // The returned deadline is at least this far away, so that the caller does not spin.
  constexpr Duration kSoon = 10ms;
  Reachability& reach = record.reachability;
  if (reach.is_probe_due(now)) {
    const std::uint64_t id = connects_.ask(Connect::Before::kComing, {record.index, 0}, record.endpoint());
    if (id != 0) reach.begin_probe(id);
  }
  if (reach.has_failed()) return std::max(reach.retry_at(), now + kSoon);
  return reach.state() == Reachability::State::kUnknown ? now + kSoon : kNever;
}

bool TaskProbes::is_unheard(Instant now, const TaskRecord& node) const {
  if (registry_.claim_of(node).is_withheld(now)) return node.peer.is_task;
  const bool is_lost = node.cut_since != kNever || node.silence.is_silent() || node.membership.has_failed();
  return is_lost && node.peer.worker == announce::WorkerKind::kChild;
}

void TaskProbes::probe_gossip_port(Instant now, const TaskRecord& record) {
  const TaskRecord& node = registry_.node_of(record);
  if (!is_unheard(now, node) || objection(node.peer.endpoint.addr, policy_.allow_loopback) != Objection::kNone) return;
  const Connects::Asker asker{node.index, 1};
  if (connects_.ask(Connect::Before::kComing, asker, node.peer.endpoint) == 0)
    on_result(now, asker, ConnectResult::kTimedOut);
}

bool TaskProbes::waits(Instant now, const Connect& connect, Connects::Asker asker) const {
  const TaskRecord& record = registry_[asker.row];
  if (!is_to_gossip_port(asker)) return record.reachability.waits_for(connect.id);
  return same_place(record.peer.endpoint, connect.place) && is_unheard(now, record);
}

void TaskProbes::on_result(Instant now, Connects::Asker asker, ConnectResult result) {
  Endpoints& endpoints = registry_.endpoints();
  TaskRecord& record = registry_[asker.row];
  if (!is_to_gossip_port(asker)) {
    // If the port accepts connections again after a failure, another program may have taken it. Ask the task to confirm
    // that it still owns the port.
    const bool ends_gap = result == ConnectResult::kConnected && record.reachability.failures() > 0;
    if (ends_gap && !endpoints[asker.row].has_just_waited(now))
      endpoints.doubt(now, asker.row, Endpoints::Doubt::kLocal);
    return record.reachability.on_result(now, result, rng_);
  }
  registry_.each_of_node(asker.row, [&](std::uint32_t index) {
    if (result == ConnectResult::kConnected) {
      endpoints.ask(now, index);
    } else if (result == ConnectResult::kRefused) {
      if (record.peer.worker == announce::WorkerKind::kChild) endpoints.doubt(now, index, Endpoints::Doubt::kCertain);
    } else if (endpoints[index].is_withheld(now)) {
      // The server is being kept out of rotation until its task confirms the address over gossip. But the gossip port
      // is unreachable, perhaps behind a firewall, so that may never happen. End the wait by moving its deadline to
      // now.
      endpoints.withhold(index, now);
    }
  });
}

}  // namespace shoal::sidecar
