#include "reactor/net/connection_block.h"

#include <fcntl.h>
#include <linux/filter.h>
#include <netinet/in.h>
#include <netinet/tcp.h>
#include <sys/socket.h>
#include <sys/stat.h>
#include <sys/syscall.h>
#include <unistd.h>

#include <cerrno>
#include <iterator>
#include <utility>

#include "reactor/socket_address.h"

namespace shoal::reactor {
namespace {

// Attaches a filter that drops SYN packets, except those from the port `exempt`. A connection whose handshake is in
// progress inherits the listener's filter, so dropping any other packets would break that connection. Offsets are
// relative to the TCP header.
bool attach_syn_filter(int fd, std::optional<std::uint16_t> exempt = std::nullopt) {
  constexpr unsigned kSourcePortOffset = 0;
  constexpr unsigned kFlagsOffset = 13;
  constexpr unsigned kSyn = 0x02;
  constexpr unsigned kImpossiblePort = 0x10000;
  sock_filter code[] = {
      BPF_STMT(BPF_LD | BPF_H | BPF_ABS, kSourcePortOffset),
      BPF_JUMP(BPF_JMP | BPF_JEQ | BPF_K, exempt ? unsigned{*exempt} : kImpossiblePort, 3, 0),
      BPF_STMT(BPF_LD | BPF_B | BPF_ABS, kFlagsOffset),
      BPF_JUMP(BPF_JMP | BPF_JSET | BPF_K, kSyn, 0, 1),
      BPF_STMT(BPF_RET | BPF_K, 0),
      BPF_STMT(BPF_RET | BPF_K, 0xffffffff),
  };
  const sock_fprog program{std::size(code), code};
  return ::setsockopt(fd, SOL_SOCKET, SO_ATTACH_FILTER, &program, sizeof program) == 0;
}

int get_int_option(int fd, int level, int option) {
  int value = 0;
  socklen_t size = sizeof value;
  return ::getsockopt(fd, level, option, &value, &size) == 0 ? value : 0;
}

bool set_int_option(int fd, int level, int option, int value) {
  return ::setsockopt(fd, level, option, &value, sizeof value) == 0;
}

/// Only sockets of the same owner can share a port.
bool take_owner_of(int listener, const OwnedFd& socket) {
  struct stat status {};
  const bool has_other_owner = ::fstat(listener, &status) == 0 && status.st_uid != ::geteuid();
  return !has_other_owner || ::fchown(socket.get(), status.st_uid, status.st_gid) == 0;
}

/// Steers every SYN to the socket with this index in the SO_REUSEPORT group. The kernel numbers the sockets from 0, in
/// the order of their listen() calls.
bool steer_syns_to(const OwnedFd& sink, unsigned index) {
  sock_filter code = BPF_STMT(BPF_RET | BPF_K, index);
  const sock_fprog program{1, &code};
  return ::setsockopt(sink.get(), SOL_SOCKET, SO_ATTACH_REUSEPORT_CBPF, &program, sizeof program) == 0;
}

/// Works like steer_syns_to, but steers the SYNs from the port `exempt` to the first listener of the group.
bool steer_other_syns_to(const OwnedFd& sink, unsigned index, std::uint16_t exempt) {
  // The kernel runs this program on the TCP payload, so the source port must be found from the IP header.
  constexpr auto kIpHeader = static_cast<unsigned>(SKF_NET_OFF);
  constexpr unsigned kIpv6Bit = 0x20;  // The first four bits hold the IP version, which is 4 or 6.
  constexpr unsigned kIpv6HeaderSize = 40;
  sock_filter code[] = {
      BPF_STMT(BPF_LDX | BPF_IMM, kIpv6HeaderSize),
      BPF_STMT(BPF_LD | BPF_B | BPF_ABS, kIpHeader),
      BPF_JUMP(BPF_JMP | BPF_JSET | BPF_K, kIpv6Bit, 1, 0),
      BPF_STMT(BPF_LDX | BPF_B | BPF_MSH, kIpHeader),  // This loads the size of the IPv4 header.
      BPF_STMT(BPF_LD | BPF_H | BPF_IND, kIpHeader),
      BPF_JUMP(BPF_JMP | BPF_JEQ | BPF_K, exempt, 0, 1),
      BPF_STMT(BPF_RET | BPF_K, 0),
      BPF_STMT(BPF_RET | BPF_K, index),
  };
  const sock_fprog program{std::size(code), code};
  return ::setsockopt(sink.get(), SOL_SOCKET, SO_ATTACH_REUSEPORT_CBPF, &program, sizeof program) == 0;
}

/// REQUIRES: the listener has SO_REUSEPORT.
Result<OwnedFd> open_sink(const OwnedFd& listener) {
  sockaddr_storage storage{};
  auto* const address = reinterpret_cast<sockaddr*>(&storage);
  socklen_t size = sizeof storage;
  if (::getsockname(listener.get(), address, &size) != 0) return system_error(errno, "cannot read its address");
  const sa_family_t family = storage.ss_family;
  OwnedFd sink(::socket(family, SOCK_STREAM | SOCK_CLOEXEC, 0));
  if (!sink.open()) return system_error(errno, "cannot open a socket");

  if (!set_signature(sink.get(), family, true)) return system_error(errno, "cannot set TCP_MD5SIG");
  // Sockets can join the same SO_REUSEPORT group only if they have the same owner, bound device and IPV6_V6ONLY.
  if (!take_owner_of(listener.get(), sink)) return system_error(errno, "cannot share the port of another user");
  set_int_option(sink.get(), SOL_SOCKET, SO_BINDTOIFINDEX,
                 get_int_option(listener.get(), SOL_SOCKET, SO_BINDTOIFINDEX));
  set_int_option(sink.get(), IPPROTO_IPV6, IPV6_V6ONLY, get_int_option(listener.get(), IPPROTO_IPV6, IPV6_V6ONLY));
  set_int_option(sink.get(), SOL_SOCKET, SO_REUSEADDR, 1);
  set_int_option(sink.get(), SOL_SOCKET, SO_REUSEPORT, 1);
  if (::bind(sink.get(), address, size) != 0 || ::listen(sink.get(), 1) != 0) {
    return system_error(errno, "cannot share the port");
  }
  return sink;
}

}  // namespace

// pidfd_getfd needs Linux 5.6 and permission to trace the process. That permission is missing if the worker has changed
// its user, if Yama's ptrace_scope is 2 or 3, or in Docker without CAP_SYS_PTRACE.
Result<OwnedFd> copy_descriptor(pid_t pid, int its_descriptor) {
  const OwnedFd process(static_cast<int>(::syscall(SYS_pidfd_open, pid, 0)));
  if (!process.open()) return system_error(errno, "pidfd_open");
  OwnedFd copy(static_cast<int>(::syscall(SYS_pidfd_getfd, process.get(), its_descriptor, 0)));
  if (!copy.open()) return system_error(errno, "pidfd_getfd");
  return copy;
}

bool set_signature(int socket, int family, bool is_on) {
  tcp_md5sig key{};
  key.tcpm_flags = TCP_MD5SIG_FLAG_PREFIX;  // The prefix has the length 0, so it matches all peers of one IP version.
  key.tcpm_keylen = is_on ? 1 : 0;
  const auto apply = [&] { return ::setsockopt(socket, IPPROTO_TCP, TCP_MD5SIG_EXT, &key, sizeof key) == 0; };
  key.tcpm_addr.ss_family = static_cast<sa_family_t>(family);
  if (!apply()) return false;
  if (family == AF_INET) return true;
  key.tcpm_addr = to_socket_address({IpAddress::v4(0, 0, 0, 0), 0}, family).storage;
  return apply();
}

Result<OwnedFd> open_decoy(const Endpoint& at, std::span<const int> listeners) {
  const int family = family_of(at.addr);
  OwnedFd decoy(::socket(family, SOCK_STREAM | SOCK_CLOEXEC, 0));
  if (!decoy.open()) return system_error(errno, "cannot open a socket");
  if (!listeners.empty() && !take_owner_of(listeners[0], decoy)) {
    return system_error(errno, "cannot share the port of another user");
  }
  // If the kernel lacks this option, a client or two can connect, but nobody ever accepts them.
  set_signature(decoy.get(), family, true);
  set_int_option(decoy.get(), SOL_SOCKET, SO_REUSEADDR, 1);
  set_int_option(decoy.get(), SOL_SOCKET, SO_REUSEPORT, 1);
  set_int_option(decoy.get(), IPPROTO_IP, IP_FREEBIND, 1);  // A new IPv6 address cannot be bound for a second.
  std::vector<int> changed;
  for (const int listener : listeners) {
    if (get_int_option(listener, SOL_SOCKET, SO_REUSEPORT) != 0) continue;
    if (set_int_option(listener, SOL_SOCKET, SO_REUSEPORT, 1)) changed.push_back(listener);
  }
  const SocketAddress address = to_socket_address(at, family);
  const bool listens = ::bind(decoy.get(), address.get(), address.size) == 0 && ::listen(decoy.get(), 0) == 0;
  const int code = errno;
  for (const int listener : changed) set_int_option(listener, SOL_SOCKET, SO_REUSEPORT, 0);
  if (!listens) return system_error(code, "cannot share the port");
  return decoy;
}

bool confine_to_loopback(int listener) {
  if (get_int_option(listener, SOL_SOCKET, SO_BINDTOIFINDEX) == kLoopbackInterface) return true;
  return get_int_option(listener, SOL_SOCKET, SO_REUSEPORT) == 0 &&
         set_int_option(listener, SOL_SOCKET, SO_BINDTOIFINDEX, kLoopbackInterface);
}

Result<void> ConnectionBlock::add(int listener) {
  Blocked blocked;
  blocked.listener.reset(::fcntl(listener, F_DUPFD_CLOEXEC, 0));
  if (!blocked.listener.open()) return system_error(errno, "cannot copy the listener");
  if (!attach_syn_filter(listener)) {
    const Error filter = system_error(errno, "cannot attach a socket filter");
    const Result<void> sink = add_sink(blocked);
    if (!sink.ok()) {
      set_int_option(blocked.listener.get(), SOL_SOCKET, SO_REUSEPORT, blocked.reused_port);
      return Error{filter.code, filter.message + ", and " + sink.error().message};
    }
  }
  blocked_.push_back(std::move(blocked));
  return {};
}

// Adds one sink (a dummy listener that drops SYNs) per real listener. With N listeners on an address, their
// SO_REUSEPORT group has the listeners at indexes 0 to N-1 and the sinks at N to 2N-1. The k-th call steers all SYNs to
// index k, so the last call selects the first sink.
//
// A single sink would not be enough. When a listener closes, the kernel moves the group's last socket into the gap, so
// index N would cease to exist. With N sinks, index N remains a sink until the last listener closes.
Result<void> ConnectionBlock::add_sink(Blocked& blocked) const {
  blocked.reused_port = get_int_option(blocked.listener.get(), SOL_SOCKET, SO_REUSEPORT);
  set_int_option(blocked.listener.get(), SOL_SOCKET, SO_REUSEPORT, 1);
  Result<OwnedFd> sink = open_sink(blocked.listener);
  if (!sink.ok()) return sink.error();
  blocked.sink = std::move(*sink);
  blocked.sink_index = 1;
  const Endpoint address = bound_endpoint(blocked.listener.get());
  for (const Blocked& other : blocked_) blocked.sink_index += bound_endpoint(other.listener.get()) == address ? 1 : 0;
  if (!steer_syns_to(blocked.sink, blocked.sink_index)) return system_error(errno, "cannot steer connections");
  return {};
}

void ConnectionBlock::exempt(std::optional<std::uint16_t> source_port) {
  for (const Blocked& blocked : blocked_) {
    if (!blocked.sink.open()) {
      attach_syn_filter(blocked.listener.get(), source_port);
    } else if (source_port) {
      steer_other_syns_to(blocked.sink, blocked.sink_index, *source_port);
    } else {
      steer_syns_to(blocked.sink, blocked.sink_index);
    }
  }
}

void ConnectionBlock::clear() {
  for (const Blocked& blocked : blocked_) {
    if (blocked.sink.open()) {
      steer_syns_to(blocked.sink, 0);
    } else {
      set_int_option(blocked.listener.get(), SOL_SOCKET, SO_DETACH_FILTER, 0);
    }
  }
  for (const Blocked& blocked : blocked_) {
    if (!blocked.sink.open()) continue;
    set_int_option(blocked.sink.get(), SOL_SOCKET, SO_DETACH_REUSEPORT_BPF, 0);
    set_int_option(blocked.listener.get(), SOL_SOCKET, SO_REUSEPORT, blocked.reused_port);
  }
  blocked_.clear();
}

void ConnectionBlock::make_final() {
  for (Blocked& blocked : blocked_) final_sinks_.push_back(std::move(blocked.sink));
  blocked_.clear();
}

}  // namespace shoal::reactor
