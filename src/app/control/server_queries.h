// Lets any cluster member fetch the server list of a sidecar (the shoal process beside HAProxy), so that an operator
// can see the servers from other hosts too. The gossip query `servers` is sent directly to a sidecar, which returns its
// list in pages.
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

/// Responds to the query `servers`. This class runs in a sidecar.
class ServersResponder {
 public:
  // A refresh of the list waits at most this long for HAProxy's request counts. This must stay below the 400 ms after
  // which a client repeats its query.
  static constexpr Duration kConfirmMost = 300ms;
  // The list is cached for up to this long, so that all its pages come from the same snapshot. A client that needs
  // longer to fetch them has to start over.
  static constexpr Duration kShareFor = 3s;
  // A query for the first page reuses a list that is younger than this, so a burst of queries costs only one refresh.
  // While another client is paging through the list, the age limit rises to half of kShareFor, because a refresh would
  // force that client to start over.
  static constexpr Duration kRenewAfter = 150ms;

  ServersResponder(reactor::Loop& loop, GossipDriver& gossip, RoleView& view);

  void on_query(std::uint64_t ref, Bytes payload);
  /// Refreshes own_list() for a request on the control socket, and calls `done` within kConfirmMost. A recent list is
  /// kept if another client is paging through it.
  void renew(std::function<void()> done);
  [[nodiscard]] admin::SidecarServers own_list() const;

 private:
  struct Waiting {
    std::uint64_t ref = 0;
    std::uint32_t from = 0;
  };
  [[nodiscard]] bool is_awaited() const { return !waiting_.empty() || !waiting_here_.empty(); }
  void ask_haproxy();
  void settle();
  void answer(const Waiting& waiting);

  reactor::Loop& loop_;
  GossipDriver& gossip_;
  RoleView& view_;
  std::vector<admin::Server> servers_;
  std::string_view doubt_;
  std::uint32_t list_id_ = 0;
  std::uint32_t readers_ = 0;  // Counts the clients that have fetched the list's first page but not yet its last.
  Instant listed_at_ = kNever;
  Instant asked_at_{};
  // These queries wait for the list to be refreshed. If the vector is full, a new query is dropped and its sender
  // retries.
  InlineVector<Waiting, 16> waiting_;
  std::vector<std::function<void()>> waiting_here_;
  reactor::Timer timer_;
};

/// Fetches the server lists of several sidecars in parallel. The lists can differ, because each sidecar has its own
/// backends, server name prefix and `server-template` slots.
class ServersSurvey {
 public:
  /// Holds the servers of all sidecars that sent their whole list in time, or nullopt if no sidecar did.
  using Servers = std::optional<std::vector<admin::Server>>;
  using Done = std::function<void(const Servers&)>;
  using Lists = std::vector<admin::SidecarServers>;
  // A survey queries at most this many sidecars. Each needs one of the 48 pending queries that QueryClient allows, and
  // other commands need the rest.
  static constexpr std::size_t kSidecarsMax = 32;

  ServersSurvey(reactor::Loop& loop, QueryClient& client) : loop_(loop), client_(client) {}

  /// Starts a survey, or shares the result of a survey in progress. Calls `done` exactly once, and does so immediately
  /// if there are no sidecars to query.
  void begin(const std::vector<const serf::Member*>& sidecars, Done done);
  /// Works like begin(), but passes `done` a separate list or error for each sidecar.
  void begin_each(const std::vector<const serf::Member*>& sidecars, std::function<void(const Lists&)> done);

 private:
  struct Fetch {
    Endpoint to;
    std::uint32_t offset = 0;  // The requested page starts at this index in the list.
    std::uint32_t list_id = 0;
    admin::SidecarServers list;
  };
  void request_page(Fetch& fetch);
  void on_page(Fetch& fetch, std::optional<Bytes> payload);
  void end_fetch();

  reactor::Loop& loop_;
  QueryClient& client_;
  std::vector<std::function<void(const Lists&)>> done_;  // This is empty unless a survey is in progress.
  std::vector<Fetch> fetches_;
  std::size_t pending_ = 0;
  Instant began_{};
};

}  // namespace shoal::app
