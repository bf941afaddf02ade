#include "reactor/fs/parked_file.h"

#include <sys/socket.h>

#include <cerrno>
#include <cstring>

#include "reactor/fs/mounts.h"
#include "reactor/socket_address.h"

namespace shoal::reactor {
namespace {

/// Holds a socket message with one dummy byte of data and space for one descriptor (SCM_RIGHTS).
struct DescriptorMessage {
  DescriptorMessage() {
    header.msg_iov = &data;
    header.msg_iovlen = 1;
    header.msg_control = control.data();
    header.msg_controllen = control.size();
  }

  alignas(cmsghdr) std::array<char, CMSG_SPACE(sizeof(int))> control{};
  char byte = 0;
  iovec data{&byte, 1};
  msghdr header{};
};

}  // namespace

Result<void> ParkedFile::reserve() {
  close();
  std::array<int, 2> ends{};
  if (::socketpair(AF_UNIX, SOCK_DGRAM | SOCK_CLOEXEC | SOCK_NONBLOCK, 0, ends.data()) != 0) {
    return system_error(errno, "cannot create a pair of sockets");
  }
  ends_ = {OwnedFd(ends[0]), OwnedFd(ends[1])};
  return {};
}

Result<void> ParkedFile::park(int fd) const {
  DescriptorMessage message;
  cmsghdr* const rights = CMSG_FIRSTHDR(&message.header);
  rights->cmsg_level = SOL_SOCKET;
  rights->cmsg_type = SCM_RIGHTS;
  rights->cmsg_len = CMSG_LEN(sizeof fd);
  std::memcpy(CMSG_DATA(rights), &fd, sizeof fd);
  if (::sendmsg(ends_[0].get(), &message.header, MSG_NOSIGNAL) < 0)
    return system_error(errno, "cannot keep a file open");
  return {};
}

void ParkedFile::take_if_remote(OwnedFd& file, const std::string& path) {
  if (file.open() && !RemoteMounts().remote_mount_of(path).empty() && reserve().ok() && park(file.get()).ok())
    file.reset();
}

OwnedFd ParkedFile::borrow() const { return receive(MSG_PEEK); }

void ParkedFile::release() const { static_cast<void>(receive(0)); }

OwnedFd ParkedFile::receive(int flags) const {
  DescriptorMessage message;
  if (::recvmsg(ends_[1].get(), &message.header, flags | MSG_CMSG_CLOEXEC) < 0) return {};
  int fd = -1;
  if (const cmsghdr* const rights = CMSG_FIRSTHDR(&message.header)) std::memcpy(&fd, CMSG_DATA(rights), sizeof fd);
  return OwnedFd(fd);
}

}  // namespace shoal::reactor
