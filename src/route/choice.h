// Describes, for the router, which versions of a service the operator has chosen with `shoal share` or `shoal deploy`.
// A version is named by its tag, as in "version=v2". A backend without a rule has no versions, and all its tasks count
// as chosen.
#pragma once

#include <cstdint>
#include <functional>
#include <set>
#include <string>
#include <string_view>

namespace shoal::route {

/// A Role says what a task may do to the routes of its backend.
enum class Role : std::uint8_t {
  kChosen,      // The task's version has a share. The task adds routes, and its options apply.
  kSuccessor,   // The task has replaced a chosen one that has left. Its options apply once all have left.
  kStandIn,     // The task is needed although it has no share. Only its protection applies.
  kStandby,     // The task changes nothing.
  kRolledBack,  // The task changes nothing, and an operator may remove its routes.
  kUndecided,   // The proxy is still fetching the rules, so the task changes nothing yet.
};

[[nodiscard]] constexpr bool sets_options(Role role) { return role <= Role::kSuccessor; }
[[nodiscard]] constexpr bool may_serve(Role role) { return role <= Role::kStandIn; }

/// A Choice holds what a backend's rule says about the versions that the router knows.
struct Choice {
  using Versions = std::set<std::string, std::less<>>;

  // This is the Unix time in ms of the command that set or cleared the rule, plus 1 for each share that has ended by
  // itself since. It is 0 if the rule is from the settings, or if no command is known.
  std::uint64_t revision = 0;
  bool has_rule = false;
  Versions chosen{};
  Versions rolled_back{};
  // If the last command has set a version to 0%, this names it. Such a command says nothing about other versions.
  std::string set_to_zero{};
  Versions canaries{};  // These chosen versions have a share beside the main version (Task::is_canary).
  Versions starting{};  // `shoal deploy` has started these versions under this rule, and they have not passed yet.

  /// Returns true if a command, and not the mere end of a share, has left `version` without a share since the rule had
  /// the revision `since`.
  [[nodiscard]] bool has_dismissed(std::string_view version, std::uint64_t since) const {
    constexpr std::uint64_t kLapsesMax = 8;  // This is more than the number of shares in a rule.
    if (chosen.contains(version)) return false;
    return revision == 0 || (revision > since + kLapsesMax && (set_to_zero.empty() || set_to_zero == version));
  }
};

}  // namespace shoal::route
