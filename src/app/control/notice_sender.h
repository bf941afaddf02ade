// NoticeSender sends one-way messages, called notices, to other members. A notice travels as a gossip query, and is
// retried unless the receiver acknowledges it with an empty response. Older versions of shoal ignore notices.
#pragma once

#include <cstdint>
#include <memory>
#include <string>
#include <string_view>
#include <vector>

#include "app/control/query_client.h"
#include "app/gossip/gossip_driver.h"
#include "reactor/loop.h"

namespace shoal::app {

/// A sidecar (the shoal process beside HAProxy) sends this notice when most of a backend's servers are unhealthy or
/// restarting. It goes to the task (the parent process, `shoal task`) of each such server. The cause is probably
/// shared, so the task stops increasing its restart delay. The payload is the server's port in decimal.
inline constexpr std::string_view kOutageNotice = "outage";
/// A task sends this notice to ask a sidecar to restore the task's servers, which the sidecar took out of rotation
/// because too many of their requests failed. There is no payload.
inline constexpr std::string_view kReadmitNotice = announce::kReadmitQuery;

/// Returns true if the query comes from the gossip address of a member with this role.
[[nodiscard]] bool is_notice_from(MemberRole role, const GossipDriver& gossip, const serf::QueryEvent& query);

class NoticeSender {
 public:
  /// `name` is kOutageNotice or kReadmitNotice.
  NoticeSender(reactor::Loop& loop, GossipDriver& gossip, std::string_view name)
      : loop_(loop), gossip_(gossip), name_(name) {}

  /// Queues a notice for the member `node`. The notice is dropped if the queue is full, or if the member is not alive
  /// at the time of sending.
  void send(std::string_view node, std::string payload = {});
  [[nodiscard]] bool has_queue() const { return !queue_.empty(); }
  /// Returns false if the response does not belong to a notice from this sender.
  [[nodiscard]] bool on_response(std::uint64_t token, std::string_view from, Bytes payload) {
    return queries_ != nullptr && queries_->on_response(token, from, payload);
  }

 private:
  struct Notice {
    std::string node;
    std::string payload;
  };

  void send_queued();

  reactor::Loop& loop_;
  GossipDriver& gossip_;
  std::string_view name_;
  // The first send() creates the client, because most processes never send a notice.
  std::unique_ptr<QueryClient> queries_;
  std::vector<Notice> queue_;
};

}  // namespace shoal::app
