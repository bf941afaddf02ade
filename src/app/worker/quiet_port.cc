#include "app/worker/quiet_port.h"

#include <algorithm>
#include <utility>

#include "reactor/tcp_table.h"

namespace shoal::app {
namespace {

// Two seconds in all: a leave has been heard by then, and HAProxy has had time to send what it was about to.
constexpr Duration kPortLookEvery = 500ms;
constexpr int kQuietLooks = 5;

}  // namespace

QuietPort::QuietPort(reactor::Loop& loop, std::function<void()> on_quiet)
    : loop_(loop), on_quiet_(std::move(on_quiet)), timer_(loop, [this] { look(); }) {}

void QuietPort::watch(const Ports& ports) {
  if (!ports_.empty()) return;
  ports_ = ports;
  quiet_looks_ = 0;
  timer_.at(loop_.now());
}

void QuietPort::stop() {
  ports_.clear();
  timer_.at(kNever);
}

void QuietPort::look() {
  const bool is_quiet = std::all_of(ports_.begin(), ports_.end(), [](std::uint16_t port) {
    return reactor::connections_at(port) == reactor::Connections::kNone;
  });
  quiet_looks_ = is_quiet ? quiet_looks_ + 1 : 0;
  if (quiet_looks_ < kQuietLooks) return timer_.at(loop_.now() + kPortLookEvery);
  on_quiet_();
}

}  // namespace shoal::app
