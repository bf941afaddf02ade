// Defines the response to GET /v1/services, which says for each service whether it is well. A service is a backend as
// its clients see it. Every command, the metrics and the status page show these verdicts, and none judges for itself.
// The field names are also the JSON keys, which must not change.
#pragma once

#include <cstdint>
#include <string>
#include <string_view>
#include <vector>

#include "admin/findings.h"
#include "admin/states.h"

namespace shoal::admin {

struct Service {
  std::string backend;
  OpenEnum<Verdict> verdict = Verdict::kServing;
  std::string reason{};  // This and `fix` are empty if the service is serving.
  std::string fix{};
  std::int64_t since_ms = 0;  // This is the age of the verdict, and at most the sidecar's uptime.

  [[nodiscard]] bool is_serving() const { return verdict == Verdict::kServing; }
  /// Returns the verdict as it follows "it is".
  [[nodiscard]] std::string phrase() const;
};

struct Services {
  std::vector<Service> services{};      // The worst come first.
  std::string summary{};                // An example is "1 of 3 services down".
  std::vector<std::string> sidecars{};  // These sidecars have judged.
  std::vector<std::string> unasked{};   // These sidecars may serve clients too, but have given no verdicts.

  /// Returns null if the backend has no verdict.
  [[nodiscard]] const Service* find(std::string_view backend) const;
};

/// Puts the worst services first, otherwise keeps their order, and adds the summary.
[[nodiscard]] Services summarized(const std::vector<Service>& services);

/// Appends what `shoal doctor` reports about the services that are not serving.
void add_findings(const Services& all, std::vector<Finding>& out);

template <typename V>
void visit(V& v, Service& x) {
  v("backend", x.backend);
  v("verdict", x.verdict);
  v("reason", x.reason);
  v("fix", x.fix);
  v("since_ms", x.since_ms);
}

[[nodiscard]] std::string to_json(const Services& services);
/// Returns the object {"services": [...]}.
[[nodiscard]] std::string to_json(const std::vector<Service>& services);
/// Returns false if `text` cannot be parsed, in which case `out` is unspecified.
[[nodiscard]] bool from_json(std::string_view text, Services& out);

}  // namespace shoal::admin
