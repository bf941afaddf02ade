// HttpServer serves metrics, health, status and a status page on the address in http.bind. It is read-only: endpoints
// that change anything are available only on the control socket.
//
// Clients are not authenticated, so the server limits the number of connections, the size of a request, and the time
// for each request and response. Except for /v1/events, it caches each endpoint's response for half a second, so that
// many clients cost little more than one.
#pragma once

#include <array>
#include <cstdint>
#include <functional>
#include <memory>
#include <string>
#include <string_view>
#include <vector>

#include "admin/http_request.h"
#include "base/log.h"
#include "base/result.h"
#include "reactor/loop.h"
#include "reactor/net/tcp_stream.h"

namespace shoal::app {

class HttpServer final : private reactor::StreamHandler {
 public:
  static constexpr std::uint32_t kClientsMax = 64;  // At this limit, an older connection is closed to make room.
  // A client must send its request within this time. A longer limit would let idle connections pile up.
  static constexpr Duration kRequestMost = 5s;
  // The client gets a 504 if the handler takes longer. A handler may wait up to 10 s for other cluster members.
  static constexpr Duration kAnswerMost = 12s;
  // The client must read the response within this time. A shorter limit could cut off a response of several megabytes
  // on a slow link.
  static constexpr Duration kTakeMost = 20s;
  // Responses are cached this long. A longer time would serve stale health, and a shorter time would cost more CPU.
  static constexpr Duration kShareFor = 500ms;

  /// Handles a request by calling `respond` with the same `ref`, either at once or later. `ref` is a unique request id
  /// from the constructor's `next_ref`. `from` is the position at which `/v1/events?from=N` starts reading the event
  /// log, or 0 if the URL has no such parameter.
  using Ask = std::function<void(const admin::ApiEndpoint&, std::uint64_t from, std::uint64_t ref)>;
  HttpServer(reactor::Loop& loop, Log& log, Ask ask, std::function<std::uint64_t()> next_ref);

  /// On failure, returns an error whose message names the setting and explains the fix.
  [[nodiscard]] Result<void> listen(const Endpoint& where);
  void close();
  /// Sends a complete HTTP response to every client that is waiting for request `ref`. Ignores an unknown `ref`.
  void respond(std::uint64_t ref, std::string response);

 private:
  using Answer = std::shared_ptr<const std::string>;

  struct Client {
    admin::HttpRequestParser parser{admin::HttpRequestParser::Asker::kAnybody};
    std::uint64_t waits_for = 0;  // This is the id of the request being handled, or 0 if there is none.
    Answer sending;
    bool has_ended = false;  // True if the client has shut down its sending side.
    Instant since{};
    Instant until = kNever;
  };
  /// Holds an endpoint's cached response, and the id of the pending request that will refresh it.
  struct Shared {
    const admin::ApiEndpoint* endpoint = nullptr;
    Answer answer;
    Instant made{};
    std::uint64_t ref = 0;
    Instant asked{};
  };

  void on_accepted(reactor::TcpStream& stream) override;
  void on_connected(reactor::TcpStream&) override {}
  void on_failed(reactor::TcpStream&, reactor::StreamEnd) override {}
  void on_bytes(reactor::TcpStream& stream, Bytes bytes) override;
  void on_end(reactor::TcpStream& stream) override;
  void on_written(reactor::TcpStream& stream) override;
  void on_closed(reactor::TcpStream& stream, reactor::StreamEnd why) override;

  void begin(reactor::TcpStream& stream);
  void send(reactor::TcpStream& stream, std::string response);
  void send(reactor::TcpStream& stream, Answer answer);
  void drop(reactor::TcpStream& stream);
  void drop_slowest(const reactor::TcpStream& newest);
  void on_timer();
  void arm();
  void forget_answers(Instant now);
  [[nodiscard]] Client& client_of(const reactor::TcpStream& stream) { return *clients_[stream.index()]; }

  reactor::Loop& loop_;
  Log& log_;
  Ask ask_;
  std::function<std::uint64_t()> next_ref_;
  reactor::StreamPool streams_;
  reactor::TcpListener listener_;
  reactor::Timer timer_;
  std::vector<std::unique_ptr<Client>> clients_;  // A client has the same index as its stream in `streams_`.
  std::vector<Shared> shared_;
  bool is_local_ = false;  // True if the server listens only on a loopback address.
};

}  // namespace shoal::app
