// Formats the report of `shoal share` as a table or as JSON. The report shows how requests are split between versions,
// summed over all sidecars.
#pragma once

#include <cstdint>
#include <string>
#include <vector>

#include "admin/shares.h"
#include "base/json.h"
#include "cli/outcome.h"
#include "cli/share/share_answer.h"

namespace shoal::cli {

/// Returns a percentage such as "4.9%", or "-" if `all` is zero.
[[nodiscard]] std::string percent_text(std::uint64_t part, std::uint64_t all);

/// Returns the report, with exit code 0. Notes go to stderr, or into the JSON if `json` is set. `pending` lists the
/// sidecars that have not yet applied the split that the command has just set.
[[nodiscard]] Outcome share_report(const admin::ShareAnswer& answer, const std::vector<PendingSidecar>& pending,
                                   bool json);

/// Writes `tags` as the JSON field "serving".
void write_serving(JsonWriter& json, const std::vector<std::string>& tags);

}  // namespace shoal::cli
