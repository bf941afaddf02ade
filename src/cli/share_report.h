// The shares of all sidecars together, as a table or as JSON.
#pragma once

#include <cstdint>
#include <string>
#include <vector>

#include "admin/shares.h"
#include "base/json.h"
#include "cli/outcome.h"
#include "cli/share_answer.h"

namespace shoal::cli {

/// "4.9%"; "-" of nothing.
[[nodiscard]] std::string percent_text(std::uint64_t part, std::uint64_t all);

/// Exits with 0. Notes go to stderr, or into the JSON. `pending`: who has not applied the rule that was just set.
[[nodiscard]] Outcome share_report(const admin::ShareAnswer& answer, const std::vector<PendingSidecar>& pending,
                                   bool json);

/// The field `serving`.
void write_serving(JsonWriter& json, const std::vector<std::string>& tags);

}  // namespace shoal::cli
