// SteerApi implements the endpoint of `shoal drain`, `maint`, `ready` and `weight`. It finds the `shoal task` process
// that the operator's command names, and forwards the command to that process.
#pragma once

#include <cstddef>
#include <functional>
#include <optional>
#include <string>
#include <string_view>

#include "admin/api_dispatcher.h"
#include "app/control/query_client.h"
#include "app/control/role_view.h"
#include "app/control/servers_api.h"
#include "app/gossip/gossip_driver.h"

namespace shoal::app {

class SteerApi {
 public:
  /// Executes a command that is addressed to this node.
  using SteerSelf = std::function<Result<void>(const announce::Steering&)>;

  /// All references outlive this object.
  SteerApi(reactor::Loop& loop, const config::Config& config, GossipDriver& gossip, QueryClient& queries,
           const RoleView& view, ServersApi& servers, SteerSelf steer_self, admin::ApiDispatcher& api);

 private:
  void steer(const admin::SteerRequest& request, admin::ApiReply reply);
  void steer_node(admin::ApiReply reply, std::string_view node, const announce::Steering& wish);
  void on_steer_response(admin::ApiReply reply, std::optional<Bytes> payload);

  reactor::Loop& loop_;
  const config::Config& config_;
  GossipDriver& gossip_;
  QueryClient& queries_;
  const RoleView& view_;
  ServersApi& servers_;
  SteerSelf steer_self_;
  std::size_t steers_pending_ = 0;
};

}  // namespace shoal::app
