// Asks on a runtime socket whether a HAProxy answers, and which process that is: one connection, one `show info`.
#pragma once

#include <sys/types.h>

#include <cstdint>
#include <functional>
#include <string>

#include "config/config.h"
#include "reactor/loop.h"
#include "reactor/net/client_stream.h"

namespace shoal::app {

class HaproxyLook final : private reactor::ClientStreamHandler {
 public:
  enum class Answer : std::uint8_t {
    kNobody,       // No such socket, or nobody listens on it.
    kSilent,       // Somebody listens, and no HAProxy's answer came.
    kUnreachable,  // No connection can be made, so it is not known who listens: see `failure`.
    kHaproxy,      // `pid` is the process that answered: without -W HAProxy itself, else a worker.
  };
  using Told = std::function<void(Answer answer, pid_t pid)>;
  static constexpr Duration kTimeout = 2s;

  /// `socket` must outlive it.
  HaproxyLook(reactor::Loop& loop, const config::RuntimeSocket& socket, Told told);

  /// Answered once, never inside this call, within kTimeout. REQUIRES: the look before has been answered.
  void start();
  /// Why the last look was kUnreachable, with the socket and the fix. Empty after any other answer.
  [[nodiscard]] const std::string& failure() const { return failure_; }

 private:
  void ask();
  [[nodiscard]] Answer not_connected(const Error& why);
  void on_opened() override { ask(); }
  void on_bytes(Bytes bytes) override;
  void on_closed(const Error& why) override;
  void end(Answer answer, pid_t pid);

  reactor::Loop& loop_;
  const config::RuntimeSocket& socket_;
  Told told_;
  reactor::ClientStream stream_;
  reactor::Timer timer_;
  std::string text_;  // As much of the answer as is of interest.
  std::string failure_;
  bool has_asked_ = false;
};

/// The number in the line "Pid: N" of `show info`; 0 while there is no such line.
[[nodiscard]] pid_t pid_in_info(std::string_view text);

}  // namespace shoal::app
