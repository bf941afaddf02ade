#include "app/worker/worker_requests.h"

#include <algorithm>

#include "reactor/tcp_table.h"
#include "task/in_flight.h"

namespace shoal::app {
namespace {

task::Conversation conversation_of(const reactor::TcpConnection& it) {
  task::Conversation out;
  out.received = it.received;
  out.packets_received = it.packets_received;
  out.packets_sent = it.packets_sent;
  out.unread = it.unread;
  out.unsent = it.unsent;
  out.since_received = it.since_received;
  out.since_sent = it.since_sent;
  out.since_acked = it.since_acked;
  return out;
}

}  // namespace

bool WorkerRequests::any(Instant now, std::uint16_t port) {
  bool any = false;
  for (Waiting& one : waiting_) one.is_there = false;
  const bool is_told = reactor::each_connection_at(port, [&](const reactor::TcpConnection& connection) {
    task::Conversation it = conversation_of(connection);
    auto known =
        std::find_if(waiting_.begin(), waiting_.end(), [&](const Waiting& w) { return w.connection == connection.id; });
    if (known != waiting_.end()) known->is_there = true;
    if (task::is_waiting(it)) {
      if (known != waiting_.end()) {
        known->seen_at = now;
      } else if (!waiting_.full()) {
        waiting_.push_back({connection.id, now, true});
      }
    } else if (known != waiting_.end()) {
      it.since_waiting = now - known->seen_at;
    }
    any = any || task::has_request(it);
    return !any || !waiting_.full();
  });
  for (std::size_t i = waiting_.size(); i-- > 0;) {
    if (!waiting_[i].is_there) waiting_.swap_erase(i);
  }
  return is_told ? any : reactor::connections_at(port) != reactor::Connections::kNone;
}

std::uint64_t WorkerRequests::count(std::uint16_t port) {
  std::uint64_t count = 0;
  static_cast<void>(reactor::each_connection_at(port, [&count](const reactor::TcpConnection& connection) {
    count += task::has_request(conversation_of(connection)) ? 1 : 0;
    return true;
  }));
  return count;
}

}  // namespace shoal::app
