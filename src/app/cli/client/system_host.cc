#include "app/cli/client/system_host.h"

#include <unistd.h>

#include <cerrno>
#include <csignal>
#include <functional>
#include <memory>
#include <utility>

#include "admin/http_client.h"
#include "app/cli/client/shoal_choice.h"
#include "app/cli/output.h"
#include "base/safe_text.h"
#include "config/values.h"
#include "reactor/net/client_stream.h"
#include "reactor/net/unix_names.h"
#include "reactor/system.h"

namespace shoal::app {
namespace {

/// Returns true if we trust an abstract socket owned by `uid`. The check is needed because any user can bind an
/// abstract name. If we run as root, we also trust systemd's DynamicUser uids, because they change at each start and
/// the operator cannot run a command as such a user.
bool may_be_asked(uid_t uid) {
  return reactor::is_trusted_uid(uid) || (::geteuid() == 0 && reactor::is_dynamic_user(uid));
}

/// Exchange performs one request on its own connection. It ends when the response arrives, the connection closes or the
/// timeout expires. Several exchanges can share an event loop.
class Exchange final : private reactor::ClientStreamHandler {
 public:
  /// `done` is called once after each successful begin(), and never from within begin().
  Exchange(reactor::Loop& loop, Duration wait, std::function<void()> done)
      : loop_(loop), wait_(wait), done_(std::move(done)), stream_(loop_, *this), timer_(loop_, [this] {
          end("no answer in " + config::duration_text(wait_) + "; the process is busy or hung");
        }) {}

  Result<void> begin(const std::string& socket, const std::string& request) {
    socket_ = socket;
    if (Result<void> connected = connect(socket); !connected.ok()) return connected;
    if (!stream_.write(as_bytes(request))) return Error{EMSGSIZE, "the request is too long"};
    timer_.at(loop_.now() + wait_);
    return {};
  }

  /// Returns the response, or an error if no complete response arrived. REQUIRES: `done` has been called.
  [[nodiscard]] Result<cli::ControlReply> reply() const {
    if (is_garbled_) return Error{EPROTO, socket_ + ": " + error_, ErrorKind::kGarbled};
    if (!response_) return Error{ETIME, socket_ + ": " + error_, ErrorKind::kSilent};
    return cli::ControlReply{response_->status, response_->body};
  }

  /// Returns the pid of the connected peer, or 0 if it is not visible in our pid namespace.
  [[nodiscard]] pid_t peer() const {
    const Result<pid_t> pid = stream_.peer_pid();
    return pid.ok() ? pid.value() : 0;
  }

  /// Connects to `socket`. Rejects an abstract socket of an untrusted user, because a request may contain a gossip key.
  Result<void> connect(const std::string& socket) {
    if (Result<void> connected = stream_.connect(socket); !connected.ok()) {
      Error error = connected.error();
      if (error.code == ECONNREFUSED || error.code == ENOENT) error.kind = ErrorKind::kAbsent;
      return error;
    }
    const Result<uid_t> uid = stream_.peer_uid();
    if (socket[0] == '@' && (!uid.ok() || !may_be_asked(uid.value()))) {
      stream_.close();
      return Error{EACCES, socket + " belongs to another user; run this command as the user that shoal runs as"};
    }
    return {};
  }

 private:
  void on_bytes(Bytes bytes) override {
    received_ += as_text(bytes);
    auto read = admin::read_http_response(received_, admin::kFromShoal);
    is_garbled_ = !read.ok();
    if (is_garbled_) return end("the program on this socket is not shoal");
    response_ = std::move(read.value());
    if (response_) end({});
  }
  void on_closed(const Error&) override { end("it closed the connection without an answer"); }
  void end(std::string error) {
    error_ = std::move(error);
    timer_.stop();
    stream_.close();
    done_();
  }

