// Tests the etcd client against a server that behaves randomly, with responses split at random points. Each call that
// is not cancelled must end exactly once, and the client must never spin on an expired deadline or reconnect without a
// delay.
#include <map>

#include "client_stage.h"
#include "doctest/doctest.h"
#include "etcd/client.h"

namespace shoal::etcd::client_property_test {
namespace {

/// Chaos drives a Client with random API calls and network events, and checks the Client's callbacks.
class Chaos final : public CallHandler {
 public:
  explicit Chaos(std::uint64_t seed)
      : rng_(seed),
        client_({.endpoints = {"a:1", "b:2", "c:3"},
                 .user = rng_.one_in(3) ? "user" : "",
                 .message_bytes_max = 100'000,
                 .calls_max = 5},
                Rng(seed), now_) {}

  void run(int steps) {
    for (int i = 0; i < steps; ++i) {
      act();
      follow();
    }
    // Let a minute pass without responses. All unary requests must time out, and only watch streams may remain open.
    const Instant until = now_ + 1min;
    for (int turns = 0; now_ < until; ++turns) {
      SHOAL_ASSERT(turns < 2000);
      now_ = std::max(now_, earlier(until, client_.next_deadline()));
      client_.on_deadline(now_);
      follow();
    }
    for (const auto& [id, method] : open_) CHECK(method == Method::kWatch);
    check_with_good_server();
    client_.leave_endpoint(now_, "it is over");
    client_.on_deadline(now_);
    CHECK(open_.empty());
  }

  int connects = 0;
  int messages = 0;
  int ends = 0;

 private:
  /// Connects the client to a well-behaved server and checks that every open call arrives there, which shows that the
  /// client has not lost any.
  void check_with_good_server() {
    is_over_ = true;
    if (connected_) {
      drop();
      client_.on_closed(now_, "the bad one goes");
    }
    if (open_.empty()) open_.emplace(client_.start(now_, Method::kWatch, {}, *this), Method::kWatch);
    for (int turns = 0; !client_.is_up(); ++turns) {
      SHOAL_ASSERT(turns < 1000);
      now_ = std::max(now_, client_.next_deadline());
      client_.on_deadline(now_);
      for (int said = 0; said < 4; ++said) {
        follow();
        if (server_ == nullptr) break;
        for (GrpcServer::Call& call : server_->calls) {
          if (call.ending) continue;
          if (call.headers[":path"].ends_with("Authenticate")) {
            server_->answer(call, "\x12\x01t");
          } else {
            server_->respond(call, "hello");
          }
        }
        client_.on_bytes(now_, as_bytes(server_->output()));
      }
    }
    follow();
    std::size_t arrived = 0;
    for (GrpcServer::Call& call : server_->calls) arrived += call.headers[":path"].ends_with("Authenticate") ? 0 : 1;
    CHECK(arrived == open_.size());
  }

