// Judge knows the true state of all processes, and checks what the cores believe and do. It interprets no grant, so a
// mistake in the rules for tokens cannot hide itself.
#pragma once

#include <array>
#include <cstdint>
#include <deque>
#include <map>
#include <set>
#include <string>
#include <string_view>
#include <tuple>
#include <vector>

#include "route/route.h"
#include "serf/members.h"
#include "serf/outbox.h"
#include "share/rule_page.h"
#include "sim/haproxy_model.h"
#include "sim/trust/network.h"
#include "sim/trust/world.h"
#include "trust/token.h"

namespace shoal::test::tokens {

inline constexpr std::string_view kRootSecret = "the root secret of the simulated cluster";
inline constexpr std::size_t kProxiesMax = 2;
// The rogue's token names this backend and these two routes.
inline constexpr std::string_view kRogueBackend = "rogue";
inline constexpr std::string_view kRogueHost = "rogue.example.com";
inline constexpr std::string_view kRoguePath = "example.com/rogue";
inline constexpr trust::TokenId kRogueToken = 0xbad;
// The service `api` also has this variant of the rogue's route.
inline constexpr std::string_view kTenantRoute = "rogue.example.com[x-tenant:acme]";
// An announcement without a backend asks for that of an honest service.
inline constexpr std::string_view kDefaultBackend = "web";
// Real proxies permit only this change of the gossip keys.
inline constexpr std::string_view kTruePermit = "a proxy's permit";

/// TaskFacts is the truth about one start of an honest task. Only a task's successor may get the same port.
struct TaskFacts {
  std::string name;
  Endpoint gossip;
  std::uint16_t port = 0;
  std::uint16_t weight = 0;
  std::string backend;
  std::string route;
  trust::Credential credential;
  std::uint64_t start_id = 0;
  std::string tags{};
  bool runs = true;
  bool is_healthy = true;  // This is false once the task stops, or its token is revoked.
  // This says when each proxy's HAProxy first had the task in rotation.
  std::array<Instant, kProxiesMax> served_since{kNever, kNever};
  std::array<bool, kProxiesMax> is_served{};
};

[[nodiscard]] Endpoint proxy_address(std::size_t proxy);
/// Returns the one rule for shares that an operator has set, with its seal.
[[nodiscard]] share::VersionedRule true_rule();
[[nodiscard]] std::string encode_tags(const std::vector<std::pair<std::string, std::string>>& tags);
[[nodiscard]] const ModelServer* serving_server(HaproxyProcess& haproxy, const TaskFacts& task);

class Judge {
 public:
  explicit Judge(const Network& network) : network_(network) {}

  /// Records the first failure of a run. `finding` is one of the constants in world.h.
  void fail(std::string_view finding, const std::string& detail);

  void on_haproxy_change(std::size_t proxy, HaproxyProcess& haproxy, const ModelPool& pool, const ModelServer* server);
  /// A proxy's routes have changed. A request that has once found its service must be treated the same ever after.
  void on_routes(std::size_t proxy, const route::Routes& routes);
  /// The Guard at this address has accepted the seal of a request.
  void on_opened(const Endpoint& receiver, const serf::QueryRef& request);
  /// A proxy's Guard has let through a query that the rogue has made. `token` is that of the query's source.
  void on_forged_query(std::string_view query, Bytes payload, trust::TokenId token);
  void on_forged_announcement(Bytes payload, trust::TokenId token);
  void on_member_at_task(const serf::Member& member);
  void on_member_at_proxy(const serf::Member& member, trust::TokenId token);

  std::deque<TaskFacts> tasks;
  Outcome outcome;
  Checks checks = Checks::kAll;
  // Until this time, a proxy may take out the server of a healthy task that it has not yet found again after a restart.
  std::array<Instant, kProxiesMax> excused_until{};

 private:
  void check_forged_rules(const share::RulePage& page);
  void check_forged_shares(Bytes payload);

  const Network& network_;
  // The key is the proxy and the number of the sample request.
  std::map<std::pair<std::size_t, std::size_t>, route::Target> targets_;
  std::set<std::tuple<std::string, std::uint64_t, std::uint64_t>> opened_;
};

}  // namespace shoal::test::tokens
