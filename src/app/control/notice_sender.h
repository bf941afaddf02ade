// NoticeSender sends one-way messages, called notices, to other members. A notice travels as a gossip query, and is
// retried unless the receiver acknowledges it with an empty response. Older versions of shoal ignore notices.
#pragma once

#include <cstdint>
#include <memory>
#include <set>
#include <string>
#include <string_view>

#include "app/control/query_client.h"
#include "app/gossip/gossip_driver.h"
#include "reactor/loop.h"

namespace shoal::app {

/// A sidecar (the shoal process beside HAProxy) sends this notice when most of a backend's servers are unhealthy or
/// restarting. It goes to the task (the parent process, `shoal task`) of each such server. The cause is probably
/// shared, so the task stops increasing its restart delay. The payload is the server's port in decimal.
inline constexpr std::string_view kOutageNotice = "outage";
/// A sidecar sends these two notices to a task, with the server's port in decimal. It sends the first once, when the
/// server has served well. It repeats the second while the server fails requests, and has never served well.
inline constexpr std::string_view kServedNotice = "served";
inline constexpr std::string_view kFailsNotice = "fails";
/// A task sends this notice to ask a sidecar to restore the task's servers, which the sidecar took out of rotation
/// because too many of their requests failed. There is no payload.
inline constexpr std::string_view kReadmitNotice = announce::kReadmitQuery;

/// Returns true if the query comes from the gossip address of a member with this role.
[[nodiscard]] bool is_notice_from(MemberRole role, const GossipDriver& gossip, const serf::QueryEvent& query);

class NoticeSender {
 public:
  NoticeSender(reactor::Loop& loop, GossipDriver& gossip) : loop_(loop), gossip_(gossip) {}

  /// Queues a notice for the member `node`. `name` is one of the constants above. The notice is dropped if it is queued
  /// already, if the queue is full, or if the member is not alive at the time of sending.
  void send(std::string_view name, std::string_view node, std::string payload = {});
  /// Returns false if the response does not belong to a notice from this sender.
  [[nodiscard]] bool on_response(std::uint64_t token, std::string_view from, Bytes payload) {
    return queries_ != nullptr && queries_->on_response(token, from, payload);
  }

 private:
  struct Notice {
    std::string_view name;
    std::string node;
    std::string payload;
    friend auto operator<=>(const Notice&, const Notice&) = default;
  };

  void send_queued();

  reactor::Loop& loop_;
  GossipDriver& gossip_;
  // The first send() creates the client, because most processes never send a notice.
  std::unique_ptr<QueryClient> queries_;
  std::set<Notice> queue_;  // The order of the names sends kServedNotice last, which is the least urgent.
};

}  // namespace shoal::app
