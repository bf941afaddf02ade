#include "app/gossip/gossip_lifelines.h"

#include "announce/messages.h"

namespace shoal::app {

void OutboundLifelines::end_opening() {
  if (opening_ != 0) done_(std::exchange(opening_, 0), {});
}

void OutboundLifelines::on_closed(std::uint32_t slot) {
  if (uses(slot)) done_(release(slot), {});
}

bool InboundLifelines::keep(const serf::QueryEvent& query, reactor::TcpStream& stream) {
  const bool is_lifeline = query.ref.via_stream && query.name == announce::kLifelineQuery;
  if (!is_enabled_ || !is_lifeline || arrived_.full()) return false;
  arrived_.push_back({query.ref.ltime, query.ref.id, stream.release()});
  return true;
}

reactor::OwnedFd InboundLifelines::take(const serf::QueryRef& query) {
  for (Arrival& arrival : arrived_) {
    if (arrival.ltime == query.ltime && arrival.id == query.id) return std::move(arrival.connection);
  }
  return {};
}

}  // namespace shoal::app
