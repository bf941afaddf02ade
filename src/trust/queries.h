// Lists the queries that a process with tokens knows. MessageFilter drops any other query unless a proxy has sent it.
// The filter and the simulator both switch over this enum, so neither compiles until it handles a new query.
#pragma once

#include <array>
#include <cstddef>
#include <cstdint>
#include <optional>
#include <string_view>

#include "announce/haproxy_list.h"
#include "announce/messages.h"
#include "announce/route_codec.h"
#include "announce/rule_codec.h"
#include "announce/trust_codec.h"

namespace shoal::trust {

enum class Query : std::uint8_t {
  kAnnounce,
  kDepart,
  kLifeline,
  kReadmit,
  kShares,
  kRules,
  kCall,
  kHaproxies,
  kRoutes,
  kServers,
  kSolicit,
  kSteer,
  kHello,
  kKnock,
  kProfile,
  kLedger,
};

/// The names are in the order of the enum.
inline constexpr std::array kQueryNames = {
    announce::kAnnounceQuery, announce::kDepartQuery,  announce::kLifelineQuery, announce::kReadmitQuery,
    announce::kSharesQuery,   announce::kRulesQuery,   announce::kCallQuery,     announce::kHaproxiesQuery,
    announce::kRoutesQuery,   announce::kServersQuery, announce::kSolicitQuery,  announce::kSteerQuery,
    announce::kHelloQuery,    announce::kKnockQuery,   announce::kProfileQuery,  announce::kLedgerQuery};

[[nodiscard]] constexpr std::optional<Query> query_named(std::string_view name) {
  for (std::size_t i = 0; i < kQueryNames.size(); ++i) {
    if (kQueryNames[i] == name) return static_cast<Query>(i);
  }
  return std::nullopt;
}
static_assert(query_named(announce::kLedgerQuery) == Query::kLedger);

}  // namespace shoal::trust
