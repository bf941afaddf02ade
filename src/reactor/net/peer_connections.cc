#include "reactor/net/peer_connections.h"

#include <linux/inet_diag.h>
#include <linux/netlink.h>
#include <linux/sock_diag.h>
#include <netinet/in.h>
#include <netinet/tcp.h>
#include <sys/socket.h>

#include <algorithm>
#include <cstring>

#include "reactor/fd.h"

namespace shoal::reactor {
namespace {

OwnedFd open_diag_socket() {
  return OwnedFd(::socket(AF_NETLINK, SOCK_RAW | SOCK_CLOEXEC | SOCK_NONBLOCK, NETLINK_SOCK_DIAG));
}

bool send_diag_request(int fd, std::uint16_t type, int flags, int family, const inet_diag_sockid& id) {
  struct {
    nlmsghdr head{};
    inet_diag_req_v2 body{};
  } request;
  request.head.nlmsg_len = sizeof request;
  request.head.nlmsg_type = type;
  request.head.nlmsg_flags = static_cast<std::uint16_t>(NLM_F_REQUEST | flags);
  request.body.sdiag_family = static_cast<std::uint8_t>(family);
  request.body.sdiag_protocol = IPPROTO_TCP;
  request.body.idiag_states = 1U << TCP_ESTABLISHED;
  request.body.idiag_ext = 1U << (INET_DIAG_INFO - 1);
  request.body.id = id;
  return ::send(fd, &request, sizeof request, 0) == static_cast<ssize_t>(sizeof request);
}

/// `socket.id` includes the kernel's unique cookie, so this cannot abort a newer connection that reuses the ports.
bool abort_connection(int fd, const inet_diag_msg& socket) {
  struct {
    nlmsghdr head{};
    nlmsgerr result{};
  } answer;
  return send_diag_request(fd, SOCK_DESTROY, NLM_F_ACK, socket.idiag_family, socket.id) &&
         ::recv(fd, &answer, sizeof answer, 0) == static_cast<ssize_t>(sizeof answer) && answer.result.error == 0;
}

bool find_tcp_info(Bytes attributes, tcp_info& info) {
  nlattr head;
  for (std::size_t at = 0; at + sizeof head <= attributes.size(); at += NLA_ALIGN(head.nla_len)) {
    std::memcpy(&head, &attributes[at], sizeof head);
    if (head.nla_len < sizeof head || at + head.nla_len > attributes.size()) return false;
    if (head.nla_type != INET_DIAG_INFO) continue;
    std::memcpy(&info, attributes.data() + at + sizeof head, std::min(sizeof info, head.nla_len - sizeof head));
    return true;
  }
  return false;
}

struct PeerSurvey {
  const Endpoint& peer;
  Duration quiet_for;
  OwnedFd aborts;  // Abort requests need their own netlink socket, because the other one is busy listing connections.
  PeerConnections found;

  void add(Bytes message) {
    inet_diag_msg socket;
    if (message.size() < sizeof socket) return;
    std::memcpy(&socket, message.data(), sizeof socket);
    std::uint8_t raw[16];
    std::memcpy(raw, socket.id.idiag_dst, sizeof raw);
    const auto address = IpAddress::from_raw(Bytes(raw, socket.idiag_family == AF_INET ? 4 : 16));
    if (!address || !same_place(Endpoint{*address, ntohs(socket.id.idiag_dport)}, peer)) return;
    ++found.all;
    tcp_info info{};
    const bool is_known = find_tcp_info(message.subspan(sizeof socket), info);
    const std::chrono::milliseconds unheard(std::min(info.tcpi_last_ack_recv, info.tcpi_last_data_recv));
    if (!is_known || unheard < quiet_for) {
      ++found.answering;
      return;
    }
    if (info.tcpi_retransmits > 0 || info.tcpi_probes > 0) ++found.stuck;
    if (aborts.open() && abort_connection(aborts.get(), socket)) ++found.aborted;
  }

  /// Reads one batch of the kernel's list of connections. Returns false at the end of the list.
  bool read(int fd) {
    std::uint8_t bytes[32768];
    const auto size = static_cast<std::size_t>(std::max<ssize_t>(::recv(fd, bytes, sizeof bytes, 0), 0));
    nlmsghdr head;
    for (std::size_t at = 0; at + sizeof head <= size; at += NLMSG_ALIGN(head.nlmsg_len)) {
      std::memcpy(&head, bytes + at, sizeof head);
      const bool is_whole = head.nlmsg_len >= sizeof head && at + head.nlmsg_len <= size;
      if (head.nlmsg_type != SOCK_DIAG_BY_FAMILY || !is_whole) return false;
      add(Bytes(bytes + at + sizeof head, head.nlmsg_len - sizeof head));
    }
    return size > 0;
  }
};

}  // namespace

PeerConnections connections_to(const Endpoint& peer, Duration quiet_for, bool aborts) {
  PeerSurvey survey{peer, quiet_for, aborts ? open_diag_socket() : OwnedFd(), {}};
  inet_diag_sockid wanted{};
  wanted.idiag_dport = htons(peer.port);
  for (const int family : {AF_INET, AF_INET6}) {  // An IPv6 socket may be connected to a mapped IPv4 address.
    const OwnedFd fd = open_diag_socket();
    bool has_more = fd.open() && send_diag_request(fd.get(), SOCK_DIAG_BY_FAMILY, NLM_F_DUMP, family, wanted);
    while (has_more) has_more = survey.read(fd.get());
  }
  return survey.found;
}

}  // namespace shoal::reactor
