// Which rule `shoal share` sets, and what it says afterwards.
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
  /// The command sets these shares, or only looks if there are none. With `clear` it removes the one share here, or the
  /// whole rule if there is none.
  share::Rule rule;
  bool clear = false;
  bool moves_clients = false;
  Duration timeout = 10s;
  std::vector<std::string> notes;  // These point out arguments that may not mean what was intended.
};

/// Returns the rule that the command asks for. An error's code is the exit code.
[[nodiscard]] Result<std::string> wanted_rule(const ShareOptions& command, const admin::ShareAnswer& answer);

/// Returns true if the newest rule has all shares that the command has set, whatever else has changed.
[[nodiscard]] bool has_shares_of(const ShareOptions& command, const admin::ShareAnswer& answer);

/// Adds the last lines after a change, which say which tasks get requests.
void tell_who_serves(const ShareOptions& command, const admin::ShareAnswer& answer, bool json, Outcome& out);

}  // namespace shoal::cli
