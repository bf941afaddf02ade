#include "app/worker/worker_requests.h"

#include <algorithm>

#include "reactor/net/listener.h"

namespace shoal::app {

task::Conversation WorkerRequests::follow(Instant now, const reactor::TcpConnection& connection) {
  task::Conversation it;
  it.received = connection.received;
  it.packets_received = connection.packets_received;
  it.packets_sent = connection.packets_sent;
  it.unread = connection.unread;
  it.unsent = connection.unsent;
  it.since_received = connection.since_received;
  it.since_sent = connection.since_sent;
  it.since_acked = connection.since_acked;
  it.is_accepted = connection.inode != 0;
  it.client_closed = connection.peer_closed;
  it.is_multiplexed = speaks_http2_.value_or(false);

  const auto known =
      std::find_if(waiting_.begin(), waiting_.end(), [&](const Waiting& w) { return w.connection == connection.id; });
  if (known != waiting_.end()) {
    known->is_there = true;
    if (task::is_waiting(it)) known->seen_at = now;
    it.since_waiting = now - known->seen_at;
  } else if (task::is_waiting(it) && waiting_.size() < kFollowed) {
    waiting_.push_back({connection.id, now, true});
  }
  return it;
}

void WorkerRequests::count(Instant now, task::Evidence strictest, const EvidenceOf& evidence_of,
                           task::Drain::Traffic& traffic, std::vector<task::LongRequests::Connection>* open) {
  // TLS can hide a request as HTTP/2 does, because the worker's session tickets look like a response to the first
  // request. It may also carry HTTP/2. So it is treated like HTTP/2, without a probe.
  speaks_http2_ = speaks_tls_ ? std::optional(true) : probe_.poll(now);
  idle_at_.reset();
  for (Waiting& one : waiting_) one.is_there = false;
  const bool is_told = reactor::each_connection_at(port_, binds_, [&](const reactor::TcpConnection& connection) {
    const task::Conversation it = follow(now, connection);
    if (task::is_abandoned(it)) return true;
    traffic.has_connection = true;
    if (open != nullptr) open->push_back({connection.id, it});
    const std::optional<task::Evidence> evidence = evidence_of(connection);
    if (!evidence) return true;
    if (task::counts_as_request(it, *evidence)) {
      ++traffic.requests;
      traffic.has_long_request = traffic.has_long_request || task::is_long(it, *evidence);
      traffic.has_fresh_request = traffic.has_fresh_request || task::is_fresh(it);
    } else if (*evidence != task::Evidence::kClear && it.received > 0) {
      idle_at_ = connection.local;
    }
    return true;
  });
  std::erase_if(waiting_, [](const Waiting& one) { return !one.is_there; });
  if (is_told) return;
  // Check the listener too, because gVisor's connection table omits connections that have not been accepted yet.
  const bool is_waited_at = listener_ >= 0 && reactor::has_waiting_connection(listener_);
  if (!is_waited_at && reactor::connections_at(port_, binds_) == reactor::Connections::kNone) return;
  traffic.has_connection = true;
  if (strictest == task::Evidence::kClear) return;
  ++traffic.requests;
  traffic.has_long_request = true;
}

bool WorkerRequests::is_in_doubt(Instant now, reactor::ConnectionBlock& block) {
  if (!idle_at_ || speaks_http2_.has_value()) return false;
  if (probe_.was_started()) return true;
  probe_.start(now, *idle_at_, &block);
  probe_.poll(now);
  return true;
}

}  // namespace shoal::app
