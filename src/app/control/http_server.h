// What a running shoal tells over HTTP, where http.bind is set: metrics, health, status and a page. It only reads; what
// changes something stays on the control socket.
//
// Whoever reaches the address may ask, so everything is bounded: the clients, a request's size, the time for it and for
// its answer. An answer is good for all who ask the same within half a second, so that many who ask cost little more
// than one.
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
  static constexpr std::uint32_t kClientsMax = 64;  // One more takes the place of the slowest.
  static constexpr Duration kRequestMost = 5s;
  static constexpr Duration kAnswerMost = 12s;  // For whoever answers.
  static constexpr Duration kTakeMost = 20s;    // For the client to take it.
  static constexpr Duration kShareFor = 500ms;

  /// `ask(endpoint, from, ref)`: answered by `respond`, inside the call or later. `next_ref` gives a number that nobody
  /// else has.
  using Ask = std::function<void(const admin::ApiEndpoint&, std::uint64_t from, std::uint64_t ref)>;
  HttpServer(reactor::Loop& loop, Log& log, Ask ask, std::function<std::uint64_t()> next_ref);

  /// The error names the setting and the fix.
  [[nodiscard]] Result<void> listen(const Endpoint& where);
  void close();
  /// A whole HTTP answer, for everybody who waits for it. Nothing happens when the ref is not known here.
  void respond(std::uint64_t ref, std::string response);

 private:
  using Answer = std::shared_ptr<const std::string>;

  struct Client {
    admin::HttpRequestParser parser{admin::HttpRequestParser::Asker::kAnybody};
    std::uint64_t waits_for = 0;  // A ref; 0: it still asks, or has its answer.
    Answer sending;
    bool has_ended = false;  // The client has closed its half.
    Instant since{};
    Instant until = kNever;
  };
  /// The last answer to a path, and the question that is under way for the next one.
  struct Shared {
    const admin::ApiEndpoint* endpoint = nullptr;
    Answer answer;
    Instant made{};
    std::uint64_t ref = 0;
    Instant asked{};
  };

  // reactor::StreamHandler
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
  std::vector<std::unique_ptr<Client>> clients_;  // Beside the pool.
  std::vector<Shared> shared_;
  bool is_local_ = false;  // It listens on loopback alone.
};

}  // namespace shoal::app
