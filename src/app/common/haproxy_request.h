// HaproxyRequest sends a single command to HAProxy's runtime socket on a new connection. It collects the reply until
// the reply is complete, HAProxy closes the connection, or the timeout expires.
#pragma once

#include <sys/types.h>

#include <cstddef>
#include <functional>
#include <optional>
#include <string>
#include <string_view>

#include "base/result.h"
#include "config/config.h"
#include "reactor/loop.h"
#include "reactor/net/client_stream.h"

namespace shoal::app {

/// Connects `stream` to a Unix or TCP runtime socket. A TCP connection is usable only after the stream's handler gets
/// on_opened().
[[nodiscard]] Result<void> connect_to_haproxy(reactor::ClientStream& stream, const config::RuntimeSocket& socket);

class HaproxyRequest final : private reactor::ClientStreamHandler {
 public:
  struct Options {
    /// The line includes its newline, and must outlive the request.
    std::string_view line;
    std::optional<Duration> timeout{};
    /// Bytes beyond this limit are read and dropped.
    std::size_t reply_bytes_max = 0;
    /// If true, the reply buffer is allocated up front. Periodic requests set this so that an idle shoal does not
    /// allocate.
    bool reserves_buffer = false;
    /// If set, this function detects the end of the reply from its text. HAProxy's master socket needs this, because it
    /// stays open after replying.
    bool (*is_complete)(std::string_view text) = nullptr;
  };
  struct Reply {
    std::string text;                    // The text may be empty or truncated.
    std::optional<Error> connect_error;  // A timeout does not set this error.
    /// This is the pid of the process that listens on the Unix socket, or 0 if its pid namespace is not visible to us.
    std::optional<pid_t> listener;
  };
  /// The callback runs when a request ends, and never from within start(). It may move the text out of `reply`. It may
  /// also call start() again, which clears `reply`.
  using Done = std::function<void(Reply& reply)>;

  /// `socket` must outlive the request.
  HaproxyRequest(reactor::Loop& loop, const config::RuntimeSocket& socket, const Options& options, Done done);

  /// Sends the request. A request that is still in progress is cancelled without a callback.
  void start();
  /// Works like `start`, but if connecting fails at once, it returns the error and `done` is not called.
  [[nodiscard]] Result<void> try_start();

 private:
  void on_opened() override;
  void on_bytes(Bytes bytes) override;
  void on_closed(const Error& why) override;
  void finish();

  reactor::Loop& loop_;
  const config::RuntimeSocket& socket_;
  const Options options_;
  Done done_;
  reactor::ClientStream stream_;
  reactor::Timer timer_;
  Reply reply_;
  bool is_sent_ = false;
};

}  // namespace shoal::app
