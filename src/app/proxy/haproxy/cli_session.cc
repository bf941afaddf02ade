#include "app/proxy/haproxy/cli_session.h"

#include <utility>

#include "app/common/haproxy_request.h"
#include "haproxy/runtime/reply_texts.h"

namespace shoal::app {
namespace {

// This timeout restarts with each reply, so it need only cover one command on a busy HAProxy. A longer timeout would
// delay the retry if HAProxy hangs.
constexpr Duration kReplyTimeout = 10s;
// Commands are pipelined, but only this many, because HAProxy stops reading while its replies are unread. In
// measurements, writes then blocked after 37 to 54 kB.
constexpr std::size_t kCommandsInFlightMax = 64;
constexpr std::size_t kReplyBytesMax = std::size_t{32} << 20;
constexpr std::size_t kWriteBufferBytes = std::size_t{1} << 20;  // The buffer must fit the largest certificate.

}  // namespace

CliSession::CliSession(reactor::Loop& loop)
    : loop_(loop),
      stream_(loop, *this, {.write_buffer_bytes = kWriteBufferBytes}),
      timer_(loop, [this] { fail(failure_); }) {}

void CliSession::run(const config::RuntimeSocket& socket, std::vector<std::string> commands, Done done) {
  using Kind = config::RuntimeSocket::Kind;
  SHOAL_ASSERT(!is_busy() && !commands.empty());
  commands_ = std::move(commands);
  done_ = std::move(done);
  replies_.clear();
  sent_ = 0;
  failure_ = {0, socket.text + " does not answer"};
  timer_.at(loop_.now() + kReplyTimeout);
  if (stream_.is_open()) return send_more();
  framing_.is_master = socket.is_master;
  const Result<void> begun = connect_to_haproxy(stream_, socket);
  if (!begun.ok()) {
    failure_ = begun.error();
    return timer_.at(loop_.now());
  }
  if (socket.kind != Kind::kTcp) on_opened();
}

void CliSession::close() {
  stream_.close();
  timer_.stop();
  done_ = nullptr;
  commands_ = replies_ = {};
  input_ = {};
  scanned_ = 0;
  is_greeted_ = false;
}

void CliSession::fail(const Error& why) {
  const Done done = std::exchange(done_, nullptr);
  const Replies failed = why;
  close();
  if (done) done(failed);
}

void CliSession::on_opened() { static_cast<void>(stream_.write(as_bytes(std::string_view("prompt\n")))); }

void CliSession::send_more() {
  const std::size_t window = framing_.is_master ? 1 : kCommandsInFlightMax;
  while (sent_ < commands_.size() && sent_ - replies_.size() < window) {
    const bool needs_prefix = framing_.is_master && !commands_[sent_].starts_with('@');
    if (!stream_.write(as_bytes((needs_prefix ? "@1 " : "") + commands_[sent_] + "\n"))) return;
    ++sent_;
  }
}

void CliSession::on_bytes(Bytes bytes) {
  input_ += as_text(bytes);
  if (!is_busy() || input_.size() > kReplyBytesMax) return fail({0, "HAProxy's reply is too long"});
  if (!is_greeted_) {
    if (haproxy::parse_greeting(input_) == haproxy::Greeting::kIncomplete) return;
    is_greeted_ = true;
    input_.clear();
  }
  while (const auto end = framing_.find(input_, scanned_)) {
    replies_.emplace_back(haproxy::without_severity(std::string_view(input_).substr(0, end->size)));
    input_.erase(0, end->next);
    scanned_ = 0;
    timer_.at(loop_.now() + kReplyTimeout);
  }
  scanned_ = framing_.resume_at(input_, scanned_);
  if (replies_.size() < commands_.size()) return send_more();
  timer_.stop();
  replies_.resize(commands_.size());
  std::exchange(done_, nullptr)(std::exchange(replies_, {}));
}

}  // namespace shoal::app
