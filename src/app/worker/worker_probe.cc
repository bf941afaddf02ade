#include "app/worker/worker_probe.h"

#include <algorithm>
#include <array>
#include <utility>

#include "reactor/system.h"

namespace shoal::app {
namespace {

constexpr std::array<std::uint8_t, 1> kProbeByte = {'\n'};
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
  if (listener.addr.is_unspecified() && !advertised.is_loopback() && reactor::is_own_address(advertised)) {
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
             "\r\nUser-Agent: shoal\r\nAccept: */*\r\nConnection: close\r\n\r\n";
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
  lingered_ = 0;
  reader_.reset();
  response_.clear();
  stream_ = pool_.connect(target_);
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
}

void WorkerProbe::send_byte(bool is_kept) {
  if (stream_ == nullptr || !stream_->is_open() || stream_->is_writing()) return;
  request_begun_ = is_kept;
  stream_->write(is_kept ? as_bytes(request_).first(1) : Bytes(kProbeByte));
}

void WorkerProbe::finish() {
  if (stream_ != nullptr) stream_->shutdown_write();
}

void WorkerProbe::send_request() {
  if (stream_ == nullptr || !stream_->is_open() || stream_->is_writing()) return tell(Result::kClosed);
  with_request_ = true;
  stream_->write(as_bytes(request_).subspan(request_begun_ ? 1 : 0));
}

reactor::AcceptedSocket WorkerProbe::accepted_socket() const {
  if (was_taken_) return {reactor::Accepted::kTaken};
  if (stream_ == nullptr || !stream_->is_open()) return {reactor::Accepted::kWaiting};
  return reactor::accepted_socket(target_, stream_->local());
}

void WorkerProbe::tell(Result result, int status) {
  if (std::exchange(told_, true)) return;
  handler_(result, status);
}

void WorkerProbe::on_connected(reactor::TcpStream& stream) {
  if (!with_request_) return handler_(Result::kConnected, 0);
  stream.write(as_bytes(request_));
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
  close();
  was_taken_ = true;
  tell(Result::kClosed);
}

void WorkerProbe::on_closed(reactor::TcpStream&, reactor::StreamEnd) {
  linger_.stop();
  stream_ = nullptr;
  was_taken_ = true;
  tell(Result::kReset);
}

}  // namespace shoal::app
