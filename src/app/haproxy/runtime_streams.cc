#include "app/haproxy/runtime_streams.h"

#include <cerrno>
#include <utility>

#include "app/common/haproxy_request.h"
#include "reactor/fs/directory.h"
#include "reactor/fs/stall_guard.h"
#include "reactor/process/process_info.h"

namespace shoal::app {
namespace {

/// A window of the longest commands for the session; one command at a time for the others.
reactor::ClientStream::Options sizes_of(haproxy::Stream stream) {
  reactor::ClientStream::Options options;
  options.write_buffer_bytes = haproxy::SessionOptions().window * haproxy::kLineBytesMax;
  if (stream == haproxy::Stream::kMain) return options;
  options.write_buffer_bytes = 8 * 1024;
  options.read_buffer_bytes = 16 * 1024;
  return options;
}

}  // namespace

/// One connection. What became of a connect is told in the next turn, since the core must not be called while its
/// effects are carried out.
class RuntimeStreams::Line final : public reactor::ClientStreamHandler {
 public:
  Line(RuntimeStreams& owner, std::size_t proxy, haproxy::Stream which)
      : owner_(owner), proxy_(proxy), which_(which), stream_(owner.loop_, *this, sizes_of(which)) {}

  void close() {
    state_ = State::kClosed;
    stream_.close();
  }

  /// Goes on with the connection of another line, if that is still whole.
  void take_over(Line& from) {
    const bool is_whole = from.state_ == State::kConnected && from.stream_.is_open() && from.stream_.unsent() == 0;
    state_ = State::kConnected;
    if (!is_whole || !stream_.take_over(from.stream_).ok()) {
      state_ = State::kBroken;
      owner_.loop_.post([this] { tell(); });
    }
    from.close();
  }

  [[nodiscard]] bool sees_process() const {
    const Result<pid_t> pid = stream_.is_open() ? stream_.peer_pid() : Result<pid_t>(0);
    return pid.ok() && pid.value() > 0;
  }

  void carry_out(haproxy::SessionOutbox& out) {
    if (out.wants_connect(which_)) connect();
    const Bytes bytes = out.to_write(which_);
    // A HAProxy that far behind is as good as gone; and with a part of the commands missing, its answers would be
    // taken for the answers to others.
    if (!bytes.empty() && stream_.is_open() && !stream_.write(bytes)) {
      stream_.close();
      state_ = State::kBroken;
      owner_.loop_.post([this] { tell(); });
    }
  }

 private:
  enum class State : std::uint8_t { kClosed, kConnecting, kConnected, kFailed, kBroken };

  void connect() {
    Proxy& proxy = owner_.proxies_[proxy_];
    // To take the lock would wait for a stalled file system.
    if (!proxy.lock.is_held() && proxy.socket->kind == config::RuntimeSocket::Kind::kPath) {
      const reactor::StallCheck stalls;
      static_cast<void>(reactor::owner_of(reactor::SocketLock::file_of(proxy.socket->name)));
      if (stalls.has_met_one()) {
        fail(reactor::stall_error(proxy.socket->name));
        return owner_.loop_.post([this] { tell(); });
      }
    }
    if (!proxy.lock.try_lock()) {
      state_ = State::kFailed;
      failure_ = RuntimeFailure::kTaken;
      why_ = "another sidecar manages this socket: " + proxy.lock.holder();
      return owner_.loop_.post([this] { tell(); });
    }
    const config::RuntimeSocket& socket = *proxy.socket;
    using Kind = config::RuntimeSocket::Kind;
    const Result<void> begun = connect_to_haproxy(stream_, socket);
    state_ = State::kConnecting;
    if (!begun.ok()) {
      fail(begun.error());
    } else if (socket.kind == Kind::kTcp) {
      return;  // on_opened or on_closed.
    } else if (which_ == haproxy::Stream::kMain) {
      remember_listener();
    }
    owner_.loop_.post([this] { tell(); });
  }

