// CliSession is a short-lived connection to HAProxy's runtime socket, for the rare but long commands that update maps
// and certificates. It is separate from the connection on which the sidecar manages servers. All commands of a session
// reach the same HAProxy process, unless the socket is a master socket. There, a command goes to the current process,
// unless it names another one with a prefix such as "@!PID".
#pragma once

#include <functional>
#include <string>
#include <vector>

#include "base/result.h"
#include "config/config.h"
#include "haproxy/runtime/prompts.h"
#include "reactor/loop.h"
#include "reactor/net/client_stream.h"

namespace shoal::app {

class CliSession final : private reactor::ClientStreamHandler {
 public:
  using Replies = Result<std::vector<std::string>>;
  using Done = std::function<void(const Replies&)>;

  explicit CliSession(reactor::Loop& loop);

  /// Sends the commands, connecting first if necessary. `done` is called once, asynchronously, and may call `run` or
  /// `close`. An error closes the connection.
  /// REQUIRES: `commands` is not empty, and !is_busy().
  void run(const config::RuntimeSocket& socket, std::vector<std::string> commands, Done done);
  /// Closes the connection, and discards any pending callback without calling it.
  void close();
  [[nodiscard]] bool is_busy() const { return done_ != nullptr; }

 private:
  void send_more();
  void fail(const Error& why);
  void on_opened() override;
  void on_bytes(Bytes bytes) override;
  void on_closed(const Error& why) override { fail(why); }

  reactor::Loop& loop_;
  reactor::ClientStream stream_;
  reactor::Timer timer_;
  haproxy::Framing framing_;
  std::vector<std::string> commands_;
  std::vector<std::string> replies_;
  std::size_t sent_ = 0;
  std::string input_;
  std::size_t scanned_ = 0;
  bool is_greeted_ = false;
  Error failure_;  // This error is passed to `done_` if `timer_` fires.
  Done done_;
};

}  // namespace shoal::app
