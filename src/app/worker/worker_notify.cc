#include "app/worker/worker_notify.h"

#include <unistd.h>

#include <algorithm>
#include <cerrno>
#include <utility>

#include "reactor/process/process_info.h"

namespace shoal::app {
namespace {

// The user IDs of the worker's processes are looked up at most this often. A lookup reads all of /proc, and any local
// process can trigger one by sending a message.
constexpr Duration kBetweenLooks = 200ms;
// Each worker that may still send messages needs its own socket: the serving worker, its replacement, and up to two
// earlier workers that have not exited yet.
constexpr std::size_t kSockets = 4;

bool has_ended(pid_t pid) { return ::getpgid(pid) < 0 && errno == ESRCH; }

}  // namespace

std::vector<pid_t> WorkerFamily::processes() const {
  return leader > 0 ? reactor::family_of(leader, mark) : std::vector<pid_t>();
}

WorkerNotify::WorkerNotify(reactor::Loop& loop, std::function<void()> on_ready)
    : loop_(loop), on_ready_(std::move(on_ready)) {
  for (std::size_t i = 0; i < kSockets; ++i) {
    sockets_.push_back(std::make_unique<reactor::NotifySocket>(
        loop, [this, i](const reactor::Notification& notification) { on_notification(*sockets_[i], notification); }));
  }
}

Result<void> WorkerNotify::open() {
  for (const auto& socket : sockets_) {
    if (auto opened = socket->open(); !opened.ok()) return opened;
  }
  return {};
}

const std::string& WorkerNotify::begin_worker() {
  family_ = {};
  present_ = (present_ + 1) % sockets_.size();
  return sockets_[present_]->name();
}

void WorkerNotify::on_notification(const reactor::NotifySocket& socket, const reactor::Notification& notification) {
  if (!notification.ready || &socket != sockets_[present_].get() || !is_ours(notification)) return;
  on_ready_();
}

bool WorkerNotify::is_ours(const reactor::Notification& notification) {
  const pid_t sender = notification.sender_pid;
  if (family_.leader <= 0 || sender <= 0) return false;
  if (sender == family_.leader || ::getpgid(sender) == family_.leader) return true;
  if (reactor::is_in_family(sender, family_.leader, family_.mark)) return true;
  return has_ended(sender) && is_user_of_family(notification.sender_uid);
}

bool WorkerNotify::is_user_of_family(uid_t user) {
  if (user == 0 || user == ::geteuid()) return true;
  if (loop_.now() < next_look_) return false;
  next_look_ = loop_.now() + kBetweenLooks;
  const std::vector<pid_t> family = family_.processes();
  return std::any_of(family.begin(), family.end(), [&](pid_t pid) { return reactor::user_of(pid) == user; });
}

}  // namespace shoal::app
