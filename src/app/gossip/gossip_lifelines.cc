// Connections of gossip's that stay when their one message has been said: a task's to its sidecars.
//
// For the node both ends are the ordinary exchange of a query by stream. Where it would close, the connection is taken
// out of the pool of streams, whose few places are for those who speak.
#include <utility>

#include "announce/messages.h"
#include "app/gossip/gossip_driver.h"

namespace shoal::app {

void GossipDriver::open_lifeline(std::uint64_t number, std::string_view sidecar, const Endpoint& to) {
  opening_lifeline_ = number;
  drive([&](Instant now) {
    static_cast<void>(node_->query_direct(now, node_->destination(sidecar, to), serf::Route::kStream,
                                          {.name = announce::kLifelineQuery, .timeout = 1s}, outbox_));
  });
  // No stream was free.
  if (std::exchange(opening_lifeline_, 0) != 0) lifeline_done_(number, {});
}

/// One that we hold: its query is with the kernel.
void GossipDriver::hold_lifeline(reactor::TcpStream& stream) {
  const std::uint64_t number = std::exchange(lifelines_[stream.index()], 0);
  reactor::OwnedFd connection = stream.release();
  stream_over(stream, {});
  lifeline_done_(number, std::move(connection));
}

/// It could not be opened.
void GossipDriver::fail_lifeline(std::uint32_t index) {
  const std::uint64_t number = std::exchange(lifelines_[index], 0);
  if (number != 0) lifeline_done_(number, {});
}

/// REQUIRES: what the node made of the bytes in hand has not been taken out of the outbox yet.
bool GossipDriver::has_brought_lifeline(const reactor::TcpStream& stream) const {
  if (&stream != speaking_ || config_.role != config::Role::kSidecar || outbox_.queries.empty()) return false;
  const serf::QueryEvent& last = outbox_.queries[outbox_.queries.size() - 1];
  return last.ref.via_stream && last.name == announce::kLifelineQuery && !brought_lifelines_.full();
}

void GossipDriver::keep_lifeline(reactor::TcpStream& stream) {
  const serf::QueryRef& query = outbox_.queries[outbox_.queries.size() - 1].ref;
  brought_lifelines_.push_back({query.ltime, query.id, stream.release()});
}

reactor::OwnedFd GossipDriver::take_lifeline(const serf::QueryRef& query) {
  for (BroughtLifeline& one : brought_lifelines_) {
    if (one.ltime == query.ltime && one.id == query.id) return std::move(one.connection);
  }
  return {};
}

}  // namespace shoal::app
