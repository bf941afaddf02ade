#include "etcd/client.h"

#include <algorithm>
#include <numeric>
#include <optional>
#include <utility>

#include "base/backoff.h"
#include "base/check.h"
#include "etcd/grpc_connection.h"
#include "etcd/grpc_status.h"
#include "etcd/login.h"
#include "etcd/messages.h"
#include "etcd/retry.h"
#include "etcd/spare_strings.h"

namespace shoal::etcd {
namespace {

using StreamId = GrpcConnection::StreamId;

// After a server sends GOAWAY, we wait at most this long for its responses to the calls in flight. New calls are
// delayed meanwhile. In tests, a stopping etcd closed the connection within milliseconds of its GOAWAY.
constexpr Duration kGoawayGrace = 1s;
// The ping interval doubles each time a server disconnects us for pinging too often. We cap it here, because a frozen
// server can go unnoticed for a whole interval.
constexpr Duration kPingIntervalMost = 5min;
// This limits the total bytes of all open requests. etcd accepts up to 1.5 MiB per request.
constexpr std::size_t kRequestsMost = std::size_t{4} << 20;

std::string_view path_of(Method method) {
  switch (method) {
    case Method::kRange: return "/etcdserverpb.KV/Range";
    case Method::kPut: return "/etcdserverpb.KV/Put";
    case Method::kTxn: return "/etcdserverpb.KV/Txn";
    case Method::kLeaseGrant: return "/etcdserverpb.Lease/LeaseGrant";
    case Method::kLeaseRevoke: return "/etcdserverpb.Lease/LeaseRevoke";
    case Method::kLeaseTimeToLive: return "/etcdserverpb.Lease/LeaseTimeToLive";
    case Method::kAuthenticate: return "/etcdserverpb.Auth/Authenticate";
    case Method::kLeaseKeepAlive: return "/etcdserverpb.Lease/LeaseKeepAlive";
    case Method::kWatch: return "/etcdserverpb.Watch/Watch";
  }
  SHOAL_UNREACHABLE();
}

bool is_stream(Method method) { return method == Method::kWatch; }

bool says(const CallEnd& end, std::string_view words) { return end.text.view().find(words) != std::string_view::npos; }

/// Returns true if the error is specific to this etcd server, so that another server may succeed. The server may have
/// no leader, be slow, be shutting down, be a learner, or have a corrupt store. "leader changed" does not count,
/// because the server has then already recovered.
bool is_about_member(const CallEnd& end) {
  return (end.code == Code::kUnavailable && !says(end, "leader changed")) || end.code == Code::kDeadlineExceeded ||
         end.code == Code::kDataLoss || says(end, "context deadline exceeded");
}

}  // namespace

struct Client::Impl final : GrpcConnection::Receiver {
  enum class State : std::uint8_t {
    kWaiting,         // We back off until `retry_at`.
    kConnecting,      // The client's owner is establishing the TCP connection and any TLS session.
    kGreeting,        // We wait for the server's HTTP/2 SETTINGS frame.
    kAuthenticating,  // Calls wait for an auth token.
    kReady,
    kLeaving,  // The server has sent GOAWAY, and we wait for its last responses.
  };
  struct Call {
    CallId id = 0;
    Method method{};
    CallHandler* handler = nullptr;
    Instant deadline = kNever;
    std::string request;
    StreamId stream = 0;  // This is 0 while the call waits for a connection or a token.
    Instant sent{};
    std::uint32_t login = 0;    // This is the sequence number of the login whose token the call carried.
    std::int64_t revision = 0;  // This is the highest store revision that we had seen when we sent the call.
    bool has_token = false;
    bool is_answered = false;
    std::optional<CallEnd> refusal{};  // This is set if etcd rejected the token, and the call waits for a new login.
    std::optional<CallEnd> end{};      // This is set if the call has ended, but its handler has not been notified yet.
  };

  Impl(Options given, Rng chance, Instant time) : options(std::move(given)), rng(chance), now(time), retry_at(time) {
    SHOAL_ASSERT(!options.endpoints.empty() && options.calls_max > 0);
    order.resize(options.endpoints.size());
    std::iota(order.begin(), order.end(), std::size_t{0});
    rng.shuffle(std::span(order));  // A random order spreads the clients over the servers.
    position = order.size() - 1;
    calls.reserve(options.calls_max);
    ping_interval = options.ping_interval;
    authenticate_patience = options.call_deadline;
  }