  /// Remembers the process that has created the socket, or its master, which outlasts a reload.
  void remember_listener() {
    const Result<pid_t> peer = stream_.peer_pid();
    const pid_t parent = peer.ok() && peer.value() > 0 ? reactor::parent_of(peer.value()) : 0;
    if (parent <= 0) return;
    listener_ = reactor::same_program(parent, peer.value()) ? parent : peer.value();
    listener_start_ticks_ = reactor::footprint_of(listener_).start_ticks;
  }

  [[nodiscard]] bool is_listener_alive() const {
    if (listener_ <= 0) return false;
    const reactor::ProcessFootprint now = reactor::footprint_of(listener_);
    return now.resident_bytes > 0 && now.start_ticks == listener_start_ticks_;
  }

  void tell() {
    switch (state_) {
      case State::kClosed:
      case State::kConnected: return;  // Told already, or not wanted any more.
      case State::kConnecting: state_ = State::kConnected; return owner_.handler_.on_runtime_connected(proxy_, which_);
      case State::kFailed: {
        state_ = State::kClosed;
        return owner_.handler_.on_runtime_failed(proxy_, which_, why_, failure_);
      }
      case State::kBroken: state_ = State::kClosed; return owner_.handler_.on_runtime_closed(proxy_, which_);
    }
  }

  void fail(const Error& why) {
    state_ = State::kFailed;
    // A HAProxy whose socket has been deleted keeps serving, so it must not count as gone.
    const bool is_nobody = why.code == ECONNREFUSED || (why.code == ENOENT && !is_listener_alive());
    failure_ = is_nobody ? RuntimeFailure::kNobody : RuntimeFailure::kOther;
    why_ = why.message;
  }

  void on_opened() override { tell(); }
  void on_bytes(Bytes bytes) override { owner_.handler_.on_runtime_bytes(proxy_, which_, bytes); }
  void on_closed(const Error& why) override {
    if (state_ == State::kConnecting) {
      fail(why);
    } else {
      state_ = State::kBroken;
    }
    tell();
  }

  RuntimeStreams& owner_;
  const std::size_t proxy_;
  const haproxy::Stream which_;
  reactor::ClientStream stream_;
  State state_ = State::kClosed;
  RuntimeFailure failure_ = RuntimeFailure::kOther;
  std::string why_;
  pid_t listener_ = 0;
  std::uint64_t listener_start_ticks_ = 0;
};

RuntimeStreams::RuntimeStreams(reactor::Loop& loop, const std::vector<config::RuntimeSocket>& sockets,
                               const std::string& me, RuntimeStreamsHandler& handler)
    : loop_(loop), handler_(handler) {
  proxies_.reserve(sockets.size());
  for (const config::RuntimeSocket& socket : sockets) {
    const std::string path = socket.kind == config::RuntimeSocket::Kind::kPath ? socket.name : std::string();
    Proxy& proxy = proxies_.emplace_back(Proxy{&socket, reactor::SocketLock(path, socket.text, me), {}});
    for (std::size_t i = 0; i < haproxy::kStreams; ++i) {
      proxy.lines[i] = std::make_unique<Line>(*this, proxies_.size() - 1, static_cast<haproxy::Stream>(i));
    }
  }
}

RuntimeStreams::~RuntimeStreams() = default;

void RuntimeStreams::carry_out(std::size_t proxy, haproxy::SessionOutbox& out) {
  auto& lines = proxies_[proxy].lines;
  const auto line_of = [&](haproxy::Stream stream) -> Line& { return *lines[static_cast<std::size_t>(stream)]; };
  for (std::size_t i = 0; i < lines.size(); ++i) {
    if (out.wants_close(static_cast<haproxy::Stream>(i))) lines[i]->close();
  }
  if (const auto old = out.hands_over()) line_of(*old).take_over(line_of(haproxy::Stream::kMain));
  for (const auto& line : lines) line->carry_out(out);
}

bool RuntimeStreams::sees_process(std::size_t proxy) const {
  const bool is_unix = proxies_[proxy].socket->kind != config::RuntimeSocket::Kind::kTcp;
  return is_unix && proxies_[proxy].lines[static_cast<std::size_t>(haproxy::Stream::kMain)]->sees_process();
}

}  // namespace shoal::app
