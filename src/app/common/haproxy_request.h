// A HaproxyRequest asks HAProxy a single question on a connection of its own: it connects to a runtime socket, sends
// one line, and collects the reply until that is complete, HAProxy closes the connection, or the time is up.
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

/// Connects `stream` to a runtime socket of any kind. A TCP connection is open only when `on_opened` is called.
[[nodiscard]] Result<void> connect_to_haproxy(reactor::ClientStream& stream, const config::RuntimeSocket& socket);

class HaproxyRequest final : private reactor::ClientStreamHandler {
 public:
  struct Options {
    /// The line includes its newline, and must outlive the request.
    std::string_view line;
    std::optional<Duration> timeout{};
    /// Bytes beyond this limit are read and dropped.
    std::size_t reply_bytes_max = 0;
    /// A request that is repeated while shoal is idle reserves its buffer, so that it never allocates for a reply.
    bool reserves_buffer = false;
    /// A master keeps the connection open after its reply, so only the text can tell that no more will come.
    bool (*is_complete)(std::string_view text) = nullptr;
  };
  struct Reply {
    std::string text;                    // It may be empty or cut short.
    std::optional<Error> connect_error;  // It is not set by a timeout.
    /// This process listens on the UNIX socket. The pid is 0 if it is in a pid namespace that we cannot see.
    std::optional<pid_t> listener;
  };
  /// The callback comes once for each start, and never inside that call. It may take the text out of the reply. It may
  /// also start the request again, which clears the reply.
  using Done = std::function<void(Reply& reply)>;

  /// `socket` must outlive the request.
  HaproxyRequest(reactor::Loop& loop, const config::RuntimeSocket& socket, const Options& options, Done done);

  /// Sends the request. One that is under way is dropped without a callback.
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
