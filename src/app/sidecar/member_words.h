// Provides the log message for each kind of change in cluster membership.
#pragma once

#include <string_view>

#include "base/check.h"
#include "gossip/member_status.h"

namespace shoal::app {

[[nodiscard]] inline std::string_view member_words(serf::MemberEventKind kind) {
  switch (kind) {
    case serf::MemberEventKind::kJoin: return "member joined";
    case serf::MemberEventKind::kLeaving: return "member leaving";
    case serf::MemberEventKind::kLeave: return "member left";
    case serf::MemberEventKind::kFailed: return "member failed";
    case serf::MemberEventKind::kUpdate: return "member updated";
    case serf::MemberEventKind::kReap: return "member forgotten";
  }
  SHOAL_UNREACHABLE();
}

}  // namespace shoal::app
