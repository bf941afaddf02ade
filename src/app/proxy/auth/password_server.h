// PasswordServer answers HAProxy's questions about the passwords of basic authentication. It hashes them in a child
// process, because neither HAProxy nor shoal could serve anybody else during a hash.
#pragma once

#include <array>
#include <cstdint>
#include <optional>
#include <string>
#include <vector>

#include "admin/findings.h"
#include "base/log.h"
#include "proxy/password_queue.h"
#include "reactor/net/unix_listener.h"
#include "reactor/process/background_job.h"

namespace shoal::app {

class PasswordServer final : private reactor::UnixListenerHandler {
 public:
  /// Both arguments must outlive this object.
  PasswordServer(reactor::Loop& loop, Log& log);
  ~PasswordServer() { hashing_.cancel(); }

  /// Does nothing if the server is listening already. Reports a failure in the log and in find_trouble().
  void listen(const std::string& socket);
  void find_trouble(std::vector<admin::Finding>& out) const;
  void close();

 private:
  // The spare connections bring the questions that may take a place in a full queue.
  static constexpr std::uint32_t kConnectionsMax = proxy::PasswordQueue::kWaitingMax + 16;

  void on_accepted(reactor::UnixConnection& connection) override;
  void on_bytes(reactor::UnixConnection& connection, Bytes bytes) override;
  void on_gone(reactor::UnixConnection& connection) override { queue_.withdraw(connection.index()); }
  void on_timeout(reactor::UnixConnection& connection) override { queue_.withdraw(connection.index()); }
  void on_answer(std::uint32_t index, const proxy::PasswordQuestion& question, proxy::PasswordAnswer answer);
  void on_hashed(bool has_result);
  void advance();

  reactor::Loop& loop_;
  Log& log_;
  proxy::PasswordQueue queue_;
  reactor::UnixListener listener_;
  reactor::BackgroundJob hashing_;
  reactor::Timer timer_;
  std::array<std::optional<std::string>, kConnectionsMax> arriving_;  // These are the questions that are not complete.
  std::string listen_fault_;
  std::optional<admin::Finding> overload_;
  Instant overload_counts_until_ = Instant::min();
  Instant next_warning_at_ = Instant::min();
};

}  // namespace shoal::app
