#include "app/common/haproxy_request.h"

#include <utility>

namespace shoal::app {

Result<void> connect_to_haproxy(reactor::ClientStream& stream, const config::RuntimeSocket& socket) {
  using Kind = config::RuntimeSocket::Kind;
  if (socket.kind == Kind::kTcp) return stream.connect(socket.place);
  return stream.connect(socket.name, socket.kind == Kind::kAbstract);
}

HaproxyRequest::HaproxyRequest(reactor::Loop& loop, const config::RuntimeSocket& socket, const Options& options,
                               Done done)
    : loop_(loop),
      socket_(socket),
      options_(options),
      done_(std::move(done)),
      stream_(loop, *this, {.write_buffer_bytes = options.line.size(), .read_buffer_bytes = 4096}),
      timer_(loop, [this] { finish(); }) {
  if (options.reserves_buffer) reply_.text.reserve(options.reply_bytes_max);
}

void HaproxyRequest::start() {
  const Result<void> begun = try_start();
  if (begun.ok()) return;
  reply_.connect_error = begun.error();
  timer_.at(loop_.now());
}

Result<void> HaproxyRequest::try_start() {
  stream_.close();
  timer_.stop();
  reply_.text.clear();
  reply_.connect_error.reset();
  reply_.listener.reset();
  is_sent_ = false;
  if (Result<void> begun = connect_to_haproxy(stream_, socket_); !begun.ok()) return begun;
  if (options_.timeout) timer_.at(loop_.now() + *options_.timeout);
  if (socket_.kind == config::RuntimeSocket::Kind::kTcp) return {};
  if (const Result<pid_t> peer = stream_.peer_pid(); peer.ok()) reply_.listener = peer.value();
  on_opened();
  return {};
}

void HaproxyRequest::on_opened() {
  is_sent_ = true;
  static_cast<void>(stream_.write(as_bytes(options_.line)));  // The write buffer was sized to fit the line.
}

void HaproxyRequest::on_bytes(Bytes bytes) {
  reply_.text += as_text(bytes).substr(0, options_.reply_bytes_max - reply_.text.size());
  if (options_.is_complete != nullptr && options_.is_complete(reply_.text)) finish();
}

void HaproxyRequest::on_closed(const Error& why) {
  if (!is_sent_) reply_.connect_error = why;
  finish();
}

void HaproxyRequest::finish() {
  timer_.stop();
  stream_.close();
  done_(reply_);
}

}  // namespace shoal::app
