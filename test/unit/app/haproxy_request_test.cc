#include "app/common/haproxy_request.h"

#include <doctest/doctest.h>
#include <sys/socket.h>
#include <unistd.h>

#include <array>
#include <cerrno>
#include <string>
#include <utility>
#include <vector>

#include "reactor/net/listener.h"
#include "reactor/net/unix_address.h"
#include "test_directory.h"
#include "test_loop.h"

namespace shoal::app::haproxy_request_test {
namespace {

using Reply = HaproxyRequest::Reply;

constexpr HaproxyRequest::Options kQuestion = {
    .line = "question\n", .reply_bytes_max = 8, .is_complete = [](std::string_view text) {
      return text.ends_with('.');
    }};

/// Bench owns the request under test and acts as the HAProxy that receives it.
struct Bench {
  explicit Bench(const HaproxyRequest::Options& options = kQuestion)
      : request(t.loop, socket, options, [this](Reply& reply) { on_reply(reply); }) {
    socket.name = directory / "socket";
  }

  void on_reply(const Reply& reply) {
    replies.push_back(reply);
    if (std::exchange(restarts, false)) request.start();
  }
  void listen() {
    listener.reset(::socket(AF_UNIX, SOCK_STREAM | SOCK_CLOEXEC, 0));
    Result<reactor::UnixAddress> address = reactor::to_unix_address(socket.name);
    REQUIRE(::bind(listener.get(), address->get(), address->size) == 0);
    REQUIRE(::listen(listener.get(), 4) == 0);
  }
  /// Points the request at a TCP port, which refuses connections until the test listens on it.
  void use_tcp() {
    Result<reactor::ServiceListener> port = reactor::reserve_port({IpAddress::v4(127, 0, 0, 1), 0});
    REQUIRE(port.ok());
    socket.kind = config::RuntimeSocket::Kind::kTcp;
    socket.place = port->bound;
    listener = std::move(port->fd);
  }
  void accept() { peer.reset(::accept(listener.get(), nullptr, nullptr)); }
  void answer(std::string_view text) {
    accept();
    std::array<char, 64> line{};
    REQUIRE(t.run_until([&] { return ::recv(peer.get(), line.data(), line.size() - 1, MSG_DONTWAIT) > 0; }));
    CHECK(std::string(line.data()) == "question\n");
    REQUIRE(::send(peer.get(), text.data(), text.size(), MSG_NOSIGNAL) > 0);
  }
  Reply wait() {
    CHECK(replies.empty());
    REQUIRE(t.run_until([this] { return !replies.empty(); }));
    return std::exchange(replies, {}).front();
  }

  reactor::TestDirectory directory;
  reactor::TestLoop t;
  config::RuntimeSocket socket;
  reactor::OwnedFd listener, peer;
  HaproxyRequest request;
  std::vector<Reply> replies;
  bool restarts = false;
};

TEST_CASE("A request ends with a complete reply while the connection is open, and its callback may repeat it") {
  Bench b;
  b.listen();
  b.restarts = true;
  b.request.start();
  b.answer("one.");
  const Reply reply = b.wait();
  CHECK(reply.text == "one.");
  CHECK(reply.listener == ::getpid());
  b.answer("two.");
  CHECK(b.wait().text == "two.");
}

TEST_CASE("A request ends when HAProxy closes, and keeps no more than its limit") {
  Bench b;
  b.listen();
  b.request.start();
  b.answer("0123456789");
  b.peer.reset();
  const Reply reply = b.wait();
  CHECK(reply.text == "01234567");
  CHECK(!reply.connect_error);
}

TEST_CASE("A request that times out has no connect error") {
  Bench b({.line = "question\n", .timeout = 10ms});
  b.listen();
  b.request.start();
  CHECK(!b.wait().connect_error);
}

TEST_CASE("A request reports a missing socket either through its callback or at once") {
  Bench b;
  b.request.start();
  CHECK(b.wait().connect_error.value_or(Error{}).code == ENOENT);
  CHECK(!b.request.try_start().ok());
  b.t.run_for(10ms);
  CHECK(b.replies.empty());
}

TEST_CASE("Starting a request again drops a pending failure and an open connection") {
  Bench b;
  b.request.start();
  b.listen();
  b.request.start();
  b.accept();
  b.request.start();
  b.answer("last.");
  const Reply reply = b.wait();
  CHECK(reply.text == "last.");
  CHECK(!reply.connect_error);
}

TEST_CASE("A request over TCP is refused or answered, and does not know the listener") {
  Bench b;
  b.use_tcp();
  b.request.start();
  CHECK(b.wait().connect_error.value_or(Error{}).code == ECONNREFUSED);
  REQUIRE(::listen(b.listener.get(), 1) == 0);
  b.request.start();
  b.answer("tcp.");
  const Reply reply = b.wait();
  CHECK(reply.text == "tcp.");
  CHECK(!reply.listener);
}

}  // namespace
}  // namespace shoal::app::haproxy_request_test
