#include "tls/client.h"

#include <doctest/doctest.h>

#include <string>

#include "pair.h"

namespace shoal::tls::client_test {
namespace {

bool has(const std::string& text, const std::string& words) { return text.find(words) != std::string::npos; }

/// Attempts a TLS handshake, and returns the client's error message, or "none" on success. Also checks that TLS 1.2 and
/// the newest supported TLS version give the same result.
std::string refusal(const Files& with, const std::string& host = "etcd1.example", std::int64_t wall_seconds = kToday,
                    ServerOptions options = {}) {
  const auto once = [&]() -> std::string {
    Pair pair(options);
    return pair.connect(with, host, wall_seconds) == Client::State::kOpen ? "none" : pair.client.trouble();
  };
  std::string newest = once();
  options.is_old = true;
  CHECK(once() == newest);
  return newest;
}

TEST_CASE("both sides hear what the other says, however the bytes are cut") {
  const std::string long_text(100'000, 'x');
  for (const std::size_t piece : {std::size_t{1}, std::size_t{5}, std::size_t{1000}, std::size_t{64'000}}) {
    CAPTURE(piece);
    Pair pair;
    pair.piece = piece;
    pair.server.say("hello");  // This data arrives right at the end of the handshake.
    REQUIRE(pair.connect(files()) == Client::State::kOpen);
    CHECK(pair.heard == "hello");
    for (std::size_t at = 0; at < long_text.size();) {
      at += pair.client.write(as_bytes(long_text).subspan(at));
      pair.run();
    }
    CHECK(pair.server.heard() == long_text);
    pair.server.say(long_text);
    pair.run();
    CHECK(pair.heard.size() == 5 + long_text.size());
  }
}

TEST_CASE("a client of HTTP/1.1 needs no ALPN, and gives no advice about etcd") {
  const Client::Options options = {
      .host = "etcd1.example", .wall_seconds = kToday, .fill_random = &fill_random, .speaks_http1 = true};
  for (const char* protocol : {"h2", "http/1.1", static_cast<const char*>(nullptr)}) {
    Pair pair({.protocol = protocol});
    REQUIRE(pair.client.open(files(), options).ok());
    pair.run();
    CHECK(pair.client.state() == Client::State::kOpen);
  }
  Client client;
  REQUIRE(client.open(files(), options).ok());
  client.on_bytes(as_bytes("HTTP/1.1 400 Bad Request\r\n\r\n"));
  CHECK(client.read().empty());
  CHECK(client.trouble() == "the server does not speak TLS");
}

TEST_CASE("output leaves in parts of any size") {
  Pair pair;
  REQUIRE(pair.connect(files()) == Client::State::kOpen);
  REQUIRE(pair.client.write(as_bytes("one and two")) == 11);
  std::string sent;
  while (!pair.client.output().empty()) {
    sent += as_text(pair.client.output().first(1));
    pair.client.sent(1);
  }
  static_cast<void>(pair.server.exchange(sent));
  CHECK(pair.server.heard() == "one and two");
}

TEST_CASE("the server's certificate has to have the name or the address that is connected to") {
  for (const char* host : {"etcd1.example", "ETCD1.example", "a.cluster.example", "10.0.0.1", "fd00::1", "fd00:0:0::1",
                           "::ffff:10.0.0.1"}) {
    CAPTURE(host);
    CHECK(refusal(files(), host) == "none");
  }
  for (const char* host : {"etcd2.example", "etcd1", "a.b.cluster.example", "10.0.0.2", "fd00::2", "127.0.0.1"}) {
    CAPTURE(host);
    const std::string said = refusal(files(), host);
    CHECK(has(said, std::string("the server's certificate is not for ") + host +
                        " but for etcd1.example, *.cluster.example, 10.0.0.1, fd00::1"));
  }
  const std::string said = refusal(files(), "10.0.0.1", kToday, {.certificate = "nameless"});
  CHECK(has(said, "names no host"));
}

TEST_CASE("a certificate counts on its days alone") {
  CHECK(refusal(files()) == "none");
  const std::string late = refusal(files(), "etcd1.example", 4'400'000'000);
  CHECK(has(late, "the server's certificate expired on 2109-"));
  CHECK(has(late, "this host's clock says 2109-06-06"));
  const std::string early = refusal(files(), "etcd1.example", 0);
  CHECK(has(early, "is not valid before 20"));
  CHECK(has(early, "this host's clock says 1970-01-01 00:00 UTC"));
}

TEST_CASE("only who is signed by the given certificates is believed") {
  const std::string said = refusal(files("other-ca.pem"));
  CHECK(has(said, "signed by CN=Test CA, which is not in etcd.ca_file = other-ca.pem"));
  Files both = files("other-ca.pem");
  both.ca.content += pem("ca.pem");
  CHECK(refusal(both) == "none");
}

TEST_CASE("the newest version that the build names is the one spoken") {
  Pair pair;
  REQUIRE(pair.connect(files()) == Client::State::kOpen);
  CHECK(pair.server.version() == (description().starts_with("1.2 and 1.3") ? "TLSv1.3" : "TLSv1.2"));
}

TEST_CASE("the name constraints of a CA hold, critical or not") {
  for (const char* host : {"etcd1.example", "10.0.0.1", "::ffff:10.0.0.1", "fd00::1"}) {
    CAPTURE(host);
    CHECK(refusal(files("ca-permits.pem"), host) == "none");
    CHECK(has(refusal(files("ca-elsewhere.pem"), host), ".example, which is outside the name constraints of its CA"));
  }
  // Neither a wildcard name nor a Common Name can bypass the CA's name constraints.
  CHECK(refusal(files("ca-excludes.pem"), "a.cluster.example") == "none");
  CHECK(has(refusal(files("ca-excludes.pem"), "secret.cluster.example"), "secret.cluster.example, which is outside"));
  CHECK(refusal(files(), "etcd1", kToday, {.certificate = "nameless"}) == "none");
  CHECK(has(refusal(files("ca-permits.pem"), "etcd1", kToday, {.certificate = "nameless"}), "etcd1, which is outside"));
}

TEST_CASE("critical name constraints in the server's chain are refused with a fix that works") {
  CHECK(has(refusal(files(), "etcd1.example", kToday, {.certificate = "below-chain"}),
            "certificate number 2 of the server's chain has critical name constraints"));
  CHECK(refusal(files("limited.pem"), "etcd1.example", kToday, {.certificate = "below"}) == "none");
}

TEST_CASE("a CA that was left out of its file is named when it is missed") {
  Files bundle = files("other-ca.pem");
  bundle.ca.content += pem("ed25519-ca.pem");
  CHECK(has(refusal(bundle), "CN=Test CA, which is not in"));
  bundle.ca.content += pem("ca-unknown.pem");
  CHECK(has(refusal(bundle),
            "CN=Test CA, which was left out: etcd.ca_file = other-ca.pem has a certificate (number 3) "
            "that has the critical extension 1.2.3.4"));
  bundle.ca.content += pem("ca.pem");
  CHECK(refusal(bundle) == "none");
}

TEST_CASE("the client shows its certificate where it is wanted") {
  struct Case {
    const char* certificate;
    const char* key;
  };
  for (const Case& one : {Case{"client-chain.pem", "client.key"}, Case{"rsa.pem", "rsa.key"}}) {
    CAPTURE(one.certificate);
    Pair pair({.wants_certificate = true});
    REQUIRE(pair.connect(files("ca.pem", one.certificate, one.key)) == Client::State::kOpen);
    CHECK(pair.server.client_name() == "CN=shoal");
  }
  const ServerOptions asks = {.wants_certificate = true, .is_old = true};
  CHECK(has(refusal(files("ca.pem", "client.pem", "client.key"), "etcd1.example", kToday, asks),
            "the server refuses our client certificate, etcd.cert_file = client.pem"));
}

TEST_CASE("a server without HTTP/2, or without TLS, is told by name") {
  CHECK(has(refusal(files(), "etcd1.example", kToday, {.protocol = "http/1.1"}), "no HTTP/2"));
  CHECK(has(refusal(files(), "etcd1.example", kToday, {.protocol = nullptr}), "no HTTP/2"));
  for (const char* answer :
       {"HTTP/1.1 400 Bad Request\r\n\r\n", "\0\0\x0c\x04\0\0\0\0\0\0\x03\0\0\0\x64\0\x04\0\0\xff\xff"}) {
    Client client;
    REQUIRE(client.open(files(), {"etcd1.example", kToday, &fill_random}).ok());
    client.on_bytes({reinterpret_cast<const std::uint8_t*>(answer), 21});
    CHECK(client.read().empty());
    CHECK(client.state() == Client::State::kEnded);
    CHECK(has(client.trouble(), "does not speak TLS; write http://"));
  }
}

TEST_CASE("what the server says against us is told with what to do") {
  struct Case {
    std::uint8_t alert;
    const char* words;
  };
  for (const Case& one : {Case{42, "the server requires a client certificate: set etcd.cert_file and etcd.key_file"},
                          Case{116, "the server requires a client certificate"}, Case{40, "no cipher in common"},
                          Case{70, "no TLS version in common"}, Case{120, "no HTTP/2"}, Case{80, "TLS alert 80"}}) {
    CAPTURE(one.words);
    Client client;
    REQUIRE(client.open(files(), {"etcd1.example", kToday, &fill_random}).ok());
    const std::uint8_t record[] = {21, 3, 3, 0, 2, 2, one.alert};
    client.on_bytes(record);
    CHECK(client.read().empty());
    CHECK(client.state() == Client::State::kEnded);
    CHECK(has(client.trouble(), one.words));
  }
}

TEST_CASE("an end in good order is no trouble") {
  Pair pair;
  REQUIRE(pair.connect(files()) == Client::State::kOpen);
  pair.server.end();
  pair.run();
  CHECK(pair.client.state() == Client::State::kEnded);
  CHECK(pair.client.trouble().empty());
}

TEST_CASE("a changed byte ends the connection") {
  Pair pair;
  REQUIRE(pair.connect(files()) == Client::State::kOpen);
  pair.server.say("hello");
  std::string bytes = pair.server.exchange({});
  bytes[bytes.size() - 1] ^= 1;
  pair.client.on_bytes(as_bytes(bytes));
  CHECK(pair.client.read().empty());
  CHECK(pair.client.state() == Client::State::kEnded);
  CHECK_FALSE(pair.client.trouble().empty());
}

}  // namespace
}  // namespace shoal::tls::client_test
