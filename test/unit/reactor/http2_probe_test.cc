#include "reactor/net/http2_probe.h"

#include <doctest/doctest.h>
#include <poll.h>
#include <sys/socket.h>
#include <unistd.h>

#include <string_view>

#include "reactor/net/listener.h"
#include "without_capabilities.h"

namespace shoal::reactor::http2_probe_test {
namespace {

using namespace std::string_view_literals;

/// Returns the probe's result for a server that sends `answer` and, if `closes` is set, then closes the connection.
std::optional<bool> result_of(std::string_view answer, bool closes = false) {
  auto listener = listen_service({IpAddress::v4(127, 0, 0, 1), 0}, 16);
  REQUIRE(listener.ok());
  Http2Probe probe;
  CHECK_FALSE(probe.poll(Instant{}).has_value());
  probe.start(Instant{}, listener->bound);
  OwnedFd server(::accept(listener->fd.get(), nullptr, nullptr));
  CHECK_FALSE(probe.poll(Instant{}).has_value());
  char preface[64];
  CHECK(::read(server.get(), preface, sizeof preface) == 33);
  CHECK(::write(server.get(), answer.data(), answer.size()) == static_cast<ssize_t>(answer.size()));
  if (closes) server.reset();
  for (int tries = 0; tries < 10'000 && !probe.poll(Instant{}).has_value();) ++tries;
  return probe.poll(Instant{} + Http2Probe::kTimeout);
}

}  // namespace

TEST_CASE("only a SETTINGS frame shows a server of HTTP/2") {
  CHECK(result_of("\0\0\0\4\0\0\0\0\0"sv) == true);
  CHECK(result_of("HTTP/1.1 400 Bad Request\r\n\r\n") == false);
  CHECK(result_of("\0\0"sv) == false);
  CHECK(result_of("") == false);
  CHECK(result_of("", true) == false);
}

TEST_CASE("the probe reaches a server whose new connections are blocked") {
  std::optional<WithoutCapabilities> unprivileged;
  SUBCASE("with the capabilities of the test") {}
  SUBCASE("without any") { unprivileged.emplace(); }
  auto listener = listen_service({IpAddress::v4(127, 0, 0, 1), 0}, 16);
  REQUIRE(listener.ok());
  ConnectionBlock block;
  REQUIRE(block.add(listener->fd.get()).ok());
  Http2Probe probe;
  probe.start(Instant{}, listener->bound, &block);
  pollfd watched{listener->fd.get(), POLLIN, 0};
  CHECK(::poll(&watched, 1, 5000) == 1);
}

}  // namespace shoal::reactor::http2_probe_test
