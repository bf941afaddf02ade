// What the sidecars' answers about shares mean together: whether a rule can be set, and who has not applied it.
#pragma once

#include <cstdint>
#include <string>
#include <string_view>
#include <vector>

#include "admin/shares.h"
#include "share/rule_change.h"

namespace shoal::cli {

/// Null: the sidecar has not answered, or lacks the backend.
[[nodiscard]] const admin::BackendShares* backend_at(const admin::SidecarShares& sidecar, std::string_view backend);

/// Some sidecars have answered, and none of them has the backend.
[[nodiscard]] bool is_unknown_backend(const admin::ShareAnswer& answer, std::string_view backend);

/// A sidecar that does not share the requests by a rule.
struct PendingSidecar {
  std::string name;
  std::string reason;
  bool is_final = false;  // Waiting does not help.
};

/// Those that have not applied `version`, and may have the backend.
[[nodiscard]] std::vector<PendingSidecar> pending_sidecars(const admin::ShareAnswer& answer, std::string_view backend,
                                                           std::uint64_t version);
/// Keeps pending those of `earlier_pending` that gossip has declared failed since. It does so within seconds for a
/// frozen or cut off sidecar, and that must not turn into the command's success. Returns how many it has added.
std::size_t add_lost(std::vector<PendingSidecar>& pending, const std::vector<PendingSidecar>& earlier_pending,
                     const admin::ShareAnswer& answer);
/// "NAME: REASON"
[[nodiscard]] std::string to_text(const PendingSidecar& sidecar);

/// Why no sidecar would apply a rule for this backend, a line each. Empty: some would.
[[nodiscard]] std::vector<std::string> why_no_rule(const admin::ShareAnswer& answer, std::string_view backend);

/// What a command changes: the newest command's rule, or else that of the settings.
[[nodiscard]] share::Rule rule_in_force(const admin::ShareAnswer& answer, std::string_view backend);

[[nodiscard]] share::RuleFacts rule_facts(const admin::ShareAnswer& answer, std::string_view backend);

inline constexpr std::string_view kOthersText = "(others)";
/// The tags of the tasks that get requests at any sidecar, sorted; kOthersText for those whose tag is not known.
[[nodiscard]] std::vector<std::string> serving_tags(const admin::ShareAnswer& answer, std::string_view backend);
/// "serving now: version=v1 and version=v2"
[[nodiscard]] std::string serving_text(const std::vector<std::string>& tags);

/// Returns the sidecars' warnings as lines for stderr, each once.
[[nodiscard]] std::vector<std::string> share_warnings(const admin::ShareAnswer& answer);

}  // namespace shoal::cli
