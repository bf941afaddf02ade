// What a sidecar knows of its servers, for other members: an operator who is at a task sees all of them, too. The query
// `servers` is sent straight to one sidecar, and answered in pieces.
#pragma once

#include <cstdint>
#include <functional>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "admin/servers.h"
#include "app/control/query_client.h"
#include "app/control/role_view.h"
#include "app/gossip/gossip_driver.h"
#include "base/containers.h"
#include "reactor/loop.h"

namespace shoal::app {

/// At a sidecar.
class ServersTeller {
 public:
  static constexpr Duration kConfirmMost = 300ms;  // For HAProxy to count the requests.
  static constexpr Duration kShareFor = 3s;        // One list is for all who ask, and for all pieces of an answer.

  ServersTeller(reactor::Loop& loop, GossipDriver& gossip, RoleView& view);

  void on_query(std::uint64_t ref, Bytes payload);

 private:
  struct Waiting {
    std::uint64_t ref = 0;
    std::uint32_t from = 0;
  };
  void settle();
  void answer(const Waiting& waiting);

  reactor::Loop& loop_;
  GossipDriver& gossip_;
  RoleView& view_;
  std::vector<admin::Server> servers_;
  Instant listed_at_ = kNever;
  Instant asked_at_{};
  InlineVector<Waiting, 16> waiting_;  // For the list. One more is not answered, and asks again.
  reactor::Timer timer_;
};

/// At any other member. Asks several sidecars at once: they may differ in their backends, prefixes and slots.
class ServersSurvey {
 public:
  /// The servers of all sidecars that sent their whole list in time; nothing if none did.
  using Servers = std::optional<std::vector<admin::Server>>;
  using Done = std::function<void(const Servers&)>;
  static constexpr std::size_t kSidecarsMax = 32;

  ServersSurvey(reactor::Loop& loop, QueryClient& client) : loop_(loop), client_(client) {}

  /// Joins the survey that is under way, if there is one. `done` is called once; without sidecars, at once.
  void begin(const std::vector<const serf::Member*>& sidecars, Done done);

 private:
  struct Fetch {
    std::string node;
    Endpoint to;
    std::uint32_t offset = 0;  // Of the page that is asked for.
    std::vector<admin::Server> servers;
  };
  void request_page(Fetch& fetch);
  void on_page(Fetch& fetch, std::optional<Bytes> payload);
  void end_fetch();

  reactor::Loop& loop_;
  QueryClient& client_;
  std::vector<Done> done_;  // Empty: no survey is under way.
  std::vector<Fetch> fetches_;
  std::size_t pending_ = 0;
  Instant deadline_ = kNever;
  Servers servers_;
};

}  // namespace shoal::app
