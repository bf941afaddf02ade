// Logs serf's user events and passes them on. Those that ask to be coalesced are held back for a while.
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
