#include "sidecar/runtime/queue_drains.h"

#include <algorithm>

namespace shoal::sidecar {
namespace {

// A leaving server keeps getting new requests until a poll shows that the queue is done, so the interval is short.
constexpr Duration kQueuePollGap = 50ms;
// A backend's last server stays in rotation at most this long to work off the queue, so that a stuck queue cannot block
// a drain forever. A stopping task normally times out sooner.
constexpr Duration kQueueDrainMax = 1min;

struct QueueCounts {
  std::uint64_t queued = 0;
  std::uint64_t requests = 0;
  std::uint64_t started = 0;
  std::uint64_t failures = 0;
};

/// Sums over the backend's queue and each server's own queue, which holds requests bound to it by a cookie or a hash.
QueueCounts count_queues(std::string_view reply) {
  QueueCounts counts;
  haproxy::CountReader reader(reply);
  for (haproxy::CountRow row; reader.next(row);) {
    counts.queued += row.queued;
    counts.requests += row.server == "BACKEND" ? row.queued : row.in_flight;
    if (row.server == "BACKEND") continue;
    counts.started += row.totals.started;
    counts.failures += row.totals.refused + row.totals.retries + row.totals.redispatches;
  }
  return counts;
}

template <typename Drains>
auto* find_drain(Drains& drains, std::uint32_t backend) {
  return std::find_if(drains.begin(), drains.end(), [&](const auto& drain) { return drain.backend == backend; });
}

}  // namespace

bool QueueDrains::leaves_gracefully(const Server& server) const {
  const TaskRecord* const task = task_of(server, inputs_.registry);
  if (task == nullptr || !server.observed().in_rotation() || !same_place(server.observed().address, task->endpoint()))
    return false;
  if (task->silence.is_silent() || task->cut_since != kNever || inputs_.registry.claim_of(*task).is_taken())
    return false;
  const Cause cause = server.decision().cause;
  if (cause == Cause::kOperator) return server.decision().goal == Goal::kDrain;
  return cause == Cause::kKeyDeleted || cause == Cause::kStopping || (cause == Cause::kWithdrawn && task->is_present());
}

bool QueueDrains::has_staying_server(std::uint32_t backend) const {
  if (reader_.foreign_servers(table_.backend_name(backend).view()) > 0) return true;
  const auto& rows = table_.rows();
  return std::any_of(rows.begin(), rows.end(), [&](const Server& server) {
    if (!server.used || server.backend_number != backend || !server.observed().in_rotation()) return false;
    return !is_leaving(server.decision().goal);
  });
}

bool QueueDrains::delays(Instant now, const Server& server, Step step) {
  if ((step != Step::kTakeOut && step != Step::kDrain) || !leaves_gracefully(server)) return false;
  const std::uint32_t backend = server.backend_number;
  const auto* const found = find_drain(drains_, backend);
  if (found != drains_.end()) return found->poll_at != kNever;
  // Requests queue when a server reaches its `maxconn`. Poll the queue even if our settings have no such limit, because
  // the server may have got one from a file, from earlier settings or from an operator.
  const bool has_id = backend < ServerTable::kBackendsMax && backends_.id_of(server.backend.view()) != 0;
  const bool is_last = has_id && !has_staying_server(backend);
  drains_.push_back({.backend = backend, .poll_at = is_last ? now : kNever, .ends_at = now + kQueueDrainMax});
  return is_last;
}

void QueueDrains::end_pass() {
  for (std::size_t i = drains_.size(); i > 0; --i) {
    if (drains_[i - 1].poll_at == kNever) drains_.swap_erase(i - 1);
  }
}

void QueueDrains::add_polls(Instant now, haproxy::RuntimeSession& session) {
  for (Drain& drain : drains_) {
    if (now < drain.poll_at) continue;
    drain.poll_at = now + kQueuePollGap;
    const std::uint32_t id = backends_.id_of(table_.backend_name(drain.backend).view());
    if (session.add({.kind = haproxy::CommandKind::kShowQueues, .tag = drain.backend, .backend_id = id}) || id != 0)
      continue;
    drain.poll_at = kNever;  // The backend has been deleted.
    schedule_.plan_all();
  }
}

void QueueDrains::on_reply(Instant now, std::uint32_t backend, std::string_view reply, Reporter& report) {
  auto* const found = find_drain(drains_, backend);
  if (found == drains_.end()) return;
  Drain& drain = *found;
  const QueueCounts counts = count_queues(reply);
  if (drain.requests == 0) {
    drain.started_goal = counts.started + counts.queued;
    drain.failures = counts.failures;
  }
  bool has_leaving = false;
  for (const Server& server : table_.rows()) {
    if (!server.used || server.backend_number != backend || !leaves_gracefully(server)) continue;
    has_leaving = true;
    if (counts.queued > 0 && counts.requests != drain.requests) report.status_changed(server);
  }
  const bool goes_on = has_leaving && counts.queued > 0 && counts.started < drain.started_goal &&
                       counts.failures == drain.failures && now < drain.ends_at && !has_staying_server(backend);
  drain.requests = goes_on ? counts.requests : 0;
  if (goes_on) return;
  drain.poll_at = kNever;
  schedule_.plan_all();
}

Instant QueueDrains::next_deadline() const {
  Instant next = kNever;
  for (const Drain& drain : drains_) next = earlier(next, drain.poll_at);
  return next;
}

std::uint64_t QueueDrains::requests_left(const Server& server) const {
  const auto* const found = find_drain(drains_, server.backend_number);
  return found != drains_.end() && leaves_gracefully(server) ? found->requests : 0;
}

}  // namespace shoal::sidecar
