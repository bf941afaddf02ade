#include "reactor/fs/relay_input.h"

#include <poll.h>
#include <sys/prctl.h>
#include <sys/socket.h>
#include <sys/wait.h>
#include <unistd.h>

#include <array>
#include <cerrno>
#include <csignal>
#include <utility>

#include "base/time.h"

namespace shoal::reactor {
namespace {

// After one of the two processes has died, or a fork has failed, the next fork waits this long. A program that kills
// all processes of a service in rounds, as systemd does, then comes to an end.
constexpr Duration kSparePause = 1s;

}  // namespace

std::string_view RelayInput::read(std::span<char> buffer) {
  for (;;) {
    if (spare_ == 0 && std::chrono::steady_clock::now() >= fork_at_) fork_spare();
    std::array<pollfd, 2> waits = {{{pipe_, POLLIN, 0}, {lifeline_.get(), POLLIN, 0}}};
    const int ready = ::poll(waits.data(), waits.size(), spare_ == 0 ? static_cast<int>(to_ms(kSparePause)) : -1);
    if (waits[1].revents != 0) {
      end_spare();
      fork_at_ = std::chrono::steady_clock::now() + kSparePause;
    }
    if (ready >= 0 && waits[0].revents == 0) continue;
    const ssize_t size = ::read(pipe_, buffer.data(), buffer.size());
    if (size >= 0) return {buffer.data(), static_cast<std::size_t>(size)};
    if (errno != EINTR) return {};
  }
}

void RelayInput::end_spare() {
  if (spare_ == 0) return;
  ::kill(spare_, SIGKILL);
  ::waitpid(std::exchange(spare_, 0), nullptr, 0);
  lifeline_.reset();
  fork_at_ = {};
}

void RelayInput::fork_spare() {
  // A takeover is reported only now, because it is no news if both processes are killed in turn at a stop.
  if (std::exchange(has_taken_over_, false)) report_({.kind = RelayNews::Kind::kReplaced});
  fork_at_ = std::chrono::steady_clock::now() + kSparePause;
  std::array<int, 2> ends{};
  if (::socketpair(AF_UNIX, SOCK_STREAM | SOCK_CLOEXEC, 0, ends.data()) != 0) return;
  OwnedFd relays_end(ends[0]);
  const OwnedFd spares_end(ends[1]);
  const pid_t pid = ::fork();
  if (pid > 0) {
    spare_ = pid;
    lifeline_ = std::move(relays_end);
    return;
  }
  if (pid < 0) return;
  relays_end.reset();
  // A kill by the relay's name, or of its process group, must not hit the spare.
  ::prctl(PR_SET_NAME, "shoal-spare");
  ::setpgid(0, 0);
  char none = 0;
  while (::read(spares_end.get(), &none, 1) < 0 && errno == EINTR) {
  }
  ::prctl(PR_SET_NAME, "shoal-log");
  fork_at_ = std::chrono::steady_clock::now() + kSparePause;
  has_taken_over_ = true;
}

}  // namespace shoal::reactor
