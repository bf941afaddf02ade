// RenewApi implements the endpoint of `shoal renew`, which makes a `shoal task` process replace its worker (the user's
// server). Any member can forward a request to the named task and return the task's progress report. Only the task
// stores the state of the renewal.
#pragma once

#include <cstddef>
#include <cstdint>
#include <functional>
#include <string>
#include <string_view>
#include <utility>

#include "admin/api_dispatcher.h"
#include "admin/renewal.h"
#include "app/control/query_client.h"
#include "app/gossip/gossip_driver.h"

namespace shoal::app {

class RenewApi {
 public:
  /// Executes a request that is addressed to this node. `from` is the member that forwarded the request.
  using Handler = std::function<admin::RenewReport(const admin::RenewRequest& request, std::string_view from)>;

  /// All references outlive this object.
  RenewApi(const config::Config& config, GossipDriver& gossip, QueryClient& queries, admin::ApiDispatcher& api);

  /// Only a task has a handler.
  void set_handler(Handler handler) { handler_ = std::move(handler); }
  /// Returns false if the query is not about a renewal.
  [[nodiscard]] bool on_query(std::uint64_t ref, const serf::QueryEvent& query);

 private:
  void on_request(const admin::RenewRequest& request, admin::ApiReply reply);
  /// Requests the next part of the task's report. `received` is the text that has arrived so far.
  void fetch(const admin::RenewRequest& request, const std::string& received, admin::ApiReply reply);

  const config::Config& config_;
  GossipDriver& gossip_;
  QueryClient& queries_;
  Handler handler_;
  std::size_t pending_ = 0;
};

}  // namespace shoal::app