  reactor::Loop& loop_;
  Duration wait_;
  std::function<void()> done_;
  reactor::ClientStream stream_;
  reactor::Timer timer_;
  std::string received_;
  std::optional<admin::HttpResponse> response_;
  bool is_garbled_ = false;
  std::string socket_;
  std::string error_;
};

}  // namespace

reactor::Loop& SystemHost::loop() { return loop_ ? *loop_ : loop_.emplace(); }

void SystemHost::pause(Duration time) {
  reactor::Timer timer(loop(), [this] { loop().stop(); });
  timer.at(now() + time);
  loop().run();
}

std::vector<Result<cli::ControlReply>> SystemHost::send(const std::vector<std::string>& sockets,
                                                        const std::string& request, Duration timeout) {
  reactor::Loop own_loop;  // A signal or a child process must not end the wait.
  std::size_t pending = 0;
  std::vector<std::unique_ptr<Exchange>> exchanges;
  std::vector<Result<void>> begun;
  for (const std::string& socket : sockets) {
    exchanges.push_back(std::make_unique<Exchange>(own_loop, timeout, [&] {
      if (--pending == 0) own_loop.stop();
    }));
    begun.push_back(exchanges.back()->begin(socket, request));
    pending += begun.back().ok() ? 1 : 0;
  }
  if (pending > 0) own_loop.run();
  std::vector<Result<cli::ControlReply>> out;
  for (std::size_t i = 0; i < sockets.size(); ++i) {
    out.push_back(begun[i].ok() ? exchanges[i]->reply() : Result<cli::ControlReply>(begun[i].error()));
  }
  return out;
}

LocalShoals SystemHost::find_shoals(const config::Loaded& settings) {
  std::vector<std::string> sockets = reactor::sockets_in(std::string(kControlDirectory));
  const std::vector<std::string> abstract = reactor::listening_abstract_names("@shoal/");
  sockets.insert(sockets.end(), abstract.begin(), abstract.end());
  LocalShoals found;
  std::vector<ControlPlace> visible;
  reactor::Loop own_loop;
  for (const ControlPlace& place : fitting_places(sockets, settings)) {
    Exchange exchange(own_loop, {}, [] {});
    if (const Result<void> connected = exchange.connect(place.socket); connected.ok()) {
      found.running.push_back(place);
      if (exchange.peer() != 0) visible.push_back(place);
    } else if (connected.error().kind != ErrorKind::kAbsent) {
      found.errors.push_back(connected.error().message);
      if (connected.error().code == EACCES) found.denied.push_back(place);
    }
  }
  // Prefer the shoals that are visible in our pid namespace. Other containers' sockets can appear here, because
  // containers may share /run/shoal, or a network namespace with its abstract sockets.
  if (!visible.empty()) found.running = std::move(visible);
  return found;
}

pid_t SystemHost::process_at(const std::string& socket) {
  reactor::Loop own_loop;
  Exchange exchange(own_loop, {}, [] {});
  return exchange.connect(socket).ok() ? exchange.peer() : 0;
}

void SystemHost::say_if_interrupted(const std::string& what_stays) {
  if (!signals_) reactor::say_before_dying("shoal: interrupted; " + plain_text(what_stays) + "\n");
}

void SystemHost::defer_signals() {
  if (signals_) return;
  reactor::ignore_sigpipe();
  const bool is_under_nohup = reactor::is_signal_ignored(SIGHUP);
  signals_.emplace(loop(), std::initializer_list<int>{SIGINT, SIGTERM, SIGHUP},
                   [this, is_under_nohup](int signal, int) {
                     if (signal == SIGHUP && is_under_nohup) return;
                     signal_ = signal;
                     loop().stop();
                   });
}

int SystemHost::signal() {
  if (signals_) pause({});
  return signal_;
}

int SystemHost::print(const std::string& text) { return app::print(text); }

void SystemHost::print_problem(const std::string& line) { app::print_problem("", line); }

}  // namespace shoal::app
