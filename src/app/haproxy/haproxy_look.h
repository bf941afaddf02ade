// Asks on a runtime socket whether a HAProxy answers, and which process that is: one connection, one `show info`.
#pragma once

#include <sys/types.h>

#include <cstdint>
#include <functional>
#include <string>

#include "app/common/haproxy_request.h"
#include "config/config.h"
#include "reactor/loop.h"

namespace shoal::app {

class HaproxyLook {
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
  [[nodiscard]] Answer not_connected(const Error& why);
  void on_reply(const HaproxyRequest::Reply& reply);

  Told told_;
  HaproxyRequest request_;
  std::string failure_;
};

}  // namespace shoal::app
