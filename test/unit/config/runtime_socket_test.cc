#include "config/runtime_socket.h"

#include <doctest/doctest.h>

#include <string>

namespace runtime_socket_test {

using namespace shoal;
using namespace shoal::config;

TEST_CASE("one socket has one text, however HAProxy, URLs and people write it") {
  const struct {
    const char *said, *meant;
  } rows[] = {
      {"/run/a.sock", "/run/a.sock"},
      {"unix@/run/a.sock", "/run/a.sock"},
      {"uxst@/run/a.sock", "/run/a.sock"},
      {"unix:/run/a.sock", "/run/a.sock"},
      {"unix:///run/a.sock", "/run/a.sock"},
      {"/run/a.sock level admin", "/run/a.sock"},
      {"stats socket /run/a.sock user haproxy group haproxy mode 660 level admin expose-fd listeners", "/run/a.sock"},
      {"/srv/my proxy/a.sock", "/srv/my proxy/a.sock"},
      {"/srv/my proxy/a.sock mode 600", "/srv/my proxy/a.sock"},
      {"ipv4@127.0.0.1:9999", "ipv4@127.0.0.1:9999"},
      {"ipv4@127.0.0.1:9999 level admin", "ipv4@127.0.0.1:9999"},
      {"127.0.0.1:9999", "ipv4@127.0.0.1:9999"},
      {"tcp@127.0.0.1:9999", "ipv4@127.0.0.1:9999"},
      {"tcp://127.0.0.1:9999", "ipv4@127.0.0.1:9999"},
      {"tcp://127.0.0.1:9999/", "ipv4@127.0.0.1:9999"},
      {"[::1]:9999", "ipv6@[::1]:9999"},
      {"tcp6@[::1]:9999", "ipv6@[::1]:9999"},
      {"master@/run/m.sock", "master@/run/m.sock"},
      {"abns@proxy", "abns@proxy"},
  };
  for (const auto& row : rows) {
    CAPTURE(row.said);
    RuntimeSocket said, meant;
    CHECK(read_runtime_socket(row.said, said).empty());
    CHECK(said.text == row.meant);
    CHECK(read_runtime_socket(row.meant, meant).empty());
    CHECK((said.kind == meant.kind && said.name == meant.name && said.is_master == meant.is_master));
    CHECK(same_place(said.place, meant.place));
  }
}

TEST_CASE("a runtime socket that is none is refused with the way to write one") {
  const auto wrong = [](std::string_view text) {
    RuntimeSocket socket;
    return read_runtime_socket(text, socket);
  };
  CHECK(wrong("admin.sock").find("not a path of a UNIX socket") != std::string::npos);
  CHECK(wrong("").find("not a path of a UNIX socket") != std::string::npos);
  CHECK(wrong("master@").find("not a path of a UNIX socket") != std::string::npos);
  CHECK(wrong("master@ipv4:1").find("not a path of a UNIX socket") != std::string::npos);
  CHECK(wrong("localhost:9999").find("ipv4@ADDRESS:PORT") != std::string::npos);
  CHECK(wrong("unix@a").find("does not know") != std::string::npos);
  CHECK(wrong("http://x/haproxy").find("begins with \"http://\"") != std::string::npos);
  CHECK(wrong("tcp://localhost:9999").find("not a numeric IPv4 address") != std::string::npos);
  CHECK(wrong("fd@3").find("does not know") != std::string::npos);
  for (const char* text : {"ipv4@127.0.0.1", "ipv4@127.0.0.1:0", "ipv4@0.0.0.0:9", "ipv4@localhost:9", "ipv4@[::1]:9",
                           "ipv4@:9", "ipv4@1.2.3.4:65536"}) {
    CHECK(wrong(text).find("not a numeric IPv4 address") != std::string::npos);
  }
  for (const char* text : {"ipv6@::1", "ipv6@127.0.0.1:9", "ipv6@[::]:9", "ipv6@[::1]:x"}) {
    CHECK(wrong(text).find("not a numeric IPv6 address") != std::string::npos);
  }
  CHECK(wrong("abns@").find("1 to 107") != std::string::npos);
  CHECK(wrong("abns@" + std::string(108, 'x')).find("1 to 107") != std::string::npos);
  CHECK(wrong("abns@" + std::string(107, 'x')).empty());
  CHECK_FALSE(wrong("abns@a\nb").empty());
  CHECK_FALSE(wrong("/a\nb").empty());
  CHECK_FALSE(wrong("/" + std::string(107, 's')).empty());
}

}  // namespace runtime_socket_test
