#include "app/common/reload_signal.h"

#include <csignal>
#include <utility>

#include "reactor/process/process_info.h"

namespace shoal::app {

bool is_reexecuted_master(pid_t pid) { return reactor::was_given_variable(pid, "HAPROXY_MWORKER_REEXEC=1"); }

ReloadSignal::ReloadSignal(reactor::Loop& loop, std::function<void(pid_t)> send)
    : loop_(loop), send_(std::move(send)), timer_(loop, [this] { poll(); }) {}

void ReloadSignal::request(pid_t master, Duration timeout) {
  master_ = master;
  deadline_ = loop_.now() + timeout;
  poll();
}

void ReloadSignal::poll() {
  // In measurements, HAProxy ignored SIGUSR2 for less than 150 ms after a reload began, so a few polls usually suffice.
  constexpr Duration kPollInterval = 20ms;
  if (loop_.now() < deadline_ && reactor::would_miss_signal(master_, SIGUSR2)) {
    timer_.at(loop_.now() + kPollInterval);
    return;
  }
  timer_.stop();
  send_(master_);
}

}  // namespace shoal::app
