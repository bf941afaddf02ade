// A tls::Client and a server that speak with each other in memory.
#pragma once

#include <cstdint>
#include <memory>
#include <string>

#include "tls/client.h"

namespace shoal::tls {

/// What pem/NAME holds.
[[nodiscard]] std::string pem(const std::string& name);
/// Chance for tests: the same in every run.
void fill_random(MutableBytes out);

/// 2030, when all of pem/ is valid.
inline constexpr std::int64_t kToday = 1'900'000'000;

struct ServerOptions {
  std::string certificate = "server";  // Of pem/.
  bool wants_certificate = false;
  const char* protocol = "h2";  // Null: it knows no ALPN.
  /// TLS 1.2 at most: in 1.3 the library's server tells a refused client so with a key that the client has left behind.
  bool is_old = false;
};

class Server {
 public:
  explicit Server(const ServerOptions& options);
  ~Server();
  /// Takes bytes of the client, goes on as far as it can, gives its own.
  [[nodiscard]] std::string exchange(const std::string& bytes);
  /// What the client has said, plain.
  [[nodiscard]] const std::string& heard() const;
  /// Leaves with the next exchange, encrypted as soon as there is a key.
  void say(const std::string& text);
  /// The subject of the client's certificate; empty while there is none.
  [[nodiscard]] std::string client_name() const;
  /// As "TLSv1.3".
  [[nodiscard]] std::string version() const;
  void end();

 private:
  struct Impl;
  std::unique_ptr<Impl> impl_;
};

/// What a client of etcd has: settings and files.
[[nodiscard]] Files files(const std::string& ca = "ca.pem", const std::string& certificate = "",
                          const std::string& key = "");

/// Carries bytes both ways until nobody has anything to say, `piece` at a time to the client.
struct Pair {
  explicit Pair(const ServerOptions& options = {}) : server(options) {}
  [[nodiscard]] Client::State connect(const Files& with, const std::string& host = "etcd1.example",
                                      std::int64_t wall_seconds = kToday);
  void run();

  Server server;
  Client client;
  std::string heard;  // By the client, plain.
  std::size_t piece = std::size_t{64} * 1024;
};

}  // namespace shoal::tls
