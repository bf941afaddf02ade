// A command that changes a service must be able to undo the change, and the proxies refuse it once its operator's token
// has expired. TokenTime tells whether that token lasts long enough.
#pragma once

#include <optional>
#include <string>

#include "base/time.h"

namespace shoal::cli {

struct TokenTime {
  /// A command undoes an unjudged change at the latest when its token has this much time left.
  static constexpr Duration kUndoTime = 10s;
  /// A command begins a change only with this much time to spare, which also covers the switch itself.
  static constexpr Duration kSpareTime = 2 * kUndoTime;

  std::optional<Duration> left;  // This is nullopt if the command depends on no token that expires.

  [[nodiscard]] bool is_running_out() const { return left && *left < kUndoTime; }

  /// Returns why the token is too short-lived for a change that takes `watch` to judge, or "" if it is not.
  [[nodiscard]] std::string why_too_short(Duration watch) const {
    if (!left || *left >= watch + kSpareTime) return {};
    return "the operator's token expires in " + std::to_string(to_ms(*left) / 1000) + " s, and the command needs " +
           std::to_string(to_ms(watch + kSpareTime) / 1000) +
           " s to judge the change and undo it; get a new token from `shoal token`";
  }
};

}  // namespace shoal::cli
