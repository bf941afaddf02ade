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
  static constexpr Duration kRenewAfter = 150ms;   // Unless somebody is in the middle of it.

  ServersTeller(reactor::Loop& loop, GossipDriver& gossip, RoleView& view);

  void on_query(std::uint64_t ref, Bytes payload);
  /// For a question on the control socket: calls `done` within kConfirmMost, when own_list() is new.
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
  std::uint32_t readers_ = 0;  // That have the first page of this list, and not yet the last.
  Instant listed_at_ = kNever;
  Instant asked_at_{};
  InlineVector<Waiting, 16> waiting_;  // For the list. One more is not answered, and asks again.
  std::vector<std::function<void()>> waiting_here_;
  reactor::Timer timer_;
};

/// At any other member. Asks several sidecars at once: they may differ in their backends, prefixes and slots.
class ServersSurvey {
 public:
  /// The servers of all sidecars that sent their whole list in time; nothing if none did.
  using Servers = std::optional<std::vector<admin::Server>>;
  using Done = std::function<void(const Servers&)>;
  using Lists = std::vector<admin::SidecarServers>;
  static constexpr std::size_t kSidecarsMax = 32;

  ServersSurvey(reactor::Loop& loop, QueryClient& client) : loop_(loop), client_(client) {}

  /// Joins the survey that is under way, if there is one. `done` is called once; without sidecars, at once.
  void begin(const std::vector<const serf::Member*>& sidecars, Done done);
  /// The same, for the list or the error of each sidecar that was asked.
  void begin_each(const std::vector<const serf::Member*>& sidecars, std::function<void(const Lists&)> done);

 private:
  struct Fetch {
    Endpoint to;
    std::uint32_t offset = 0;  // Of the page that is asked for.
    std::uint32_t list_id = 0;
    admin::SidecarServers list;
  };
  void request_page(Fetch& fetch);
  void on_page(Fetch& fetch, std::optional<Bytes> payload);
  void end_fetch();

  reactor::Loop& loop_;
  QueryClient& client_;
  std::vector<std::function<void(const Lists&)>> done_;  // Empty: no survey is under way.
  std::vector<Fetch> fetches_;
  std::size_t pending_ = 0;
  Instant began_{};
};

}  // namespace shoal::app
