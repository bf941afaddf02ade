#include "sidecar/runtime/drain_poller.h"

#include <utility>

namespace shoal::sidecar {
namespace {

constexpr Duration kPausePerPoll = 1ms;  // However many servers leave, HAProxy gets at most 1,000 polls a second.

}  // namespace

void DrainPoller::on_observed(Instant now, std::uint32_t row, bool was_in_maintenance) {
  Server& server = table_[row];
  if (server.observed().is_draining()) watch(row);
  if (was_in_maintenance || !server.observed().in_maintenance()) return;
  server.drain.in_flight_ = 0;
  poll_soon(now);
}

void DrainPoller::on_left_rotation(Instant now, Server& server) {
  interval_.reset();
  server.drain.out_since_ = now;
}

void DrainPoller::inherit(std::uint32_t row, const Server& previous) {
  table_[row].drain.in_flight_ = previous.drain.in_flight_;
  if (previous.observed().is_draining()) watch(row);
}

bool DrainPoller::stays_out(const Server& server) {
  const Observed& observed = server.observed();
  if (observed.is_taken_out() || (observed.is_slot && !server.task.has_record())) return true;
  const Goal goal = server.decision().goal;
  return goal == Goal::kOut || goal == Goal::kAbsent;
}

bool DrainPoller::add_polls(Instant now, bool polls_all, Batch& batch) {
  if (polls_all) poll_at_ = kNever;
  draining_.erase_if([&](std::uint32_t row) {
    const Server& server = table_[row];
    const bool is_out = server.observed().in_maintenance() || server.retry.is_taken_out_by(batch.number());
    return !server.used || !server.observed().present || server.observed().drained || !is_out;
  });
  std::size_t polls = 0;
  for (std::size_t n = 0; n < draining_.size(); ++n) {
    const std::size_t at = (cursor_ + n) % draining_.size();
    const Server& server = table_[draining_[at]];
    if (server.id() == 0 || server.retry.expects_row()) continue;
    // Skip a server whose task is unknown while the sidecar is restoring the state that the server had before a reload.
    // If the server were found idle, its `server-template` slot would be freed before the restore.
    if (server.saved.exists() && !server.task.has_record()) continue;
    if (!server.retry.is_taken_out_by(batch.number()) && !(polls_all && stays_out(server))) continue;
    if (polls == Batch::kDrainPollsMax || !batch.query_counted_row(draining_[at], server.id())) {
      cursor_ = at;
      break;
    }
    ++polls;
  }
  if (polls == 0) return false;
  paused_until_ = std::max(paused_until_, now) + kPausePerPoll * static_cast<int>(polls);
  poll_at_ = earlier(poll_at_, now + interval_.take());
  return true;
}

bool DrainPoller::on_count(Instant now, Server& server, std::uint64_t in_flight, Reporter& report) {
  if (std::exchange(server.drain.in_flight_, in_flight) != in_flight) report.status_changed(server);
  if (in_flight > 0 || server.observed().drained) return false;
  server.observe_drained();
  const Instant out_since = std::exchange(server.drain.out_since_, kNever);
  if (out_since != kNever) report.times().drains.add(now - out_since);
  interval_.reset();
  report.status_changed(server);
  return true;
}

}  // namespace shoal::sidecar
