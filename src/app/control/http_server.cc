#include "app/control/http_server.h"

#include <utility>

#include "admin/api.h"

namespace shoal::app {
namespace {

constexpr std::string_view kNoAnswer = "timed out; the cluster may be busy, try again";
// A connection stays open this long after the response is written, so that the client can finish reading.
constexpr Duration kCloseDelay = 2s;

/// Returns true if the Host header is empty, a localhost name or an IP address. Rejecting other names prevents DNS
/// rebinding, in which a web page points its own domain at the loopback address in order to read our responses.
bool names_this_machine(std::string_view host) {
  constexpr std::string_view kEnd = ".localhost";
  if (host.size() > 2 && host.front() == '[' && host.back() == ']') host = host.substr(1, host.size() - 2);
  const bool is_below = host.size() > kEnd.size() && host.substr(host.size() - kEnd.size()) == kEnd;
  return host.empty() || host == "localhost" || is_below || IpAddress::parse(host).has_value();
}

}  // namespace

HttpServer::HttpServer(reactor::Loop& loop, Log& log, Ask ask, std::function<std::uint64_t()> next_ref)
    : loop_(loop),
      log_(log),
      ask_(std::move(ask)),
      next_ref_(std::move(next_ref)),
      streams_(loop, *this, kClientsMax),
      listener_(loop, streams_),
      timer_(loop, [this] { on_timer(); }),
      clients_(kClientsMax) {}

Result<void> HttpServer::listen(const Endpoint& where) {
  const auto bound = listener_.listen(where);
  if (!bound.ok()) {
    const AddressText text = to_text(where);
    return Error{bound.error().code, "http.bind = \"" + std::string(text.view()) + "\": " + bound.error().message};
  }
  is_local_ = where.addr.is_loopback();
  log_.info("HTTP listens", {{"addr", to_text(bound.value())}});
  return {};
}

void HttpServer::close() {
  listener_.close();
  timer_.stop();
  for (std::uint32_t i = 0; i < streams_.capacity(); ++i) streams_.at(i).close();
  for (auto& client : clients_) client.reset();
}

// ---- clients

void HttpServer::on_accepted(reactor::TcpStream& stream) {
  auto client = std::make_unique<Client>();
  client->since = loop_.now();
  client->until = loop_.now() + kRequestMost;
  clients_[stream.index()] = std::move(client);
  if (streams_.in_use() == streams_.capacity()) drop_slowest(stream);  // Keep a stream free for the next connection.
  arm();
}

/// Closes the oldest connection that has not yet sent a complete request. If all have, closes the oldest connection.
/// Never closes `newest`.
void HttpServer::drop_slowest(const reactor::TcpStream& newest) {
  reactor::TcpStream* slowest = nullptr;
  const auto is_slower = [this](const reactor::TcpStream& a, const reactor::TcpStream& b) {
    const Client &one = client_of(a), &other = client_of(b);
    const bool one_asks = one.parser.state() == admin::HttpRequestParser::State::kReading;
    const bool other_asks = other.parser.state() == admin::HttpRequestParser::State::kReading;
    return one_asks != other_asks ? one_asks : one.since < other.since;
  };
  for (std::uint32_t i = 0; i < streams_.capacity(); ++i) {
    reactor::TcpStream& stream = streams_.at(i);
    if (clients_[i] == nullptr || stream.id() == newest.id()) continue;
    if (slowest == nullptr || is_slower(stream, *slowest)) slowest = &stream;
  }
  if (slowest != nullptr) drop(*slowest);
}

void HttpServer::drop(reactor::TcpStream& stream) {
  clients_[stream.index()].reset();
  stream.close();
}

void HttpServer::on_bytes(reactor::TcpStream& stream, Bytes bytes) {
  Client& client = client_of(stream);
  // Each connection carries only one request.
  if (client.parser.state() != admin::HttpRequestParser::State::kReading) return;
  switch (client.parser.on_bytes(bytes)) {
    case admin::HttpRequestParser::State::kReading: return;
    case admin::HttpRequestParser::State::kFailed: return send(stream, admin::http_response(client.parser.error()));
    case admin::HttpRequestParser::State::kComplete: return begin(stream);
  }
}

void HttpServer::begin(reactor::TcpStream& stream) {
  Client& client = client_of(stream);
  if (is_local_ && !names_this_machine(client.parser.host())) {
    constexpr std::string_view kElsewhere = "shoal listens on loopback only; use localhost as the host name";
    return send(stream, admin::http_response({403, kElsewhere, {}}));
  }
  const admin::ApiEndpoint& endpoint = client.parser.endpoint();
  const std::uint64_t from = client.parser.from();
  const Instant now = loop_.now();
  client.until = now + kAnswerMost;
  arm();
  if (endpoint.takes_from) {  // The response depends on the client's `?from=`, so it is not cached.
    const std::uint64_t ref = client.waits_for = next_ref_();
    return ask_(endpoint, from, ref);
  }
  std::size_t place = 0;
  while (place < shared_.size() && shared_[place].endpoint != &endpoint) ++place;
  if (place == shared_.size()) shared_.emplace_back().endpoint = &endpoint;
  Shared& shared = shared_[place];
  if (shared.answer != nullptr && now < shared.made + kShareFor) return send(stream, shared.answer);
  const bool is_under_way = shared.ref != 0 && now < shared.asked + kAnswerMost;
  if (!is_under_way) {
    shared.ref = next_ref_();
    shared.asked = now;
  }
  const std::uint64_t ref = client.waits_for = shared.ref;
  if (!is_under_way) ask_(endpoint, from, ref);
}

void HttpServer::respond(std::uint64_t ref, std::string response) {
  const auto answer = std::make_shared<const std::string>(std::move(response));
  for (Shared& shared : shared_) {
    if (shared.ref != ref) continue;
    shared.ref = 0;
    shared.answer = answer;
    shared.made = loop_.now();
    arm();
  }
  for (std::uint32_t i = 0; i < streams_.capacity(); ++i) {
    if (clients_[i] != nullptr && clients_[i]->waits_for == ref) send(streams_.at(i), answer);
  }
}

void HttpServer::send(reactor::TcpStream& stream, std::string response) {
  send(stream, std::make_shared<const std::string>(std::move(response)));
}

void HttpServer::send(reactor::TcpStream& stream, Answer answer) {
  Client& client = client_of(stream);
  client.waits_for = 0;
  client.sending = std::move(answer);
  client.until = loop_.now() + kTakeMost;
  arm();
  stream.write(as_bytes(*client.sending));
  stream.shutdown_write();
}

void HttpServer::on_written(reactor::TcpStream& stream) {
  Client& client = client_of(stream);
  client.sending.reset();
  if (client.has_ended) return drop(stream);
  // Delay the close. If the client has sent extra bytes, closing would reset the connection, and the client would lose
  // the part of the response that it has not yet read.
  client.until = loop_.now() + kCloseDelay;
  arm();
}

/// Handles EOF from the client. A client may half-close after sending its request, so the connection stays open while a
/// response is pending or being written.
void HttpServer::on_end(reactor::TcpStream& stream) {
  Client& client = client_of(stream);
  client.has_ended = true;
  const bool is_done = client.waits_for == 0 && client.sending == nullptr;
  if (is_done) drop(stream);
}

void HttpServer::on_closed(reactor::TcpStream& stream, reactor::StreamEnd) { clients_[stream.index()].reset(); }

// ---- timeouts

void HttpServer::on_timer() {
  const Instant now = loop_.now();
  for (std::uint32_t i = 0; i < streams_.capacity(); ++i) {
    if (clients_[i] == nullptr || now < clients_[i]->until) continue;
    if (clients_[i]->waits_for == 0) {
      drop(streams_.at(i));
    } else {
      send(streams_.at(i), admin::http_response({504, kNoAnswer, {}}));
    }
  }
  forget_answers(now);
  arm();
}

/// Frees expired cached responses, which can be large: a list of 10,000 members takes megabytes.
void HttpServer::forget_answers(Instant now) {
  for (Shared& shared : shared_) {
    if (now >= shared.made + kShareFor) shared.answer.reset();
  }
}

void HttpServer::arm() {
  Instant next = kNever;
  for (const auto& client : clients_) {
    if (client != nullptr) next = earlier(next, client->until);
  }
  for (const Shared& shared : shared_) {
    if (shared.answer != nullptr) next = earlier(next, shared.made + kShareFor);
  }
  timer_.at(next);
}

}  // namespace shoal::app
