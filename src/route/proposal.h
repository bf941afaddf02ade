// A Proposal holds the routes that a running task wants for its backend after a reload. The task shows them to every
// proxy before it changes anything, and again to learn whether they are in force.
#pragma once

#include <optional>
#include <string>
#include <string_view>

#include "route/route.h"

namespace shoal::route {

struct Proposal {
  std::string backend;  // This is empty for the sidecar's default backend.
  Declaration declaration;
  friend bool operator==(const Proposal&, const Proposal&) = default;
};

/// Returns four lines, which hold the backend, "strip" or nothing, the routes, and the options.
[[nodiscard]] std::string to_text(const Proposal& proposal);
/// Returns nullopt unless `text` has that form. The routes and options are not validated, as in an announcement.
[[nodiscard]] std::optional<Proposal> parse_proposal(std::string_view text);

}  // namespace shoal::route
