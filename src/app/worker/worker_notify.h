// What workers say on NOTIFY_SOCKET. Each worker has a name of its own, so that its words are told from those of the
// worker beside it even when the process that said them (`systemd-notify --ready`, say) has ended before they are read.
//
// Anybody in the network namespace can see the name and send there. Believed are the processes of the worker, and of
// those that have ended the ones whose user the worker's processes run as, or shoal, or root.
#pragma once

#include <functional>
#include <memory>
#include <string>
#include <vector>

#include "base/result.h"
#include "reactor/process/notify_socket.h"

namespace shoal::app {

/// Whose words count: the worker and all that it has started (reactor::family_of).
struct WorkerFamily {
  pid_t leader = 0;  // 0 = there is none.
  std::string mark;  // Empty: there is no other worker.
  [[nodiscard]] std::vector<pid_t> processes() const;
};

class WorkerNotify {
 public:
  /// `on_ready`: the present worker says READY=1.
  WorkerNotify(reactor::Loop& loop, std::function<void()> on_ready);

  /// All sockets that are ever used.
  [[nodiscard]] Result<void> open();
  /// The value of NOTIFY_SOCKET for a new worker, which is the present one from now on. None of the last few had it.
  [[nodiscard]] const std::string& begin_worker();
  /// It has been started.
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
