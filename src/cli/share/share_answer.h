// Interprets the responses of the sidecars (the shoal processes beside HAProxy) about a backend's rule, which splits
// its requests between versions. The functions work out whether a rule can be set, and which sidecars have not applied
// it yet.
#pragma once

#include <cstdint>
#include <string>
#include <string_view>
#include <vector>

#include "admin/shares.h"
#include "share/rule_change.h"

namespace shoal::cli {

/// Returns the sidecar's report on the backend, or null if the sidecar did not respond or lacks the backend.
[[nodiscard]] const admin::BackendShares* backend_at(const admin::SidecarShares& sidecar, std::string_view backend);

/// Returns true if at least one sidecar responded, and no sidecar that responded has the backend.
[[nodiscard]] bool is_unknown_backend(const admin::ShareAnswer& answer, std::string_view backend);

/// Returns true if the sidecars report that no task has the tag in `share`, such as version=v2. A sidecar counts only
/// the tags that its traffic-splitting rule mentions, so the result is false if no sidecar's rule has this tag yet.
[[nodiscard]] bool has_no_tasks(const share::Share& share, const admin::ShareAnswer& answer, std::string_view backend);

/// A PendingSidecar is a sidecar that has not applied a rule.
struct PendingSidecar {
  std::string name;
  std::string reason;
  bool is_final = false;  // This is true if waiting longer cannot help.
  bool is_absent = false;
};

/// Returns the sidecars that have not applied revision `version` of the rule, except those known to lack the backend.
/// They include the absent sidecars whose HAProxies may still be serving.
[[nodiscard]] std::vector<PendingSidecar> pending_sidecars(const admin::ShareAnswer& answer, std::string_view backend,
                                                           std::uint64_t version);
/// Returns "NAME: REASON".
[[nodiscard]] std::string to_text(const PendingSidecar& sidecar);
[[nodiscard]] std::vector<std::string> to_texts(const std::vector<PendingSidecar>& sidecars);

/// Returns lines that explain why no sidecar would apply a rule for this backend, or no lines if some sidecar would.
[[nodiscard]] std::vector<std::string> why_no_rule(const admin::ShareAnswer& answer, std::string_view backend);

/// Returns the rule that was last set by a command or, if there is none, the rule from the sidecars' settings.
[[nodiscard]] share::Rule rule_in_force(const admin::ShareAnswer& answer, std::string_view backend);

[[nodiscard]] share::RuleFacts rule_facts(const admin::ShareAnswer& answer, std::string_view backend);

inline constexpr std::string_view kOthersText = "(others)";
/// Returns the sorted tags, such as "version=v2", of the tasks that get requests from at least one HAProxy. kOthersText
/// stands for tasks whose version the sidecars do not report.
[[nodiscard]] std::vector<std::string> serving_tags(const admin::ShareAnswer& answer, std::string_view backend);
/// Returns a text such as "serving now: version=v1 and version=v2". The text also names the sidecars for which `answer`
/// does not show HAProxy's own table, because their HAProxies may serve another version.
[[nodiscard]] std::string serving_text(const std::vector<std::string>& tags, const admin::ShareAnswer& answer,
                                       std::string_view backend);

/// Returns the sidecars' warnings as lines for stderr, without duplicates.
[[nodiscard]] std::vector<std::string> share_warnings(const admin::ShareAnswer& answer);

}  // namespace shoal::cli
