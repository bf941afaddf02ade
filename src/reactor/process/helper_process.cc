#include "reactor/process/helper_process.h"

#include <poll.h>
#include <sys/socket.h>
#include <sys/wait.h>
#include <unistd.h>

#include <algorithm>
#include <array>
#include <cerrno>
#include <csignal>
#include <cstring>
#include <utility>

namespace shoal::reactor {
namespace {

constexpr std::size_t kHelperMessageMax = 4096;

Error cannot_fork() { return Error{errno, std::string("cannot start a process: ") + std::strerror(errno)}; }

}  // namespace

Result<void> HelperProcess::start(const std::function<void(OwnedFd)>& body) {
  SHOAL_ASSERT(pid_ == 0);
  std::array<int, 2> ends{};
  if (::socketpair(AF_UNIX, SOCK_SEQPACKET | SOCK_CLOEXEC, 0, ends.data()) != 0) return cannot_fork();
  OwnedFd parents(ends[0]);
  OwnedFd childs(ends[1]);
  const pid_t pid = ::fork();
  if (pid < 0) return cannot_fork();
  if (pid == 0) {
    parents.reset();
    ::setsid();
    for (const int number : {SIGINT, SIGTERM, SIGHUP, SIGPIPE}) std::signal(number, SIG_IGN);
    body(std::move(childs));
    ::_exit(0);
  }
  pid_ = pid;
  link_ = std::move(parents);
  return {};
}

std::optional<std::string> HelperProcess::receive(Duration wait) {
  pollfd wanted{link_.get(), POLLIN, 0};
  int ready = ::poll(&wanted, 1, static_cast<int>(to_ms(wait)));
  while (ready < 0 && errno == EINTR) ready = ::poll(&wanted, 1, static_cast<int>(to_ms(wait)));
  std::string message(kHelperMessageMax, '\0');
  const ssize_t size = ready > 0 ? ::recv(link_.get(), message.data(), message.size(), MSG_DONTWAIT) : 0;
  if (size <= 0) return std::nullopt;
  message.resize(static_cast<std::size_t>(size));
  return message;
}

HelperProcess::~HelperProcess() {
  if (pid_ == 0) return;
  ::shutdown(link_.get(), SHUT_WR);
  while (receive(kEndWait)) {
  }
  // By now the helper has either finished and closed its socket, or is hung. In both cases it is safe to kill.
  if (::waitpid(pid_, nullptr, WNOHANG) != 0) return;
  ::kill(pid_, SIGKILL);
  while (::waitpid(pid_, nullptr, 0) < 0 && errno == EINTR) {
  }
}

ParentLink::ParentLink(Loop& loop, std::function<void()> on_end)
    : on_end_(std::move(on_end)),
      watch_(
          loop,
          [](void* context, Watch::Ready) {  // The parent never writes, so readable means EOF.
            auto* const self = static_cast<ParentLink*>(context);
            self->watch_.want(false, false);
            self->on_end_();
          },
          this) {}

Result<void> ParentLink::open(OwnedFd fd) {
  Result<void> opened = watch_.open(std::move(fd));
  if (opened.ok()) watch_.want(true, false);
  return opened;
}

void ParentLink::send(std::string_view message) {
  ::send(watch_.fd(), message.data(), std::min(message.size(), kHelperMessageMax), MSG_NOSIGNAL);
}

}  // namespace shoal::reactor
