#include "app/gossip/gossip_lifelines.h"

#include "announce/messages.h"
#include "announce/trust_codec.h"

namespace shoal::app {

void OutboundLifelines::end_opening() {
  if (opening_ != 0) done_(std::exchange(opening_, 0), {});
}

void OutboundLifelines::on_closed(std::uint32_t slot) {
  if (uses(slot)) done_(release(slot), {});
}

bool InboundLifelines::keep(const serf::QueryEvent& query, reactor::TcpStream& stream) {
  std::string_view name = query.name.view();
  if (name.starts_with(announce::kSealedPrefix)) name.remove_prefix(announce::kSealedPrefix.size());
  const bool is_lifeline = query.ref.via_stream && name == announce::kLifelineQuery;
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
