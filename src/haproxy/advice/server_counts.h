// Finds the rules in a haproxy.cfg section that depend on a backend's number of servers, directly or through an ACL.
#pragma once

#include <cstddef>
#include <string_view>
#include <vector>

#include "haproxy/advice/config_review.h"

namespace shoal::haproxy {

/// Describes one use of a sample fetch or converter that counts a backend's servers or their free connections.
struct ServerCount {
  std::string_view fetch;
  const ReviewedBackend* backend = nullptr;  // This is null if the backend's name is computed at run time.
  const ConfigLine* line = nullptr;
  std::string_view text;  // This is the expression as written in `line`, such as "nbsrv(web)".
};

struct CountingRule {
  std::size_t index = 0;  // This is the rule's index in the `lines` argument of counting_rules().
  ServerCount count;
};

[[nodiscard]] std::vector<ServerCount> counts_in(ConfigReview& review, const ConfigSection& section,
                                                 const ConfigLine& line);
/// Returns the rules that count servers, except for response rules and the rules that shoal itself adds. `lines` must
/// hold the lines inherited from `defaults`, followed by the section's own lines.
[[nodiscard]] std::vector<CountingRule> counting_rules(ConfigReview& review, const ConfigSection& section,
                                                       const std::vector<const ConfigLine*>& lines);

}  // namespace shoal::haproxy
