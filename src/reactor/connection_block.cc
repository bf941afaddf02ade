#include "reactor/connection_block.h"

#include <fcntl.h>
#include <linux/filter.h>
#include <sys/socket.h>
#include <sys/syscall.h>
#include <unistd.h>

#include <iterator>
#include <utility>

namespace shoal::reactor {
namespace {

// The filter sees a packet from its TCP header on. A connection that is being made inherits it, so it drops nothing
// but a SYN.
bool attach_syn_filter(int fd) {
  constexpr unsigned kFlagsOffset = 13;
  constexpr unsigned kSyn = 0x02;
  sock_filter code[] = {
      BPF_STMT(BPF_LD | BPF_B | BPF_ABS, kFlagsOffset),
      BPF_JUMP(BPF_JMP | BPF_JSET | BPF_K, kSyn, 0, 1),
      BPF_STMT(BPF_RET | BPF_K, 0),
      BPF_STMT(BPF_RET | BPF_K, 0xffffffff),
  };
  const sock_fprog program{std::size(code), code};
  return ::setsockopt(fd, SOL_SOCKET, SO_ATTACH_FILTER, &program, sizeof program) == 0;
}

}  // namespace

bool ConnectionBlock::add(int listener) { return keep(OwnedFd(::fcntl(listener, F_DUPFD_CLOEXEC, 0))); }

bool ConnectionBlock::add(pid_t pid, int its_descriptor) {
  const OwnedFd process(static_cast<int>(::syscall(SYS_pidfd_open, pid, 0)));
  if (!process.open()) return false;
  return keep(OwnedFd(static_cast<int>(::syscall(SYS_pidfd_getfd, process.get(), its_descriptor, 0))));
}

bool ConnectionBlock::keep(OwnedFd listener) {
  if (!listener.open() || !attach_syn_filter(listener.get())) return false;
  listeners_.push_back(std::move(listener));
  return true;
}

void ConnectionBlock::suspend(bool is_suspended) {
  for (const OwnedFd& listener : listeners_) {
    const int unused = 0;
    if (is_suspended) {
      ::setsockopt(listener.get(), SOL_SOCKET, SO_DETACH_FILTER, &unused, sizeof unused);
    } else {
      attach_syn_filter(listener.get());
    }
  }
}

void ConnectionBlock::clear() {
  suspend(true);
  listeners_.clear();
}

}  // namespace shoal::reactor
