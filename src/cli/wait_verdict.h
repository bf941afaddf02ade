// Whether what `shoal wait` or `--wait` waits for has come, by one look at all sidecars; and if not, what is missing.
#pragma once

#include <cstdint>
#include <set>
#include <string>
#include <vector>

#include "admin/api.h"
#include "admin/servers.h"

namespace shoal::cli {

struct WaitGoal {
  enum class Kind : std::uint8_t {
    kServing,  // At least `count` of the tasks serve, or stand by, everywhere.
    kGone,     // None is in rotation, on its way there, on standby, or has a request.
    kEnded,    // The same, and their members have left.
  };
  Kind kind = Kind::kServing;
  std::uint32_t count = 0;
  // The tasks are those that fit all of these. Empty: any.
  std::string backend;
  std::vector<std::string> tags;
  std::vector<std::string> names;  // Sorted.
  // The only task is the shoal that is asked, as always without gossip. Nobody may be left to tell of its end.
  bool ends_with_asked_task = false;
};

struct ClusterLook {
  std::vector<admin::Member> members;
  std::vector<admin::SidecarServers> sidecars;
  std::set<std::string> absent_backends;  // By backend_at().
};
[[nodiscard]] std::string backend_at(const std::string& sidecar, const std::string& backend);

struct WaitVerdict {
  bool holds = false;
  std::uint32_t tasks = 0;           // kServing: that serve everywhere. Else: that are not gone.
  std::string summary;               // "2 tasks with version=v2 serving or on standby, 3 wanted"
  std::vector<std::string> missing;  // Which task, where, why. Plain text.
  std::set<std::string> backends;    // Of tasks that do not serve at some sidecar, which may not have that backend.
};

[[nodiscard]] WaitVerdict judge_wait(const WaitGoal& goal, const ClusterLook& look);
/// Whether any task has all of them, in any backend, or had them and is still remembered.
[[nodiscard]] bool are_tags_known(const std::vector<std::string>& tags, const ClusterLook& look);

}  // namespace shoal::cli
