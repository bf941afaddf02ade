// Connects a tls::Client to an Mbed TLS server in memory, so that tests need no sockets.
#pragma once

#include <cstdint>
#include <memory>
#include <string>

#include "tls/client.h"

namespace shoal::tls {

/// Returns the contents of the file `name` in test/unit/tls/pem/.
[[nodiscard]] std::string pem(const std::string& name);
/// Fills `out` with pseudo-random bytes. The sequence is the same in every test run.
void fill_random(MutableBytes out);

/// The tests use this Unix time as the current time. It is in 2030, when all test certificates are valid.
inline constexpr std::int64_t kToday = 1'900'000'000;

struct ServerOptions {
  std::string certificate = "server";  // The server loads pem/<certificate>.pem and pem/<certificate>.key.
  bool wants_certificate = false;
  const char* protocol = "h2";  // The server offers this ALPN protocol. Null disables ALPN.
  /// Limits the server to TLS 1.2. Tests of rejected client certificates need this: in TLS 1.3, the Mbed TLS server
  /// encrypts its rejection alert with a key that the client has already discarded.
  bool is_old = false;
};

class Server {
 public:
  explicit Server(const ServerOptions& options);
  ~Server();
  /// Processes `bytes` from the client, and returns the bytes that the server sends back.
  [[nodiscard]] std::string exchange(const std::string& bytes);
  /// Returns all plaintext received from the client so far.
  [[nodiscard]] const std::string& heard() const;
  /// Queues `text` for the client. exchange() sends it once the handshake is complete.
  void say(const std::string& text);
  /// Returns the subject of the client's certificate, or "" if the client has not presented a certificate.
  [[nodiscard]] std::string client_name() const;
  /// Returns the negotiated protocol version, such as "TLSv1.3".
  [[nodiscard]] std::string version() const;
  void end();

 private:
  struct Impl;
  std::unique_ptr<Impl> impl_;
};

/// Loads the named files from pem/ as the settings etcd.ca_file, etcd.cert_file and etcd.key_file. An empty name leaves
/// that setting unset.
[[nodiscard]] Files files(const std::string& ca = "ca.pem", const std::string& certificate = "",
                          const std::string& key = "");

/// Pair connects a client and a server. run() passes bytes between them until neither has more to send. The client
/// receives at most `piece` bytes at a time.
struct Pair {
  explicit Pair(const ServerOptions& options = {}) : server(options) {}
  [[nodiscard]] Client::State connect(const Files& with, const std::string& host = "etcd1.example",
                                      std::int64_t wall_seconds = kToday);
  void run();

  Server server;
  Client client;
  std::string heard;  // Holds all plaintext that the client has received.
  std::size_t piece = std::size_t{64} * 1024;
};

}  // namespace shoal::tls
