// CallServer runs in a proxy with tokens, and carries out the commands that come from other machines. Tasks obey only
// proxies, so such a command sends each request of the HTTP API to one proxy, in the sealed query `call`. The proxy
// checks the caller's token, and handles the request as if it had come from its own control socket.
//
// A response is its status in three digits followed by its body. It is packed, and the caller fetches it in parts.
// app/observer/call_client.h is the other side.
#pragma once

#include <cstdint>
#include <deque>
#include <string>
#include <string_view>
#include <vector>

#include "admin/api_dispatcher.h"
#include "announce/trust_codec.h"
#include "app/gossip/gossip_driver.h"
#include "trust/rights.h"

namespace shoal::app {

class CallServer final : private admin::ApiResponder {
 public:
  /// All references must outlive this object.
  CallServer(reactor::Loop& loop, Log& log, GossipDriver& gossip, admin::ApiDispatcher& api,
             trust::Directory directory);

  void on_query(std::uint64_t ref, const serf::QueryEvent& query);

 private:
  struct Call {
    std::uint64_t number = 0;  // The dispatcher knows the request by this number.
    std::uint64_t session = 0;
    std::uint64_t id = 0;       // The caller has chosen this id.
    std::string response{};     // This is empty until the handler has responded.
    std::uint64_t waiting = 0;  // This is the ref of a query that waits for the response, or 0.
    Instant until{};
    trust::TokenId token = 0;
  };

  void begin(const Call& call, const announce::CallRequest& request, const serf::QueryEvent& query,
             const Result<trust::Grant>& grant);
  /// Drops the token's oldest calls while it has more than half of the table, but keeps its newest one. Then it drops
  /// the oldest of all calls while the table is overfull.
  void trim(trust::TokenId token);
  void respond(std::uint64_t request_id, int status, std::string_view body, admin::Content content) override;
  void send_part(Call& call, std::uint64_t ref, std::uint32_t offset);
  void on_deadline();

  reactor::Loop& loop_;
  Log& log_;
  GossipDriver& gossip_;
  admin::ApiDispatcher& api_;
  trust::Directory directory_;
  std::deque<Call> calls_;  // The oldest comes first.
  std::uint64_t last_number_ = 0;
  std::string last_logged_;
  reactor::Timer timer_;
};

}  // namespace shoal::app