  [[nodiscard]] bool speaks_tls() const { return order[position] < options.tls.size() && options.tls[order[position]]; }

  void on_message(StreamId stream, Bytes message) override;

  Call* find(CallId id);
  Call* find_stream(StreamId stream);
  [[nodiscard]] bool has_stream(bool streaming) const;
  void put_on_connection(Call& call);
  void put_waiting_on_connection();
  void log_in();
  void authenticate();
  void end_login();
  void be_ready();
  void be_answering() {
    is_answering = true;
    is_doubted = false;
    trouble.clear();
  }
  void on_authenticated(const CallEnd& end);
  void on_stream_end(const GrpcConnection::End& ended);
  void follow_store(const Call& call, Bytes message);
  void on_call_end(Call& call, const CallEnd& end);
  [[nodiscard]] bool take_watch_refusal(Call& call, Bytes message);
  [[nodiscard]] std::string with_endpoint(std::string_view why) const {
    return "etcd at " + options.endpoints[order[position]] + ": " + std::string(why);
  }
  void lose(std::string_view why);
  /// Disconnects from a server that is reachable but cannot serve our calls.
  void leave(std::string_view why) {
    if (connection) is_doubted = true;
    lose(why);
  }
  /// Shortens the current backoff or connect timeout, so that the callers can still renew their leases in time.
  void heed_leases();
  void check_deadlines();
  void be_heard() {
    quiet_since = now;
    pinged = false;
  }
  [[nodiscard]] Instant ping_at() const {
    if (!connection || !has_stream(true)) return kNever;
    return quiet_since + ping_interval + (pinged ? options.ping_deadline : Duration{});
  }
  void check_ping();
  /// Advances the state machine and notifies the handlers of finished calls. It runs after received bytes, a closed
  /// connection or a timeout.
  void settle();
  void tell_ends();

  Options options;
  Rng rng;
  Instant now;  // This is the time that was last passed to a public method.
  State state = State::kWaiting;
  std::vector<std::size_t> order;
  std::size_t position = 0;  // `order[position]` is the index of the current endpoint.

  Instant retry_at;
  Instant state_until = kNever;  // This is when the current state times out. kWaiting and kReady have no timeout.
  Instant up_since = kNever;
  // This counts failed connections since a connection last stayed up for `options.steady_after`.
  std::uint32_t failures = 0;
  bool close_wanted = false;
  bool is_answering = false;
  // This is true if the previous server accepted our connection but could not serve calls. The next server may lack
  // quorum too, so we do not report it as up until it responds to a call.
  bool is_doubted = false;
  std::string trouble;

  std::optional<GrpcConnection> connection;
  std::vector<Call> calls;
  SpareStrings spare;
  CallId last_call = 0;
  bool inside = false;    // This is true during `connection->on_bytes()`, when we must not destroy `connection`.
  std::string leave_why;  // If this is not empty, settle() disconnects from the server and gives this as the reason.

  StreamId authenticate_stream = 0;
  Duration authenticate_patience;
  std::string new_token;  // This holds the token from an Authenticate response until that call ends.
  Login login;
  std::uint64_t cluster_id = 0;  // This is the cluster ID in the last Range response.
  std::int64_t revision = 0;     // This is the highest store revision in any Range or Watch response.

