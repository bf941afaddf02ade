// Asks the workers of a stopping HAProxy, through its master, whether a request is still in flight.
//
// With `option idle-close-on-response`, a stopping worker waits for each idle client's next request. That keeps a
// reload from failing requests, but in a stop it only keeps the port closed for longer. So does a websocket, which has
// no end to wait for.
#pragma once

#include <cstddef>
#include <span>
#include <string>
#include <string_view>

namespace shoal::keeper {

/// The line for the master's socket. The master closes the connection after the last answer.
[[nodiscard]] std::string stop_question(std::span<const int> workers);

/// Reads the answer in pieces of any size, and keeps only the current line.
class StopReport {
 public:
  explicit StopReport(std::size_t workers = 0) : workers_(workers) {}

  void read(std::string_view piece);
  /// Returns true if every worker has answered, is stopping, and has nothing left but idle connections and websockets.
  /// An answer that is cut off or has an unknown form counts as busy.
  [[nodiscard]] bool is_idle() const;

 private:
  void read_line(std::string_view line);

  std::size_t workers_;
  std::string line_;
  std::size_t stopping_workers_ = 0;
  std::size_t streams_ = 0;
  std::size_t command_streams_ = 0;  // Connections to the runtime API, ours among them.
  std::size_t websockets_ = 0;
  bool has_buffered_bytes_ = false;
};

}  // namespace shoal::keeper