  void on_message(Instant time, CallId call, Bytes message) override {
    ++messages;
    CHECK(time == now_);
    CHECK(open_.count(call) == 1);
    CHECK(message.size() <= 100'000);
    const std::string copy(as_text(message));
    if (!is_over_ && rng_.one_in(8)) command();
    CHECK(as_text(message) == copy);  // The message must stay valid even if the callback cancels the call.
  }
  void on_end(Instant time, CallId call, const CallEnd&) override {
    ++ends;
    CHECK(time == now_);
    CHECK(open_.erase(call) == 1);
    if (!is_over_ && rng_.one_in(2)) command();
  }

  [[nodiscard]] CallId any_call() {
    if (open_.empty() || rng_.one_in(20)) return rng_.below(std::uint64_t{100});
    auto at = open_.begin();
    std::advance(at, static_cast<std::ptrdiff_t>(rng_.below(std::uint64_t{open_.size()})));
    return at->first;
  }
  void command() {
    constexpr Method kMethods[] = {Method::kRange, Method::kPut, Method::kWatch, Method::kLeaseKeepAlive};
    switch (rng_.below(std::uint64_t{12})) {
      case 0:
      case 1: {
        const CallId id = any_call();
        client_.cancel(id);
        open_.erase(id);
        return;
      }
      case 2:
        if (rng_.one_in(4)) client_.leave_endpoint(now_, "chance");
        return;
      default: {
        const Method method = kMethods[rng_.below(std::uint64_t{4})];
        const CallId id =
            client_.start(now_, method, as_bytes(std::string(rng_.below(std::uint64_t{3000}), 'x')), *this);
        CHECK((id != 0 || open_.size() >= 5));
        if (id != 0) CHECK(open_.emplace(id, method).second);
        return;
      }
    }
  }

  void act() {
    switch (rng_.below(std::uint64_t{10})) {
      case 0:
      case 1: return command();
      case 2:
        now_ += rng_.below(rng_.one_in(5) ? Duration(5s) : Duration(50ms));
        if (now_ >= client_.next_deadline()) client_.on_deadline(now_);
        return;
      case 3:
        if (!connected_ || !rng_.one_in(10)) return;
        connected_ = false;
        server_.reset();
        return client_.on_closed(now_, "chance");
      default: return serve();
    }
  }
  /// Makes the server take one random action, which may violate the protocol.
  void serve() {
    if (server_ == nullptr) return;
    if (!server_->calls.empty()) {
      GrpcServer::Call& call =
          server_->calls[server_->calls.size() - 1 - rng_.below(std::min<std::uint64_t>(3, server_->calls.size()))];
      if (!call.ending && !call.reset) serve(call);
    }
    if (rng_.one_in(100)) server_->go_away(static_cast<std::int32_t>(rng_.below(std::uint64_t{9})), 0, "chance");
    std::string bytes = server_->output();
    if (rng_.one_in(60)) {  // Corrupt the server's output.
      bytes.resize(bytes.size() + 1);
      bytes[rng_.below(std::uint64_t{bytes.size()})] = static_cast<char>(rng_.next());
    }
    for (std::string_view left = bytes; !left.empty() && connected_;) {
      const std::size_t size = 1 + rng_.below(std::uint64_t{rng_.one_in(2) ? left.size() : 10});
      client_.on_bytes(now_, as_bytes(left.substr(0, size)));
      left.remove_prefix(std::min(size, left.size()));
      if (client_.next_step(now_) == Client::Step::kClose) drop();
    }
  }
  void serve(GrpcServer::Call& call) {
    switch (rng_.below(std::uint64_t{9})) {
      case 0: return server_->end(call);
      case 1: return server_->end(call, {});
      case 2: return server_->reset(call, static_cast<std::uint32_t>(rng_.below(std::uint64_t{14})));
      case 3:
        return server_->respond_raw(call, std::string(rng_.below(std::uint64_t{9}), static_cast<char>(rng_.next())));
      case 4: return server_->answer(call, "ok");
      default: return server_->respond(call, std::string(rng_.below(std::uint64_t{40'000}), 'y'));
    }
  }

  void drop() {
    connected_ = false;
    connecting_ = false;
    server_.reset();
  }
  /// Stands in for the I/O layer after each event: opens or closes the connection as the client requests, fires expired
  /// deadlines, and delivers the client's output to the server.
  void follow() {
    for (int turns = 0;; ++turns) {
      SHOAL_ASSERT(turns < 50);
      const Client::Step step = client_.next_step(now_);
      if (step == Client::Step::kClose) {
        CHECK((connected_ || connecting_));
        drop();
      } else if (step == Client::Step::kConnect) {
        CHECK_FALSE((connected_ || connecting_));
        ++connects;
        connecting_ = true;
      } else if (connecting_ && !rng_.one_in(5)) {
        connecting_ = false;
        if (rng_.one_in(5)) {
          client_.on_closed(now_, "connection refused");
          continue;
        }
        connected_ = true;
        server_ = std::make_unique<GrpcServer>();
        client_.on_connected(now_);
      } else if (client_.next_deadline() <= now_) {
        client_.on_deadline(now_);
      } else {
        break;
      }
    }
    const std::string output(as_text(client_.output()));
    CHECK((output.empty() || connected_));
    client_.sent(output.size());
    if (server_ != nullptr && !output.empty()) server_->on_bytes(as_bytes(output));
  }

  Rng rng_;
  Instant now_ = Instant(1h);
  Client client_;
  std::map<CallId, Method> open_;
  std::unique_ptr<GrpcServer> server_;
  bool connected_ = false;
  bool connecting_ = false;
  bool is_over_ = false;
};

}  // namespace

TEST_CASE("each call ends once and the client comes to rest, whatever the server does") {
  int connects = 0, messages = 0, ends = 0;
  for (std::uint64_t seed = 1; seed <= 300; ++seed) {
    CAPTURE(seed);
    Chaos chaos(seed);
    chaos.run(200);
    connects += chaos.connects;
    messages += chaos.messages;
    ends += chaos.ends;
  }
  // Make sure that the random runs really exercised the client.
  CHECK(connects > 1000);
  CHECK(messages > 1000);
  CHECK(ends > 1000);
}

}  // namespace shoal::etcd::client_property_test
