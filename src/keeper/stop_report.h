// Finds out, through the master socket, whether the worker processes of a stopping HAProxy still have requests in
// flight. If they have none, shoal can terminate them early.
//
// HAProxy might otherwise take very long to exit, while its port is already closed. It waits for websockets, which may
// never end. With `option idle-close-on-response`, it also waits for each idle client's next request, which is useful
// during a reload but not during a shutdown.
#pragma once

#include <cstddef>
#include <span>
#include <string>
#include <string_view>

namespace shoal::keeper {

/// Returns the commands to send to the master socket, given the worker pids. The master closes the connection after its
/// last response.
[[nodiscard]] std::string stop_question(std::span<const int> workers);

/// Parses the response to stop_question() in chunks of any size, buffering only the current line.
class StopReport {
 public:
  explicit StopReport(std::size_t workers = 0) : workers_(workers) {}

  void read(std::string_view piece);
  /// Returns true if every HAProxy worker process has responded, is stopping, and has only idle connections and
  /// websockets left. A truncated or unrecognised response counts as busy.
  [[nodiscard]] bool is_idle() const;

 private:
  void read_line(std::string_view line);

  std::size_t workers_;
  std::string line_;
  std::size_t stopping_workers_ = 0;
  std::size_t streams_ = 0;
  std::size_t command_streams_ = 0;  // This counts connections to the runtime API, including our own.
  std::size_t websockets_ = 0;
  bool has_buffered_bytes_ = false;
};

}  // namespace shoal::keeper
