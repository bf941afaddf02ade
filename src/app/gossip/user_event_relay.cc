#include "app/gossip/user_event_relay.h"

#include <utility>

namespace shoal::app {

UserEventRelay::UserEventRelay(reactor::Loop& loop, Log& log, FixedVector<serf::UserEventNews>& queue,
                               Receiver receiver)
    : loop_(loop), log_(log), queue_(queue), receiver_(std::move(receiver)), timer_(loop, [this] { flush(); }) {}

void UserEventRelay::deliver(serf::LamportTime ltime, std::string_view name, Bytes payload, bool coalesce) {
  log_.info("user event", {{"name", name}, {"payload", as_text(payload)}, {"ltime", ltime}});
  receiver_(ltime, name, payload, coalesce);
}

void UserEventRelay::flush() {
  const auto deliver_coalesced = [this](serf::LamportTime ltime, std::string_view name, Bytes payload) {
    deliver(ltime, name, payload, true);
  };
  coalescer_.on_deadline(loop_.now(), deliver_coalesced);
  for (const serf::UserEventNews& event : queue_) {
    if (event.coalesce) {
      coalescer_.on_event(loop_.now(), event.ltime, event.name.view(), event.payload.view(), deliver_coalesced);
    } else {
      deliver(event.ltime, event.name.view(), event.payload.view(), false);
    }
  }
  queue_.clear();
  timer_.at(coalescer_.next_deadline());
}

}  // namespace shoal::app
