#include "app/task/failure_trace.h"

#include <csignal>
#include <utility>

#include "reactor/system.h"

namespace shoal::app {
namespace {

/// A task whose worker failed at startup waits at most this long to join the cluster, so that other members learn the
/// reason. A longer wait would delay the task's exit whenever the cluster is unreachable.
constexpr Duration kTraceWaitMost = 1s;
constexpr Duration kTraceJoinPoll = 20ms;

/// Describes a failure so as to complete the sentence "its worker ...". Returns "" if `note` is not a worker failure.
std::string worker_failure_text(const task::Note& note) {
  const std::string status = "status " + std::to_string(note.number);
  const char* const hint = note.number == 128 + SIGKILL ? " (killed, perhaps for lack of memory)" : "";
  if (note.kind == task::Note::Kind::kWorkerExited) return "exited with " + status + hint;
  if (note.kind == task::Note::Kind::kWorkerNotStarted) return "could not be run (" + status + ")";
  if (note.kind == task::Note::Kind::kStartCancelled) return "was not started, because worker.before failed";
  return note.kind == task::Note::Kind::kNotReadyInTime ? "was not ready within worker.ready_timeout" : "";
}

}  // namespace

FailureTrace::FailureTrace(reactor::Loop& loop, GossipDriver& gossip)
    : loop_(loop), gossip_(gossip), timer_(loop, [this] { leave_if_seen(); }) {}

bool FailureTrace::on_effect(const task::SupervisorEffect& effect) {
  if (std::holds_alternative<task::SpawnWorker>(effect)) expects_exit_ = false;
  const auto* const note = std::get_if<task::Note>(&effect);
  if (note == nullptr) return false;
  if (note->kind == task::Note::Kind::kStopRequested) is_stop_requested_ = true;
  if (note->kind == task::Note::Kind::kToldToEnd) expects_exit_ = true;
  if (note->kind == task::Note::Kind::kWorkerReady) {
    was_ready_ = true;
    return !std::exchange(tag_, {}).empty();
  }
  const std::string text = worker_failure_text(*note);
  if (text.empty() || is_stop_requested_ || std::exchange(expects_exit_, true)) return false;
  tag_ = text + " @" + std::to_string(reactor::wall_clock_ms());
  return true;
}

void FailureTrace::leave() {
  if (!tag_.empty() && !was_ready_ && !is_stop_requested_) leave_by_ = loop_.now() + kTraceWaitMost;
  leave_if_seen();
}

void FailureTrace::leave_if_seen() {
  if (loop_.now() >= leave_by_ || (gossip_.is_on() && gossip_.joined())) return gossip_.leave();
  timer_.at(loop_.now() + kTraceJoinPoll);
}

}  // namespace shoal::app
