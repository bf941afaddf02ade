// WorkerNotify receives the sd_notify messages that workers (successive runs of the user's server) send to
// NOTIFY_SOCKET. Each worker gets its own socket, so a message can be attributed to the right worker even if its sender
// (such as `systemd-notify --ready`) has exited.
//
// Any process in the network namespace can send to these sockets, so the sender is checked. A sender that is still
// running must be one of the worker's processes. A sender that has exited must have run as root, as shoal's user, or as
// the user of one of the worker's processes.
#pragma once

#include <functional>
#include <memory>
#include <string>
#include <vector>

#include "base/result.h"
#include "reactor/process/notify_socket.h"

namespace shoal::app {

/// Identifies a worker's main process and all its descendants (see reactor::family_of).
struct WorkerFamily {
  pid_t leader = 0;  // This is the main process, or 0 if no worker is running.
  // This is an environment variable that the worker's processes inherit, and that distinguishes them from another
  // worker's. It is empty if no other worker is running.
  std::string mark;
  [[nodiscard]] std::vector<pid_t> processes() const;
};

class WorkerNotify {
 public:
  /// `on_ready` is called when the current worker sends READY=1.
  WorkerNotify(reactor::Loop& loop, std::function<void()> on_ready);

  /// Opens the fixed pool of sockets, which successive workers use in turn.
  [[nodiscard]] Result<void> open();
  /// Returns the value of NOTIFY_SOCKET for a new worker, which becomes the current worker. The value differs from
  /// those of the last few workers.
  [[nodiscard]] const std::string& begin_worker();
  /// Call this once the current worker has been spawned.
  void worker_started(const WorkerFamily& family) { family_ = family; }

 private:
  void on_notification(const reactor::NotifySocket& socket, const reactor::Notification& notification);
  [[nodiscard]] bool is_ours(const reactor::Notification& notification);
  [[nodiscard]] bool is_user_of_family(uid_t user);

  reactor::Loop& loop_;
  std::function<void()> on_ready_;
  std::vector<std::unique_ptr<reactor::NotifySocket>> sockets_;
  std::size_t present_ = 0;
  WorkerFamily family_;
  Instant next_look_{};
};

}  // namespace shoal::app
