// Connections on which nobody speaks: only that one has ended is of interest. Thousands cost little: a descriptor and a
// few bytes each, and one place in the event loop for all of them.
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
  using Id = std::uint64_t;  // Never 0, and never given twice.
  /// The connection is closed when this is called. `whose` as given to `add`. The handler may add and end others.
  using Handler = std::function<void(Id id, std::uint32_t whose)>;

  /// For at most so many connections at a time.
  HangUps(Loop& loop, std::size_t capacity, Handler handler);

  /// Follows a connected TCP socket until it ends: closed or reset by the peer, or silent for two minutes to the
  /// kernel's own probes, which also keep it known to the firewalls between. 0 = no room. `probes_often`: every
  /// second instead of every minute, for `each_quiet`.
  [[nodiscard]] Id add(OwnedFd fd, std::uint32_t whose, bool probes_often = false);
  /// Calls `visit` for each connection whose last probe has had no answer, with the time of the first such probe; and
  /// once, with kNever, when it has one again. Asks the kernel about a healthy connection once a second at most.
  void each_quiet(Instant now, const std::function<void(Id id, std::uint32_t whose, Instant quiet_since)>& visit);
  /// Closes it without a call. Does nothing for one that has ended.
  void end(Id id);

  [[nodiscard]] std::size_t size() const { return size_; }
  [[nodiscard]] std::size_t capacity() const { return slots_.capacity(); }

 private:
  struct Slot {
    OwnedFd fd;
    std::uint32_t uses = 0;   // The upper half of the id.
    std::uint32_t whose = 0;  // While it is free: the next free one.
    Instant ask_at = kNever;  // No probe can be overdue before.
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
