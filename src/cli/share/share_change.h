// Computes the rule that `shoal share` sets, and the messages that it prints afterwards. A rule is a list of shares,
// each of which sends a percentage of a backend's requests to the tasks (application instances) with a given tag.
#pragma once

#include <string>
#include <vector>

#include "admin/shares.h"
#include "base/result.h"
#include "base/time.h"
#include "cli/outcome.h"
#include "share/rule.h"

namespace shoal::cli {

struct ShareOptions {
  std::string backend;  // If this is empty, the command shows all backends.
  /// These are the shares to set. If there are none, the command only shows the current rule.
  /// With `clear`, this instead holds the single share to remove, or is empty to remove the whole rule.
  share::Rule rule;
  bool clear = false;
  bool moves_clients = false;
  bool is_of_deployment = false;     // `shoal deploy` makes its own checks.
  bool may_precede_backend = false;  // A first deployment sets its rule before a proxy has created the backend.
  // We wait this long for the sidecar beside each HAProxy to apply the rule. The margin is wide: in a benchmark,
  // switching 100 servers under load took a median of 34 to 38 ms.
  Duration timeout = 10s;
  std::vector<std::string> notes;  // These notes warn the user of arguments that look like mistakes.
};

/// Returns the rule that the command asks for. An error's code is the exit code.
[[nodiscard]] Result<std::string> wanted_rule(const ShareOptions& command, const admin::ShareAnswer& answer);

/// Returns true if the current rule contains every share that the command set, even if other shares have changed.
/// Returns false for --clear.
[[nodiscard]] bool has_shares_of(const ShareOptions& command, const admin::ShareAnswer& answer);

/// Adds the closing lines of the output, which say which tasks get requests after the change.
void tell_who_serves(const ShareOptions& command, const admin::ShareAnswer& answer, bool json, Outcome& out);

}  // namespace shoal::cli
