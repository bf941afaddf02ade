// RelayInput reads the pipe of a relay process, and keeps a spare process that takes over if the relay is killed.
//
// shoal cannot restart a relay itself, because HAProxy and its pipes outlive shoal. Once a pipe has lost its last
// reader, HAProxy's output is gone until HAProxy is restarted. So the relay forks a copy of itself, which holds the
// pipe and sleeps. When the relay dies, the copy returns from the call of read() in which it was forked, and forks a
// spare of its own.
#pragma once

#include <sys/types.h>

#include <chrono>
#include <span>
#include <string_view>

#include "reactor/fd.h"
#include "reactor/fs/relay_news.h"

namespace shoal::reactor {

class RelayInput {
 public:
  /// `report` must outlive this object.
  RelayInput(int pipe, const RelayReport& report) : pipe_(pipe), report_(report) {}
  ~RelayInput() { end_spare(); }
  RelayInput(const RelayInput&) = delete;
  RelayInput& operator=(const RelayInput&) = delete;

  /// Waits for output, and returns it in `buffer`. The result is empty once the last writer has closed the pipe.
  [[nodiscard]] std::string_view read(std::span<char> buffer);
  /// Ends the spare, so that read() forks another. Call this after a descriptor has changed.
  void end_spare();
  [[nodiscard]] int pipe() const { return pipe_; }

 private:
  void fork_spare();

  const int pipe_;
  const RelayReport& report_;
  pid_t spare_ = 0;
  OwnedFd lifeline_;  // This socket leads to the spare. Nothing is sent, but each side sees when the other has ended.
  std::chrono::steady_clock::time_point fork_at_{};
  bool has_taken_over_ = false;
};

}  // namespace shoal::reactor
