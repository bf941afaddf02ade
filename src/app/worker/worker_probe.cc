#include "app/worker/worker_probe.h"

#include <algorithm>
#include <array>
#include <utility>

#include "reactor/system.h"

namespace shoal::app {
namespace {

constexpr std::array<std::uint8_t, 1> kProbeByte = {'\n'};
// Every TLS connection begins with this byte, the type of a handshake record.
constexpr std::array<std::uint8_t, 1> kTlsFirstByte = {0x16};
// After the status the rest of the answer is let come in: a worker whose answer is cut off writes of a broken pipe.
constexpr Duration kLingerMost = 1s;
constexpr std::size_t kLingerBytesMost = std::size_t{256} * 1024;
constexpr std::size_t kResponseBytesKept = 2048;

/// Where a connection from this machine reaches a listener.
Endpoint reachable(Endpoint listener) {
  if (!listener.addr.is_unspecified()) return listener;
  if (listener.addr.is_v4()) {
    listener.addr = IpAddress::v4(127, 0, 0, 1);
  } else {
    listener.addr = *IpAddress::parse("::1");
  }
  return listener;
}

}  // namespace

task::HealthFault fault_of(WorkerProbe::Result result) {
  using Result = WorkerProbe::Result;
  switch (result) {
    case Result::kConnected:
    case Result::kAnswered: return task::HealthFault::kNone;
    case Result::kNoHttp: return task::HealthFault::kNoHttp;
    case Result::kNoTls: return task::HealthFault::kNoTls;
    case Result::kRefused: return task::HealthFault::kRefused;
    case Result::kClosed:
    case Result::kReset: return task::HealthFault::kClosed;
    case Result::kTimedOut:
    case Result::kNotTried: return task::HealthFault::kNoAnswer;
  }
  SHOAL_UNREACHABLE();
}

WorkerProbe::WorkerProbe(reactor::Loop& loop, std::string path, Handler handler, std::string host)
    : loop_(loop),
      path_(std::move(path)),
      host_(std::move(host)),
      handler_(std::move(handler)),
      pool_(loop, *this, 1),
      linger_(loop, [this] { close(); }),
      again_(loop, [this] { begin(with_request_); }) {}

void WorkerProbe::aim(const Endpoint& listener, const IpAddress& advertised, std::uint16_t other_port) {
  end();
  targets_.clear();
  const auto add = [&](const IpAddress& address) {
    const Endpoint target{address, other_port != 0 ? other_port : listener.port};
    if (std::find(targets_.begin(), targets_.end(), target) == targets_.end()) targets_.push_back(target);
  };
  add(reachable(listener).addr);
  // All of 127.0.0.0/8 is this host's, although its interface has only 127.0.0.1.
  if (listener.addr.is_unspecified() &&
      (advertised.is_loopback() ? advertised.is_v4() && listener.addr.is_v4() : reactor::is_own_address(advertised))) {
    add(advertised);
  }
  if (other_port != 0) {
    add(IpAddress::v4(127, 0, 0, 1));
    add(*IpAddress::parse("::1"));
  }
  point_at(0);
}

void WorkerProbe::point_at(std::size_t target) {
  target_index_ = target;
  target_ = targets_[target];
  request_ = "GET " + path_ + " HTTP/1.1\r\nHost: " + (host_.empty() ? std::string(to_text(target_).view()) : host_) +
             "\r\nUser-Agent: shoal\r\nAccept: */*\r\n" + headers_ + "Connection: close\r\n\r\n";
}

void WorkerProbe::set_request(std::string path, std::string host, std::string headers) {
  path_ = std::move(path);
  host_ = std::move(host);
  headers_ = std::move(headers);
}

void WorkerProbe::connect() {
  tried_ = 0;
  begin(false);
}

void WorkerProbe::get() {
  tried_ = 0;
  begin(true);
}

void WorkerProbe::begin(bool with_request) {
  close();
  with_request_ = with_request;
  told_ = was_taken_ = request_begun_ = false;
  lingered_ = tls_request_written_ = 0;
  reader_.reset();
  response_.clear();
  stream_ = pool_.connect(target_, is_gated_ && is_gated_());
  SHOAL_ASSERT(stream_ != nullptr);  // Its one stream has just been freed.
}

void WorkerProbe::end() {
  close();
  was_taken_ = false;
}

void WorkerProbe::close() {
  linger_.stop();
  again_.stop();
  if (stream_ != nullptr) stream_->close();
  stream_ = nullptr;
  tls_.reset();
}

void WorkerProbe::send_byte(bool is_kept) {
  if (stream_ == nullptr || !stream_->is_open() || stream_->is_writing()) return;
  request_begun_ = is_kept;
  if (uses_tls_) return stream_->write(kTlsFirstByte);
  stream_->write(is_kept ? as_bytes(request_).first(1) : Bytes(kProbeByte));
}

void WorkerProbe::finish() {
  if (stream_ != nullptr) stream_->shutdown_write();
}

void WorkerProbe::send_request() {
  if (stream_ == nullptr || !stream_->is_open() || stream_->is_writing()) return tell(Result::kClosed);
  with_request_ = true;
  write_request();
}

void WorkerProbe::write_request() {
  if (!uses_tls_) return stream_->write(as_bytes(request_).subspan(request_begun_ ? 1 : 0));
  if (!open_tls()) return;
  if (request_begun_) tls_->sent(kTlsFirstByte.size());
  send_tls();
}

bool WorkerProbe::open_tls() {
  tls_ = std::make_unique<tls::Client>();
  const std::string name = host_.starts_with('[') ? std::string() : host_.substr(0, host_.find(':'));
  const auto opened = tls_->open({}, {.host = name,
                                      .fill_random = &reactor::fill_with_entropy,
                                      .memory = &tls_memory_,
                                      .speaks_http1 = true,
                                      .trusts_anyone = true});
  if (opened.ok() && tls_->state() != tls::Client::State::kEnded) return true;
  fail_tls(opened.ok() ? tls_->trouble() : opened.error().message);
  return false;
}

/// Sends what the TLS client has to send, and then the request as soon as the handshake is complete.
void WorkerProbe::send_tls() {
  if (tls_ == nullptr || stream_ == nullptr || stream_->is_writing()) return;
  if (tls_->output().empty() && tls_->state() == tls::Client::State::kOpen) {
    tls_request_written_ += tls_->write(as_bytes(request_).subspan(tls_request_written_));
  }
  tls_sending_ = as_text(tls_->output());
  tls_->sent(tls_sending_.size());
  if (!tls_sending_.empty()) stream_->write(as_bytes(tls_sending_));
}

void WorkerProbe::on_tls_bytes(Bytes bytes) {
  // Decrypt everything first, because the handler of the result may end this connection and begin another.
  std::string plain;
  tls_->on_bytes(bytes);
  for (Bytes part = tls_->read(); !part.empty(); part = tls_->read()) plain += as_text(part);
  const std::uint64_t connection = stream_->id();
  if (!plain.empty()) on_plain_bytes(as_bytes(plain));
  if (stream_ == nullptr || stream_->id() != connection) return;
  if (tls_->state() != tls::Client::State::kEnded) return send_tls();
  if (!tls_->trouble().empty()) return fail_tls(tls_->trouble());
  on_end(*stream_);
}

void WorkerProbe::fail_tls(std::string_view why) {
  if (!told_) tls_failure_ = std::string(task::to_text(task::HealthFault::kNoTls)).append(": ").append(why);
  close();
  tell(Result::kNoTls);
}

reactor::AcceptedSocket WorkerProbe::accepted_socket() const {
  if (was_taken_) return {reactor::Accepted::kTaken};
  if (stream_ == nullptr || !stream_->is_open()) return {reactor::Accepted::kWaiting};
  return reactor::accepted_socket(target_, stream_->local());
}

void WorkerProbe::tell(Result result, int status) {
  if (std::exchange(told_, true)) return;
  if (result != Result::kNoTls) tls_failure_.clear();
  handler_(result, status);
}

void WorkerProbe::on_connected(reactor::TcpStream&) {
  if (!with_request_) return handler_(Result::kConnected, 0);
  write_request();
}

void WorkerProbe::on_failed(reactor::TcpStream&, reactor::StreamEnd why) {
  stream_ = nullptr;
  // After a refusal, an address that cannot even be tried (no IPv6) changes nothing.
  was_refused_ = why == reactor::StreamEnd::kRefused || (tried_ > 0 && was_refused_);
  if (was_refused_ && targets_.size() > 1) {
    point_at((target_index_ + 1) % targets_.size());                // The next probe begins where this one succeeds.
    if (++tried_ < targets_.size()) return again_.at(loop_.now());  // This stream is in use until we return.
    why = reactor::StreamEnd::kRefused;
  }
  switch (why) {
    case reactor::StreamEnd::kRefused:
    case reactor::StreamEnd::kReset: return tell(Result::kRefused);
    case reactor::StreamEnd::kTimedOut: return tell(Result::kTimedOut);
    case reactor::StreamEnd::kUnreachable:
    case reactor::StreamEnd::kFailed: return tell(Result::kNotTried);
  }
}

void WorkerProbe::on_bytes(reactor::TcpStream&, Bytes bytes) {
  if (!with_request_) return;  // A worker that speaks first. Whether it has accepted, the queue says.
  tls_ != nullptr ? on_tls_bytes(bytes) : on_plain_bytes(bytes);
}

void WorkerProbe::on_plain_bytes(Bytes bytes) {
  if (keeps_responses_) response_ += as_text(bytes).substr(0, kResponseBytesKept - response_.size());
  if (told_) {
    lingered_ += bytes.size();
    if (lingered_ > kLingerBytesMost) close();
    return;
  }
  switch (reader_.on_bytes(bytes)) {
    case HttpStatusReader::State::kReading: return;
    case HttpStatusReader::State::kComplete:
      linger_.at(loop_.now() + kLingerMost);
      return tell(Result::kAnswered, reader_.status());
    case HttpStatusReader::State::kFailed: close(); return tell(Result::kNoHttp);
  }
}

void WorkerProbe::on_end(reactor::TcpStream&) {
  was_taken_ = true;
  if (tls_ != nullptr && tls_->state() == tls::Client::State::kHandshake) {
    return fail_tls("the worker has closed the connection");
  }
  close();
  tell(Result::kClosed);
}

void WorkerProbe::on_closed(reactor::TcpStream&, reactor::StreamEnd) {
  linger_.stop();
  stream_ = nullptr;
  tls_.reset();
  was_taken_ = true;
  tell(Result::kReset);
}

}  // namespace shoal::app
