// The options of `shoal rollout`.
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
  share::Share tag;  // The new tasks have this share's tag. Its amount is not used.
  std::vector<std::uint16_t> steps = {500, 2500, share::kWhole};  // These rise, in hundredths of a percent.
  Duration hold = 2min;
  // Unless the next two are given, the defaults of share::RolloutPlan apply.
  Duration timeout{};
  std::optional<std::uint32_t> min_requests;
  bool keeps_clients = false;
  share::Limits limits;
  std::string check;  // The shell runs this in each step, unless it is empty.
  Duration check_timeout = 1min;
  std::vector<std::string> notes;  // These point out arguments that may not mean what was intended.
  /// This is set if the rollout is a part of `shoal deploy`, which has begun earlier and prints the last line itself.
  std::optional<Instant> deployment_began_at;
};

}  // namespace shoal::cli