  Duration ping_interval;
  Instant quiet_since{};
  bool pinged = false;
};

Client::Impl::Call* Client::Impl::find(CallId id) {
  const auto at = std::find_if(calls.begin(), calls.end(), [id](const Call& c) { return c.id == id; });
  return at == calls.end() ? nullptr : &*at;
}

Client::Impl::Call* Client::Impl::find_stream(StreamId stream) {
  const auto at = std::find_if(calls.begin(), calls.end(),
                               [stream](const Call& c) { return c.stream == stream && !c.end.has_value(); });
  return stream == 0 || at == calls.end() ? nullptr : &*at;
}

bool Client::Impl::has_stream(bool streaming) const {
  return std::any_of(calls.begin(), calls.end(), [streaming](const Call& c) {
    return c.stream != 0 && !c.end.has_value() && is_stream(c.method) == streaming;
  });
}

void Client::Impl::put_on_connection(Call& call) {
  GrpcConnection::Request request{.path = path_of(call.method), .token = login.token(), .messages = call.request};
  if (is_stream(call.method)) {
    request.streaming = true;
    if (!has_stream(true)) be_heard();  // We ping only while a watch is open, so the first watch starts the ping timer.
  } else if (call.method == Method::kLeaseKeepAlive) {
    // etcd allows many keep-alives on one stream, but we open a new stream for each. A long-lived stream would keep its
    // original token, and etcd's gRPC proxy responds promptly only to a stream's first request. We leave our side of
    // the stream open until the response arrives, because the gRPC proxy would not respond otherwise.
    request.streaming = true;
    call.deadline = now + timeout_within_lease(options.call_deadline, call.handler->lease(), now);
  } else {
    request.timeout = std::max(call.deadline - now, Duration(1ms));
  }
  call.sent = now;
  call.revision = revision;
  call.login = login.number();
  call.has_token = !login.token().empty();
  call.stream = connection->start(request);
}

void Client::Impl::put_waiting_on_connection() {
  if (!leave_why.empty()) return;
  for (Call& call : calls) {
    // Keep-alives do not wait for the login, which can be slow when many clients log in at once. Older servers accept
    // keep-alives without a token.
    const bool may_go =
        state == State::kReady || (state == State::kAuthenticating && call.method == Method::kLeaseKeepAlive);
    if (may_go && call.stream == 0 && !call.end.has_value() && !call.refusal.has_value()) put_on_connection(call);
  }
}

void Client::Impl::log_in() {
  if (options.credentials != nullptr) options.credentials->read_password(options.password);
  Instant lease_end = kNever;
  for (const Call& call : calls) {
    if (call.refusal.has_value() && call.method == Method::kLeaseKeepAlive) {
      lease_end = earlier(lease_end, call.handler->lease().end);
    }
  }
  if (!login.may_try(now, options.password, lease_end)) return end_login();
  login.begin(options.password);
  authenticate();
  put_waiting_on_connection();
}

void Client::Impl::authenticate() {
  state = State::kAuthenticating;
  state_until = now + authenticate_patience;
  new_token.clear();
  GrpcConnection::Request request{.path = path_of(Method::kAuthenticate)};
  request.timeout = authenticate_patience;
  const std::string message = encode(AuthenticateRequest{.name = options.user, .password = login.password()});
  std::string messages;
  GrpcConnection::append_message(messages, as_bytes(message));
  request.messages = messages;
  authenticate_stream = connection->start(request);
}

/// Continues without a token after a failed or postponed login. Calls that etcd has already rejected fail. The other
/// calls are sent anyway, because etcd may not require a token for them.
void Client::Impl::end_login() {
  for (Call& call : calls) {
    if (!call.refusal.has_value() || call.end.has_value()) continue;
    call.end =
        call_end(Code::kUnauthenticated, login.rejection().empty() ? call.refusal->text.view() : login.rejection());
  }
  be_ready();
}

void Client::Impl::be_ready() {
  if (state == State::kLeaving) return;
  state = State::kReady;
  state_until = kNever;
  if (!is_doubted) be_answering();
  put_waiting_on_connection();
}

void Client::Impl::on_authenticated(const CallEnd& end) {
  authenticate_stream = 0;
  // Double the login timeout each time it expires. When a server fails, all its clients log in to the remaining
  // servers, at about 0.1 s of CPU per login. A client that gives up and retries too early only adds to that load. The
  // cap, 24 s by default, is enough for one core to process about 240 logins.
  authenticate_patience = end.code == Code::kDeadlineExceeded
                              ? std::min(2 * authenticate_patience, options.call_deadline * 8)
                              : options.call_deadline;
  if (end.code == Code::kOk && new_token.empty()) return lose("it returned no token for etcd.user");
  // An operator may set etcd.user before enabling authentication in etcd, so that error counts as success.
  if (end.code == Code::kOk || says(end, "authentication is not enabled")) {
    login.on_accepted(std::exchange(new_token, {}));
    for (Call& call : calls) call.refusal.reset();
    return be_ready();
  }
  if (!Retry::needs_operator(end.code) && end.code != Code::kNotFound) return lose(end.text);
  const std::string why = "login failed for the user \"" + options.user +
                          "\": check etcd.user and etcd.password_file (" + std::string(end.text.view()) + ")";
  if (!login.on_rejected(now, with_endpoint(why), rng)) {
    be_answering();
    end_login();
  } else if (state != State::kLeaving) {
    authenticate();
  }
}

void Client::Impl::on_message(StreamId stream, Bytes message) {
  if (stream == authenticate_stream) {
    if (AuthenticateResponse answer; decode(message, answer)) new_token = answer.token;
    return;
  }
  Call* const call = find_stream(stream);
  if (call == nullptr) return;
  be_answering();
  if (is_stream(call->method)) {
    if (!call->is_answered && take_watch_refusal(*call, message)) return;
  } else if (call->login == login.number()) {
    login.on_answered(call->method == Method::kRange || call->method == Method::kPut);
  }
  follow_store(*call, message);
  call->is_answered = true;
  if (call->method == Method::kLeaseKeepAlive) connection->half_close(stream);
  call->handler->on_message(now, call->id, message);
}

/// Detects that etcd's store was restored or replaced, and if so ends all watches. A watch on such a store just goes
/// silent, and behind etcd's gRPC proxy it even stays open. So we check each Range response for a lower revision or a
/// different cluster ID.
void Client::Impl::follow_store(const Call& call, Bytes message) {
  const bool is_read = call.method == Method::kRange;
  ResponseHeader header;
  // Ignore a watch's first response, which may come from the gRPC proxy and not from the store.
  if (!(is_read || (is_stream(call.method) && call.is_answered)) || !decode(message, header)) return;
  revision = std::max(revision, header.revision);
  if (!is_read) return;
  const std::uint64_t before = std::exchange(cluster_id, header.cluster_id);
  if (header.revision >= call.revision && (before == 0 || before == cluster_id)) return;
  revision = header.revision;
  for (Call& other : calls) {
    other.revision = 0;
    if (!is_stream(other.method) || other.end.has_value()) continue;
    if (other.stream != 0) connection->cancel(other.stream);
    other.end = call_end(Code::kOutOfRange, "the store was restored or replaced");
  }
}

/// Handles a watch response that rejects our token, and returns false for any other response. etcd reports this error
/// in an ordinary message and leaves the stream open, so we must cancel the stream ourselves.
bool Client::Impl::take_watch_refusal(Call& call, Bytes message) {
  WatchResponse answer;
  if (!decode(message, answer) || !answer.canceled) return false;
  const CallEnd end = by_etcd_text(call_end(Code::kUnknown, answer.cancel_reason));
  if (end.code != Code::kUnauthenticated) return false;
  connection->cancel(std::exchange(call.stream, 0));
  on_call_end(call, end);
  return true;
}

void Client::Impl::on_stream_end(const GrpcConnection::End& ended) {
  if (ended.stream == authenticate_stream) return on_authenticated(by_etcd_text(ended.end));
  Call* const call = find_stream(ended.stream);
  if (call == nullptr) return;
  call->stream = 0;
  // If a server that is shutting down did not process the call, we resend the call on the next connection.
  if (ended.untouched && state == State::kLeaving && !is_stream(call->method)) return;
  // etcd's gRPC proxy ends even a successful keep-alive with "context canceled", so we ignore the status once a
  // response has arrived.
  const bool is_renewed = call->method == Method::kLeaseKeepAlive && call->is_answered;
  on_call_end(*call, is_renewed ? call_end(Code::kOk, "") : by_etcd_text(ended.end));
}

void Client::Impl::on_call_end(Call& call, const CallEnd& end) {
  const bool is_denied = end.code == Code::kPermissionDenied;
  if (is_denied && call.has_token && call.login == login.number()) login.on_answered(false);
  // Without a token, etcd uses the name in the client certificate as the user. "Permission denied" may then just mean
  // that we need to log in.
  const bool wants_token = end.code == Code::kUnauthenticated || (is_denied && !call.has_token);
  if (wants_token && !options.user.empty() && !call.is_answered) {
    // If we have logged in again since the call was sent, settle() will resend it with the new token.
    if (call.login != login.number()) return;
    login.on_token_refused(now, rng);
    call.refusal = end;
    return;
  }
  call.end = end;
  if (options.user.empty() && says(end, "user name is empty")) {
    call.end = call_end(end.code, "etcd requires a user: set etcd.user and etcd.password_file");
  }
  const bool has_new_name = wants_token && options.credentials != nullptr && options.credentials->has_new_certificate();
  if (!has_new_name && !is_about_member(end)) return be_answering();
  if (state != State::kLeaving && leave_why.empty())
    leave_why = has_new_name ? "etcd.cert_file has changed" : end.text.view();
}

void Client::Impl::lose(std::string_view why) {
  if (state == State::kWaiting) return;
  if (up_since != kNever && now - up_since >= options.steady_after) failures = 0;
  // The delay is random between zero and a limit ("full jitter"), so that clients do not all reconnect at once. The
  // limit doubles each time that all endpoints have been tried.
  const auto rounds = static_cast<std::uint32_t>(failures / order.size());
  const Duration most = wait_after(rounds, options.backoff_first, options.backoff_most);
  ++failures;
  trouble = with_endpoint(why);
  for (Call& call : calls) {
    if (call.stream == 0 || call.end.has_value()) continue;
    call.end = call_end(Code::kUnavailable, trouble);
  }
  if (connection && connection->had_too_many_pings()) ping_interval = std::min(2 * ping_interval, kPingIntervalMost);
  connection.reset();
  authenticate_stream = 0;
  state = State::kWaiting;
  state_until = kNever;
  up_since = kNever;
  is_answering = false;
  login.on_connection_lost();
  retry_at = now + rng.below(most);
  heed_leases();
  close_wanted = true;
}

void Client::Impl::heed_leases() {
  for (const Call& call : calls) {
    const Lease lease = call.handler->lease();
    if (state == State::kWaiting && now < retry_at) retry_at = now + within_lease(retry_at - now, lease, now, rng);
    if ((state == State::kConnecting || state == State::kGreeting) && order.size() > 1) {
      state_until = now + timeout_within_lease(state_until - now, lease, now);
    }
  }
}

void Client::Impl::check_deadlines() {
  bool is_slow = false;
  for (Call& call : calls) {
    if (now < call.deadline || call.end.has_value()) continue;
    if (call.stream == 0) {
      call.end = call_end(Code::kDeadlineExceeded, trouble.empty() ? "no connection to etcd" : trouble);
      continue;
    }
    if (connection) connection->cancel(call.stream);
    call.end = call_end(Code::kDeadlineExceeded, with_endpoint("request timed out"));
    // We do not blame the server if the call spent most of its timeout waiting to be sent.
    is_slow |= call.method == Method::kLeaseKeepAlive || now - call.sent >= options.call_deadline / 2;
  }
  // After a timeout we try another server, because this server may have lost quorum, and would then block every call
  // for 7 s.
  if (is_slow) leave("request timed out");
  if (now < state_until) return;
  switch (state) {
    case State::kConnecting: return lose("connection timed out");
    case State::kGreeting: return lose("connected, but the handshake timed out");
    case State::kAuthenticating:
      return on_authenticated(call_end(Code::kDeadlineExceeded, "the login of etcd.user timed out"));
    case State::kLeaving: return lose(connection->goaway_reason());
    case State::kWaiting:
    case State::kReady: return;
  }
}

void Client::Impl::check_ping() {
  if (now < ping_at()) return;
  if (pinged) return lose("it stopped responding");
  connection->ping();
  pinged = true;
}

void Client::Impl::settle() {
  if (connection && state == State::kGreeting && connection->is_up()) {
    up_since = now;
    options.user.empty() || !login.token().empty() ? be_ready() : log_in();
  }
  if (connection && !connection->goaway_reason().empty() && state != State::kLeaving) {
    state = State::kLeaving;
    state_until = now + kGoawayGrace;
  }
  GrpcConnection::End ended;
  while (connection && connection->take_end(ended)) on_stream_end(ended);
  if (!leave_why.empty()) leave(std::exchange(leave_why, {}));
  if (connection && !connection->failure().empty()) lose(connection->failure());
  if (state == State::kLeaving && !has_stream(false)) lose(connection->goaway_reason());
  const auto is_refused = [](const Call& call) { return call.refusal.has_value() && !call.end.has_value(); };
  if (state == State::kReady && std::any_of(calls.begin(), calls.end(), is_refused)) log_in();
  put_waiting_on_connection();
  tell_ends();
}

void Client::Impl::tell_ends() {
  const CallId last = last_call;  // Skip calls that the handlers start during this loop, so that the loop terminates.
  for (;;) {
    const auto at =
        std::find_if(calls.begin(), calls.end(), [last](const Call& c) { return c.end.has_value() && c.id <= last; });
    if (at == calls.end()) return;
    spare.give_back(std::move(at->request));
    const Call gone = std::move(*at);
    calls.erase(at);
    gone.handler->on_end(now, gone.id, *gone.end);
  }
}

Client::Client(Options options, Rng rng, Instant now) : impl_(std::make_unique<Impl>(std::move(options), rng, now)) {}
Client::~Client() = default;

Client::Step Client::next_step(Instant now) {
  Impl& self = *impl_;
  self.now = now;
  if (std::exchange(self.close_wanted, false)) return Step::kClose;
  if (self.state != Impl::State::kWaiting || now < self.retry_at) return Step::kNone;
  self.position = (self.position + 1) % self.order.size();
  self.state = Impl::State::kConnecting;
  self.state_until = now + self.options.connect_deadline;
  self.heed_leases();
  return Step::kConnect;
}

std::size_t Client::endpoint() const { return impl_->order[impl_->position]; }

void Client::on_connected(Instant now) {
  Impl& self = *impl_;
  self.now = now;
  if (self.state != Impl::State::kConnecting) return;
  self.state = Impl::State::kGreeting;
  // The one extra stream is for the Authenticate call.
  self.connection.emplace(GrpcConnection::Options{.authority = self.options.endpoints[endpoint()],
                                                  .tls = self.speaks_tls(),
                                                  .message_bytes_max = self.options.message_bytes_max,
                                                  .streams_max = self.options.calls_max + 1},
                          self);
}

void Client::on_bytes(Instant now, Bytes bytes) {
  Impl& self = *impl_;
  self.now = now;
  if (!self.connection) return;
  self.be_heard();
  self.inside = true;
  self.connection->on_bytes(bytes);
  self.inside = false;
  self.settle();
}

void Client::on_closed(Instant now, std::string_view why) {
  Impl& self = *impl_;
  self.now = now;
  if (self.state == Impl::State::kWaiting) return;
  if (self.state == Impl::State::kGreeting && !self.speaks_tls()) {
    self.lose("it closed the connection without a response (" + std::string(why) + "); it may require https://");
  } else {
    self.lose(why);
  }
  self.close_wanted = false;
  self.settle();
}

void Client::on_deadline(Instant now) {
  impl_->now = now;
  impl_->check_deadlines();
  impl_->check_ping();
  impl_->settle();
}

Instant Client::next_deadline() const {
  const Impl& self = *impl_;
  if (self.connection && (self.connection->has_ends() || !self.connection->failure().empty())) return self.now;
  Instant at = self.state == Impl::State::kWaiting ? self.retry_at : self.state_until;
  for (const Impl::Call& call : self.calls) at = earlier(at, call.end.has_value() ? self.now : call.deadline);
  return earlier(at, self.ping_at());
}

Bytes Client::output() { return impl_->connection ? impl_->connection->output() : Bytes{}; }
void Client::sent(std::size_t size) {
  if (impl_->connection) impl_->connection->sent(size);
}

CallId Client::start(Instant now, Method method, Bytes request, CallHandler& handler) {
  Impl& self = *impl_;
  self.now = now;
  std::size_t waiting = request.size();
  for (const Impl::Call& call : self.calls) waiting += call.request.size();
  if (self.calls.size() >= self.options.calls_max || waiting > kRequestsMost) return 0;
  Impl::Call& call = self.calls.emplace_back();
  call.id = ++self.last_call;
  call.method = method;
  call.handler = &handler;
  if (!is_stream(method)) call.deadline = now + self.options.call_deadline;
  call.request = self.spare.take();
  GrpcConnection::append_message(call.request, request);
  self.heed_leases();
  self.put_waiting_on_connection();
  return call.id;
}

void Client::cancel(CallId id) {
  Impl::Call* const call = impl_->find(id);
  if (call == nullptr) return;
  if (call->stream != 0 && impl_->connection) impl_->connection->cancel(call->stream);
  impl_->spare.give_back(std::move(call->request));
  std::erase_if(impl_->calls, [id](const Impl::Call& c) { return c.id == id; });
}

void Client::cancel_all() {
  while (!impl_->calls.empty()) cancel(impl_->calls.back().id);
}

void Client::leave_endpoint(Instant now, std::string_view why) {
  Impl& self = *impl_;
  self.now = now;
  for (Impl::Call& call : self.calls) {
    if (!call.end.has_value()) call.end = call_end(Code::kUnavailable, self.with_endpoint(why));
  }
  if (self.inside) {
    self.leave_why = why.empty() ? "trying another member" : why;
  } else {
    self.leave(why);
  }
}

bool Client::is_up() const { return impl_->is_answering && impl_->login.rejection().empty(); }
std::string_view Client::trouble() const { return impl_->is_answering ? impl_->login.rejection() : impl_->trouble; }
bool Client::uses_old_password() const { return impl_->login.has_fallen_back(); }

}  // namespace shoal::etcd
