// ClientStage connects an etcd Client to an in-memory gRPC server, on virtual time. It stands in for the I/O layer, and
// opens connections, closes them and transfers bytes without delay.
#pragma once

#include <functional>
#include <memory>
#include <string>
#include <utility>
#include <vector>

#include "doctest/doctest.h"
#include "etcd/client.h"
#include "grpc_server.h"

template <>
struct doctest::StringMaker<std::vector<std::string>> {
  static String convert(const std::vector<std::string>& lines) {
    std::string out;
    for (const std::string& line : lines) out += "\n    " + line.substr(0, 300);
    return out.c_str();
  }
};

namespace shoal::etcd {

/// Records each callback as a line in `said`. A message is recorded as "CALL_ID: MESSAGE", and the end of a call as
/// "CALL_ID ends: GRPC_STATUS TEXT", for example "2 ends: 14 etcd at a:1: reset".
class Listener final : public CallHandler {
 public:
  void on_message(Instant now, CallId call, Bytes message) override {
    said.push_back(std::to_string(call) + ": " + std::string(as_text(message)));
    if (at_message) at_message(now, call);
  }
  void on_end(Instant now, CallId call, const CallEnd& end) override {
    const std::string text = end.text.empty() ? "" : " " + std::string(end.text.view());
    said.push_back(std::to_string(call) + " ends: " + std::to_string(static_cast<int>(end.code)) + text);
    if (at_end) at_end(now, call);
  }
  std::vector<std::string> take() { return std::exchange(said, {}); }

  std::vector<std::string> said;
  std::function<void(Instant, CallId)> at_message, at_end;
};

class ClientStage {
 public:
  using Lines = std::vector<std::string>;

  explicit ClientStage(Client::Options options = {}, std::uint64_t seed = 1)
      : endpoints(options.endpoints.empty() ? std::vector<std::string>{"a:1"} : options.endpoints),
        client(with(std::move(options), endpoints), Rng(seed), now) {}

  /// Runs the client and the server until both are idle, without advancing the clock.
  void settle() {
    for (int turns = 0; turns < 1000; ++turns) {
      const bool stepped = step();
      const bool talked = talk();
      if (client.next_deadline() <= now) {
        client.on_deadline(now);
      } else if (!stepped && !talked) {
        return;
      }
    }
    SHOAL_UNREACHABLE();  // The client or the server is stuck in a loop.
  }
  /// Advances the clock by `time`, and runs the client at each of its deadlines on the way.
  void pass(Duration time) {
    const Instant until = now + time;
    settle();
    while (client.next_deadline() <= until) {
      now = std::max(now, client.next_deadline());
      client.on_deadline(now);
      settle();
    }
    now = until;
  }
  /// Simulates a connection that is closed by the server or broken by the network.
  void cut(std::string_view why = "connection reset by peer") {
    server.reset();
    open = false;
    client.on_closed(now, why);
    settle();
  }
  CallId start(Method method, std::string_view request) {
    return client.start(now, method, as_bytes(request), listener);
  }

  [[nodiscard]] std::string endpoint() const { return endpoints[client.endpoint()]; }

  std::vector<std::string> endpoints;
  Instant now = Instant(1h);
  Client client;
  Listener listener;
  std::unique_ptr<GrpcServer> server;  // This is null while the client has no connection.
  bool open = false;
  bool accepts = true;                // If false, connection attempts hang.
  bool is_silent = false;             // If true, the server's output does not reach the client.
  std::size_t piece = 0;              // The client reads this many bytes at a time; 0 means no limit.
  std::vector<std::size_t> connects;  // Holds the endpoint index of each connection attempt.

 private:
  static Client::Options with(Client::Options options, const std::vector<std::string>& endpoints) {
    options.endpoints = endpoints;
    return options;
  }
  bool step() {
    switch (client.next_step(now)) {
      case Client::Step::kNone: return false;
      case Client::Step::kClose:
        open = false;
        server.reset();
        return true;
      case Client::Step::kConnect:
        SHOAL_ASSERT(!open);
        open = true;
        connects.push_back(client.endpoint());
        if (!accepts) return true;
        server = std::make_unique<GrpcServer>();
        client.on_connected(now);
        return true;
    }
    SHOAL_UNREACHABLE();
  }
  bool talk() {
    const std::string to_server(as_text(client.output()));
    client.sent(to_server.size());
    if (server == nullptr) return !to_server.empty();
    if (!to_server.empty()) server->on_bytes(as_bytes(to_server));
    if (is_silent) return !to_server.empty();
    const std::string to_client = server->output();
    const std::size_t size = piece == 0 ? to_client.size() : piece;
    for (std::size_t at = 0; at < to_client.size(); at += size) {
      client.on_bytes(now, as_bytes(std::string_view(to_client).substr(at, size)));
    }
    return !to_server.empty() || !to_client.empty();
  }
};

}  // namespace shoal::etcd
