#include "reactor/net/tcp_table.h"

#include <arpa/inet.h>
#include <fcntl.h>
#include <linux/inet_diag.h>
#include <linux/netlink.h>
#include <linux/sock_diag.h>
#include <linux/tcp.h>
#include <netinet/in.h>
#include <sys/socket.h>

#include <algorithm>
#include <charconv>
#include <cstdio>
#include <cstring>
#include <string_view>

#include "reactor/fd.h"
#include "reactor/fields.h"

namespace shoal::reactor {
namespace {

// The kernel's numbers of a socket's state.
constexpr unsigned kEstablished = 1;
constexpr unsigned kSynReceived = 3;
constexpr unsigned kCloseWait = 8;  // The client has said all, and may wait for its answer.
constexpr unsigned kListen = 10;

constexpr std::size_t kConnectionsSkipped = 1000;  // In each table, on the search for a listener.

/// "0100007F": each word of four bytes in the machine's order.
bool read_address(std::string_view text, IpAddress& out) {
  if (text.size() != 8 && text.size() != 32) return false;
  std::uint8_t raw[16];
  for (std::size_t i = 0; i < text.size(); i += 8) {
    std::uint32_t word = 0;
    if (std::from_chars(text.data() + i, text.data() + i + 8, word, 16).ec != std::errc{}) return false;
    std::memcpy(raw + i / 2, &word, sizeof word);
  }
  const auto address = IpAddress::from_raw(Bytes(raw, text.size() / 2));
  if (address) out = *address;
  return address.has_value();
}

/// False for the table's head, too.
bool read_line(std::string_view line, TcpSocket& out) {
  unsigned state = 0;
  unsigned user = 0;
  unsigned long inode = 0;
  // Number, local and remote place, state, queues, timer, retransmissions, uid, timeout, inode.
  skip_fields(line, 1);
  const std::string_view place = take_word(line);
  const std::size_t colon = std::min(place.find(':'), place.size());
  bool is_whole = colon < place.size() && read_number(place.substr(colon + 1), out.local.port, 16);
  skip_fields(line, 1);
  is_whole = read_number(take_word(line), state, 16) && is_whole;
  skip_fields(line, 3);
  is_whole = read_number(take_word(line), user) && is_whole;
  skip_fields(line, 1);
  is_whole = read_number(take_word(line), inode) && is_whole;
  out.listens = state == kListen;
  out.is_open = state == kEstablished || state == kSynReceived || state == kCloseWait;
  out.user = user;
  out.inode = inode;
  return is_whole && read_address(place.substr(0, colon), out.local.addr);
}

/// Asks for the sockets of one family that have this port of ours.
bool ask_for_sockets(int fd, int family, std::uint16_t port, std::uint32_t states, std::uint8_t extensions) {
  struct {
    nlmsghdr head{};
    inet_diag_req_v2 wanted{};
  } request;
  request.head.nlmsg_len = sizeof request;
  request.head.nlmsg_type = SOCK_DIAG_BY_FAMILY;
  request.head.nlmsg_flags = NLM_F_REQUEST | NLM_F_DUMP;
  request.wanted.sdiag_family = static_cast<std::uint8_t>(family);
  request.wanted.sdiag_protocol = IPPROTO_TCP;
  request.wanted.idiag_states = states;
  request.wanted.idiag_ext = extensions;
  request.wanted.id.idiag_sport = htons(port);
  return ::send(fd, &request, sizeof request, 0) == static_cast<ssize_t>(sizeof request);
}

struct PortState {
  bool is_known = false;
  bool is_listened_on = false;
  bool is_connected = false;
};

bool is_among(const Binds& binds, const IpAddress& local) {
  return binds.empty() ||
         std::any_of(binds.begin(), binds.end(), [&](const PortListener& bind) { return bind.takes(local); });
}

/// Of the message about one socket; empty where it has none of this type.
std::string_view attribute_of(const char* bytes, std::size_t size, std::uint16_t type) {
  nlattr head;
  for (std::size_t at = NLMSG_ALIGN(sizeof(inet_diag_msg)); at + sizeof head <= size; at += NLA_ALIGN(head.nla_len)) {
    std::memcpy(&head, bytes + at, sizeof head);
    if (head.nla_len < sizeof head || at + head.nla_len > size) return {};
    if (head.nla_type == type) return {bytes + at + sizeof head, head.nla_len - sizeof head};
  }
  return {};
}

/// What an answer's message says of one connection. Of one that is not accepted yet an old kernel may tell no more than
/// that it is there.
TcpConnection read_connection(const char* bytes, std::size_t size) {
  TcpConnection out;
  inet_diag_msg socket;
  if (size < sizeof socket) return out;
  std::memcpy(&socket, bytes, sizeof socket);
  out.id = std::uint64_t{socket.id.idiag_cookie[1]} << 32 | socket.id.idiag_cookie[0];
  const auto address = [&](const __be32* raw) {
    const Bytes whole(reinterpret_cast<const std::uint8_t*>(raw), socket.idiag_family == AF_INET ? 4 : 16);
    return IpAddress::from_raw(whole).value_or(IpAddress{});
  };
  out.local = {address(socket.id.idiag_src), ntohs(socket.id.idiag_sport)};
  out.peer = address(socket.id.idiag_dst);
  out.inode = socket.idiag_inode;
  out.peer_closed = socket.idiag_state == kCloseWait;
  // The end that the peer has said stands in the queue like a byte until it is read.
  const bool has_end = out.peer_closed && socket.idiag_rqueue > 0;
  out.unread = socket.idiag_rqueue - (has_end ? 1 : 0);
  out.unsent = socket.idiag_wqueue;
  const std::string_view told = attribute_of(bytes, size, INET_DIAG_INFO);
  if (told.empty()) return out;
  tcp_info info{};  // The kernel's may be older and shorter, or newer and longer.
  std::memcpy(&info, told.data(), std::min(sizeof info, told.size()));
  out.received = info.tcpi_bytes_received;
  out.packets_received = info.tcpi_data_segs_in;
  out.packets_sent = info.tcpi_data_segs_out;
  out.since_received = std::chrono::milliseconds(info.tcpi_last_data_recv);
  out.since_sent = std::chrono::milliseconds(info.tcpi_last_data_sent);
  out.since_acked = std::chrono::milliseconds(info.tcpi_last_ack_recv);
  return out;
}

enum class Dump : std::uint8_t { kGoesOn, kOver, kEndedByCaller, kFailed };

using OnSocket = std::function<bool(const char* message, std::size_t size)>;

Dump read_sockets(const char* bytes, std::size_t size, const OnSocket& f) {
  nlmsghdr head;
  for (std::size_t at = 0; at + sizeof head <= size; at += NLMSG_ALIGN(head.nlmsg_len)) {
    std::memcpy(&head, bytes + at, sizeof head);
    if (head.nlmsg_type == NLMSG_DONE) return Dump::kOver;
    if (head.nlmsg_type == NLMSG_ERROR || head.nlmsg_len < sizeof head || at + head.nlmsg_len > size) {
      return Dump::kFailed;
    }
    if (!f(bytes + at + NLMSG_HDRLEN, head.nlmsg_len - NLMSG_HDRLEN)) return Dump::kEndedByCaller;
  }
  return Dump::kGoesOn;
}

/// False when the kernel does not tell.
bool each_socket_at(std::uint16_t port, std::uint32_t states, std::uint8_t extensions, const OnSocket& f) {
  const OwnedFd fd(::socket(AF_NETLINK, SOCK_RAW | SOCK_CLOEXEC | SOCK_NONBLOCK, NETLINK_SOCK_DIAG));
  if (!fd.open()) return false;
  for (const int family : {AF_INET, AF_INET6}) {
    if (!ask_for_sockets(fd.get(), family, port, states, extensions)) return false;
    Dump dump = Dump::kGoesOn;
    while (dump == Dump::kGoesOn) {
      char answer[32768];
      const ssize_t size = ::recv(fd.get(), answer, sizeof answer, 0);
      dump = size <= 0 ? Dump::kFailed : read_sockets(answer, static_cast<std::size_t>(size), f);
    }
    if (dump == Dump::kEndedByCaller) return true;
    if (dump == Dump::kFailed && family == AF_INET) return false;  // There may be no IPv6.
  }
  return true;
}

// The kernel looks for the port itself. Its tables as text would hold each connection of the last minute (TIME_WAIT),
// and on a busy host take longer to read than the loop may stand still.
PortState ask_kernel(std::uint16_t port, const Binds& binds) {
  PortState state;
  const std::uint32_t states = 1U << kListen | 1U << kEstablished | 1U << kSynReceived | 1U << kCloseWait;
  state.is_known = each_socket_at(port, states, 0, [&](const char* message, std::size_t size) {
    inet_diag_msg socket{};
    std::memcpy(&socket, message, std::min(size, sizeof socket));
    if (socket.idiag_state == kListen) {
      state.is_listened_on = true;
    } else {
      state.is_connected = is_among(binds, read_connection(message, size).local.addr);
    }
    return !state.is_connected;
  });
  return state;
}

PortState read_tables(std::uint16_t port, const Binds& binds) {
  PortState state;
  each_tcp_socket("/proc/net", [&](const TcpSocket& socket) {
    if (socket.local.port == port) {
      state.is_listened_on = state.is_listened_on || socket.listens;
      state.is_connected = state.is_connected || (socket.is_open && is_among(binds, socket.local.addr));
    }
    return !state.is_connected;
  });
  return state;
}

}  // namespace

bool PortListener::takes(const IpAddress& to) const {
  const IpAddress bound = address.unmapped();
  if (!bound.is_unspecified()) return same_host(bound, to);
  return to.unmapped().is_v4() ? bound.is_v4() || !is_v6_only : !bound.is_v4();
}

void each_tcp_socket(const std::string& net, const std::function<bool(const TcpSocket&)>& f) {
  for (const char* table : {"/tcp", "/tcp6"}) {
    std::FILE* const file = std::fopen((net + table).c_str(), "re");
    if (file == nullptr) continue;
    char line[512];
    TcpSocket socket;
    while (std::fgets(line, sizeof line, file) != nullptr) {
      if (read_line(line, socket) && !f(socket)) break;
    }
    std::fclose(file);
  }
}

Connections connections_at(std::uint16_t port, const Binds& binds) {
  PortState state = ask_kernel(port, binds);
  if (!state.is_known) state = read_tables(port, binds);
  if (state.is_connected) return Connections::kSome;
  return state.is_listened_on ? Connections::kNone : Connections::kUnknown;
}

bool each_connection_at(std::uint16_t port, const Binds& binds, const std::function<bool(const TcpConnection&)>& f) {
  return each_socket_at(port, 1U << kEstablished | 1U << kCloseWait, 1U << (INET_DIAG_INFO - 1),
                        [&](const char* message, std::size_t size) {
                          const TcpConnection connection = read_connection(message, size);
                          return !is_among(binds, connection.local.addr) || f(connection);
                        });
}

std::uint64_t digest_of_listeners() {
  std::uint64_t digest = 0;
  // Inodes are handed out in sequence, so a plain sum would often be the same for different sets.
  const auto add = [&digest](std::uint64_t inode) { digest += inode * inode * inode + 1; };
  const bool is_told = each_socket_at(0, 1U << kListen, 0, [&](const char* message, std::size_t size) {
    add(read_connection(message, size).inode);
    return true;
  });
  if (is_told) return digest;
  std::size_t connections = 0;
  each_tcp_socket("/proc/net", [&](const TcpSocket& socket) {
    if (socket.listens) add(socket.inode);
    return socket.listens || ++connections % kConnectionsSkipped != 0;
  });
  return digest;
}

bool each_listener_at(std::uint16_t port, const std::function<void(const PortListener&)>& f) {
  const bool is_told = each_socket_at(port, 1U << kListen, 0, [&](const char* message, std::size_t size) {
    const TcpConnection socket = read_connection(message, size);
    const std::string_view v6_only = attribute_of(message, size, INET_DIAG_SKV6ONLY);
    if (socket.local.port == port) f({socket.local.addr, socket.inode, !v6_only.empty() && v6_only[0] != 0});
    return true;
  });
  if (is_told) return true;
  if (!OwnedFd(::open("/proc/net/tcp", O_RDONLY | O_CLOEXEC)).open()) return false;
  // Linux lists the listeners first; a sandbox may not.
  std::size_t connections = 0;
  each_tcp_socket("/proc/net", [&](const TcpSocket& socket) {
    if (socket.listens && socket.local.port == port) f({socket.local.addr, socket.inode, false});
    return socket.listens || ++connections % kConnectionsSkipped != 0;
  });
  return true;
}

}  // namespace shoal::reactor
