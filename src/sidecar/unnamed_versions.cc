#include "sidecar/unnamed_versions.h"

#include <algorithm>
#include <string>
#include <tuple>
#include <vector>

namespace shoal::sidecar {
namespace {

constexpr std::size_t kVersionsMax = 64;

struct UnnamedVersion {
  std::string_view value;  // This is the value of the version tag. It is empty for tasks that lack the tag.
  bool is_new = false;     // True if this version first appeared after the backend's traffic-splitting rule was set.
  std::uint32_t tasks = 0;
};

std::vector<UnnamedVersion> unnamed_versions(const Core& core, const BackendRule& rule, std::string_view tag) {
  std::vector<UnnamedVersion> versions;
  const Registry& registry = core.registry();
  for (std::uint32_t i = 0; i < registry.size() && versions.size() < kVersionsMax; ++i) {
    const TaskRecord& task = registry[i];
    if (!task.has_server() || task.announcement->pool != rule.backend || task.group.side != share::kOthers) continue;
    if (!task.is_present() || task.announcement.has_departed() || task.announcement->role.is_backup) continue;
    const UnnamedVersion own{core.shares().tag_of(task, tag), rule.is_new_version(task)};
    auto found =
        std::find_if(versions.begin(), versions.end(), [&own](const auto& each) { return each.value == own.value; });
    if (found == versions.end()) found = versions.insert(found, own);
    ++found->tasks;
  }
  return versions;
}

/// Among the versions whose `is_new` matches the argument, returns the version with the most tasks, or null if there is
/// none. Ties are broken by the tag's value, so that all sidecars pick the same version.
const UnnamedVersion* largest_version(const std::vector<UnnamedVersion>& versions, bool is_new) {
  const UnnamedVersion* largest = nullptr;
  for (const UnnamedVersion& each : versions) {
    if (each.is_new != is_new) continue;
    if (largest == nullptr || std::tie(each.tasks, each.value) > std::tie(largest->tasks, largest->value))
      largest = &each;
  }
  return largest;
}

/// Returns a 100% share for `version`, or nullopt if its tag is not valid in a rule.
std::optional<share::Share> whole_share(std::string_view tag, const UnnamedVersion& version) {
  share::Share share;
  share.amount = share::kWhole;
  return share::parse_tag(std::string(tag).append("=").append(version.value), share).empty() ? std::optional(share)
                                                                                             : std::nullopt;
}

}  // namespace

std::optional<share::Share> previous_version(const Core& core, const BackendRule& rule) {
  if (rule.rule.whole() == nullptr) return std::nullopt;
  const std::string_view tag = rule.previous ? rule.previous->tag.view() : rule.rule.version_tag();
  const std::vector<UnnamedVersion> versions = unnamed_versions(core, rule, tag);
  if (versions.size() < 2) return std::nullopt;
  for (const UnnamedVersion& each : versions) {
    if (share::version_id(tag, each.value) == rule.census.memory().previous) return whole_share(tag, each);
  }
  const auto older = std::count_if(versions.begin(), versions.end(), [](const auto& each) { return !each.is_new; });
  const UnnamedVersion* const only = older == 1 ? largest_version(versions, false) : nullptr;
  return only == nullptr ? std::nullopt : whole_share(tag, *only);
}

share::Rule without_lapsed_share(const Core& core, const BackendRule& rule) {
  share::Rule next = rule.rule;
  std::size_t side = share::kOthers;
  for (std::size_t i = 0; i < next.shares.size(); ++i) {
    if (!rule.history.sides[i].lapse.has_lapsed()) continue;
    if (next.shares[i].amount == share::kWhole) {
      side = i;
    } else {
      next.shares[i].amount = 0;
    }
  }
  if (side == share::kOthers) return next;
  const std::vector<UnnamedVersion> versions = unnamed_versions(core, rule, rule.rule.version_tag());
  const UnnamedVersion* const successor = largest_version(versions, true);
  const bool has_older = largest_version(versions, false) != nullptr;
  if (successor == nullptr || !has_older) {
    next.shares.erase(side);
  } else if (const auto share = whole_share(rule.rule.version_tag(), *successor)) {
    next.shares[side] = *share;
  }
  return next;
}

}  // namespace shoal::sidecar
