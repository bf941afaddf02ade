// RolloutOptions holds the options of `shoal rollout`, which shifts requests to a new version in steps.
#pragma once

#include <cstdint>
#include <optional>
#include <string>
#include <vector>

#include "base/time.h"
#include "share/limits.h"
#include "share/rule.h"

namespace shoal::cli {

struct RolloutOptions {
  std::string backend;
  share::Share tag;  // This tag identifies the new tasks. `tag.amount` is unused.
  // Each step is the new version's share of the requests, in hundredths of a percent. The steps are in ascending order.
  // The first step is small, so that a bad version affects few requests.
  std::vector<std::uint16_t> steps = {500, 2500, share::kWhole};
  // Each step lasts at least this long. The default outlasts the first minute, in which the rollout tolerates slow
  // responses from a cold start.
  Duration hold = 2min;
  // If `timeout` is zero or `min_requests` is unset, the default in share::RolloutPlan applies.
  Duration timeout{};
  std::optional<std::uint32_t> min_requests;
  bool keeps_clients = false;
  share::Limits limits;
  std::string check;  // This shell command tests the new version in each step. It is empty if there is no check.
  // A check that runs longer than this counts as failed, so too short a timeout rolls back a good version.
  Duration check_timeout = 1min;
  std::vector<std::string> notes;  // These notes warn the user of arguments that look like mistakes.
  /// If the rollout runs as part of `shoal deploy`, this is the time when the deployment began. In that case the
  /// rollout leaves the final line of output to `shoal deploy`.
  std::optional<Instant> deployment_began_at;
};

}  // namespace shoal::cli
