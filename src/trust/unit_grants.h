// Decides the grants of a token that root makes for a systemd unit. Such a token keeps its id when the unit's routes
// change, and a proxy that has seen a later grant with that id refuses the earlier ones. So a running task stays the
// same member, the list of tokens does not grow, and a stolen token stops working with the next change.
//
// A reload may fail, so its task needs the old and the new routes until the result is known:
//
//                                  held    next
//   a start with the route a       a       a
//   a reload with the route b      a b     b       The task moves on to `next` once it announces only b.
//   that reload has succeeded      b       b
#pragma once

#include <cstdint>
#include <string>
#include <string_view>
#include <vector>

#include "trust/grant.h"

namespace shoal::trust {

/// Root keeps the units' tokens in this directory.
inline constexpr std::string_view kUnitsDirectory = "/var/lib/shoal-units";

/// Needs holds what a task's settings ask for.
struct Needs {
  std::vector<std::string> routes;
  std::vector<std::string> backends;
};

struct UnitGrants {
  Grant held;
  Grant next;
};

/// Returns the name that marks a token as that of this unit.
[[nodiscard]] std::string token_name_of_unit(std::string_view unit);
[[nodiscard]] bool is_of_unit(const Grant& grant);
/// Returns true if `later` is a newer version of the same token.
[[nodiscard]] inline bool succeeds(const Grant& later, const Grant& earlier) {
  return later.id == earlier.id && later.issued_seconds > earlier.issued_seconds;
}

/// Returns `last` if it allows exactly `needs`, and otherwise its successor that does. The field `encoded` is empty if
/// the grant is too long for a token.
[[nodiscard]] Grant grant_for(const Grant& last, Needs needs, std::int64_t unix_seconds);
/// Returns `needs` together with all that the grant names.
[[nodiscard]] Needs united(Needs needs, const Grant& grant);
[[nodiscard]] UnitGrants grants_for_reload(const UnitGrants& last, const Needs& needs, std::int64_t unix_seconds);

}  // namespace shoal::trust
