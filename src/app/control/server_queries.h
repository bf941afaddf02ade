// What a sidecar knows of its servers, for other members: an operator who is at a task sees all of them, too. The query
// `servers` is sent straight to one sidecar, and answered in pieces.
#pragma once

#include <cstdint>
#include <functional>
#include <list>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "admin/servers.h"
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

/// At any other member.
class ServersAsker {
 public:
  /// Nothing: the sidecar did not answer, or not all of it in time.
  using Done = std::function<void(std::optional<std::vector<admin::Server>>)>;
  static constexpr Duration kMost = 4s;

  /// `number` keeps the queries of several askers apart.
  ServersAsker(reactor::Loop& loop, GossipDriver& gossip, std::size_t number = 0);

  /// Where one question is under way already, its answer is for this one too. `done` comes later, once.
  void begin(const serf::Member& sidecar, Done done);
  [[nodiscard]] bool on_response(std::uint64_t token, std::string_view from, Bytes payload);

 private:
  void ask();
  void on_deadline();
  void finish(bool is_whole);

  reactor::Loop& loop_;
  GossipDriver& gossip_;
  std::vector<Done> done_;  // Empty: none is under way.
  Endpoint to_;
  std::string node_;
  std::vector<admin::Server> servers_;
  std::uint32_t next_ = 0;
  std::uint32_t tries_ = 0;
  std::uint64_t token_ = 0;
  std::uint64_t last_ = 0;
  Instant until_ = kNever;
  reactor::Timer timer_;
};

/// Asks several sidecars at once: they may differ in their backends, prefixes and slots.
class ServersSurvey {
 public:
  /// The servers of all sidecars that answered.
  using Done = std::function<void(const std::vector<admin::Server>&)>;
  static constexpr std::size_t kSidecarsMax = 32;

  ServersSurvey(reactor::Loop& loop, GossipDriver& gossip) : loop_(loop), gossip_(gossip) {}

  /// Joins the survey that is under way, if there is one. `done` is called once; without sidecars, at once.
  void begin(const std::vector<const serf::Member*>& sidecars, Done done);
  void on_response(std::uint64_t token, std::string_view from, Bytes payload);

 private:
  void count_answer();

  reactor::Loop& loop_;
  GossipDriver& gossip_;
  std::list<ServersAsker> askers_;
  std::vector<Done> done_;
  std::vector<admin::Server> servers_;
  std::size_t pending_ = 0;
};

}  // namespace shoal::app
