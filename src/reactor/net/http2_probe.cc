#include "reactor/net/http2_probe.h"

#include <sys/socket.h>

#include <cerrno>

#include "reactor/socket_address.h"

namespace shoal::reactor {

void Http2Probe::start(Instant now, const Endpoint& server, ConnectionBlock* block) {
  deadline_ = now + kTimeout;
  const int family = family_of(server.addr);
  const SocketAddress address = to_socket_address(server, family);
  socket_.reset(::socket(family, SOCK_STREAM | SOCK_NONBLOCK | SOCK_CLOEXEC, 0));
  // Close with a reset, so that shoal does not later mistake a lingering connection for a request in flight.
  const linger reset_on_close{1, 0};
  ::setsockopt(socket_.get(), SOL_SOCKET, SO_LINGER, &reset_on_close, sizeof reset_on_close);
  // Lifting the whole block, however briefly, could let a health check pass and put the server back into rotation. So
  // the probe chooses its source port first. The exemption can end at once, because a local connection is established
  // before connect() returns.
  const SocketAddress source = to_socket_address({server.addr, 0}, family);
  if (block != nullptr && ::bind(socket_.get(), source.get(), source.size) == 0) {
    block->exempt(bound_endpoint(socket_.get()).port);
  }
  // A failure to connect is detected later, in poll().
  static_cast<void>(::connect(socket_.get(), address.get(), address.size));
  if (block != nullptr) block->exempt(std::nullopt);
}

std::optional<bool> Http2Probe::poll(Instant now) {
  if (result_ || !was_started()) return result_;
  // The client's preface ends with an empty SETTINGS frame.
  static constexpr char kPreface[] = "PRI * HTTP/2.0\r\n\r\nSM\r\n\r\n\0\0\0\4\0\0\0\0\0";
  constexpr std::uint8_t kSettings = 4;
  if (!has_sent_) has_sent_ = ::send(socket_.get(), kPreface, sizeof kPreface - 1, MSG_NOSIGNAL) > 0;
  std::uint8_t frame[4] = {};  // A frame starts with a 3-byte length and a 1-byte type.
  const ssize_t size = ::recv(socket_.get(), frame, sizeof frame, MSG_PEEK);
  const bool is_whole = size == sizeof frame;
  const bool may_come = size > 0 || (size < 0 && errno == EAGAIN);
  if (!is_whole && may_come && now < deadline_) return std::nullopt;
  socket_.reset();
  result_ = is_whole && frame[0] == 0 && frame[3] == kSettings;
  return result_;
}

}  // namespace shoal::reactor
