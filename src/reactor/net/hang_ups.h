// HangUps watches TCP connections that carry no data, and reports when they close. It scales to thousands, because each
// costs only a descriptor and a few bytes, and all of them share one registration in the event loop.
#pragma once

#include <cstdint>
#include <functional>

#include "base/containers.h"
#include "base/result.h"
#include "base/time.h"
#include "reactor/fd.h"
#include "reactor/handle.h"

namespace shoal::reactor {

class HangUps {
 public:
  using Id = std::uint64_t;  // An id is never 0 and is never reused.
  /// The handler is called after a connection has ended and its socket has been closed. `whose` is the value that was
  /// passed to add(). The handler may call add() and end().
  using Handler = std::function<void(Id id, std::uint32_t whose)>;

  /// `capacity` is the maximum number of simultaneous connections.
  HangUps(Loop& loop, std::size_t capacity, Handler handler);

  /// Watches a connected socket until the peer closes it, resets it, sends data, or leaves TCP keep-alive probes
  /// unanswered for up to two minutes. The probes also stop firewalls from dropping the connection. They are sent every
  /// minute, or every second if `probes_often` is set. Returns 0 on failure.
  [[nodiscard]] Id add(OwnedFd fd, std::uint32_t whose, bool probes_often = false);
  /// Calls `visit` for each `probes_often` connection with an unanswered keep-alive probe, passing the time of the
  /// first such probe. When a connection recovers, `visit` is called once more, with kNever. A healthy connection costs
  /// about one system call per second.
  void each_quiet(Instant now, const std::function<void(Id id, std::uint32_t whose, Instant quiet_since)>& visit);
  /// Closes the connection without calling the handler. Does nothing if the connection has already ended.
  void end(Id id);

  [[nodiscard]] std::size_t size() const { return size_; }
  [[nodiscard]] std::size_t capacity() const { return slots_.capacity(); }

 private:
  struct Slot {
    OwnedFd fd;
    std::uint32_t uses = 0;   // This generation counter forms the upper 32 bits of the id.
    std::uint32_t whose = 0;  // In a free slot, this holds the index of the next free slot.
    Instant ask_at = kNever;  // each_quiet() skips the slot until this time, when a probe can first be overdue.
    bool is_quiet = false;
  };
  static constexpr std::uint32_t kNone = UINT32_MAX;

  void on_ready();
  [[nodiscard]] Slot* find(Id id);
  void free_up(Slot& slot);

  Handler handler_;
  Watch epoll_;
  FixedVector<Slot> slots_;
  std::uint32_t first_free_ = kNone;
  std::size_t size_ = 0;
};

}  // namespace shoal::reactor
