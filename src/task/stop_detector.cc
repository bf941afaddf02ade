#include "task/stop_detector.h"

#include <algorithm>

namespace shoal::task {

void StopDetector::on_processes(Instant now, std::span<const WorkerProcess> processes) {
  watched_.clear();
  all_stopped_ = true;
  for (const WorkerProcess& process : processes) {
    all_stopped_ = all_stopped_ && process.is_stopped;
    auto* const sibling = std::find_if(watched_.begin(), watched_.end(), [&](const WorkerProcess& other) {
      return other.parent == process.parent && other.command == process.command;
    });
    if (sibling == watched_.end()) {
      if (!watched_.full()) watched_.push_back(process);
    } else if (sibling->is_stopped) {
      *sibling = process;
    }
  }
  if (stopped_pid() != 0) {
    verdict_at_ = earlier(verdict_at_, now + kGrace);
    return;
  }
  verdict_at_ = kNever;
  stopped_services_ = 0;
}

void StopDetector::on_probes(Instant now, std::uint32_t waiting) {
  if (!is_undecided()) return;
  if (all_stopped_) waiting = kAllServices;
  if (now >= verdict_at_) stopped_services_ = waiting;
  if (waiting == 0) verdict_at_ = kNever;
}

std::int32_t StopDetector::stopped_pid() const {
  const auto* const found =
      std::find_if(watched_.begin(), watched_.end(), [](const WorkerProcess& process) { return process.is_stopped; });
  return found == watched_.end() ? 0 : found->pid;
}

}  // namespace shoal::task
