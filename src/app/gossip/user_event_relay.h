// UserEventRelay logs serf's user events and passes them to a callback. Events with the `coalesce` flag are delayed, so
// that a newer event can replace older events of the same name.
#pragma once

#include <functional>
#include <string_view>

#include "base/containers.h"
#include "base/log.h"
#include "reactor/loop.h"
#include "serf/outbox.h"
#include "serf/user_events.h"

namespace shoal::app {

class UserEventRelay {
 public:
  using Receiver = std::function<void(serf::LamportTime ltime, std::string_view name, Bytes payload, bool coalesce)>;

  /// The owner appends to `queue`, and the relay empties it.
  UserEventRelay(reactor::Loop& loop, Log& log, FixedVector<serf::UserEventNews>& queue, Receiver receiver);

  /// Delivers the coalesced events that are due, then processes the queue.
  void flush();

 private:
  void deliver(serf::LamportTime ltime, std::string_view name, Bytes payload, bool coalesce);

  reactor::Loop& loop_;
  Log& log_;
  FixedVector<serf::UserEventNews>& queue_;
  Receiver receiver_;
  serf::EventCoalescer coalescer_;
  reactor::Timer timer_;
};

}  // namespace shoal::app
