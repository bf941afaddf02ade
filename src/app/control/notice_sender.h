// Sends notices to members. A notice is a query whose response is empty, and only ends the retries. An older shoal
// ignores it.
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

/// A sidecar tells a task that most tasks of its backend fail too. The payload is the service's port in decimal.
inline constexpr std::string_view kOutageNotice = "outage";
/// A task asks a sidecar to end the ejections of its servers. There is no payload.
inline constexpr std::string_view kReadmitNotice = "readmit";

/// Returns true if the query comes from the gossip address of a member with this role.
[[nodiscard]] bool is_notice_from(MemberRole role, const GossipDriver& gossip, const serf::QueryEvent& query);

class NoticeSender {
 public:
  /// `name` is one of the constants above.
  NoticeSender(reactor::Loop& loop, GossipDriver& gossip, std::string_view name)
      : loop_(loop), gossip_(gossip), name_(name) {}

  /// Queues a notice. It is dropped if the queue is full, or if the member is not alive when its turn comes.
  void send(std::string_view node, std::string payload = {});
  [[nodiscard]] bool has_queue() const { return !queue_.empty(); }
  /// Returns false if the response is not to a notice.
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
  std::unique_ptr<QueryClient> queries_;  // Most processes never send a notice, so the first one creates this.
  std::vector<Notice> queue_;
};

}  // namespace shoal::app
