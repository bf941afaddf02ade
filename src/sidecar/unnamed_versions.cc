#include "sidecar/unnamed_versions.h"

#include <algorithm>
#include <string>
#include <vector>

namespace shoal::sidecar {
namespace {

constexpr std::size_t kVersionsMax = 64;

struct UnnamedVersion {
  std::string_view value;  // Empty: its tasks lack the tag.
  std::uint64_t first_start = 0;
  bool is_newcomer = true;  // All its tasks came after the rule.
};

std::vector<UnnamedVersion> unnamed_versions(const Core& core, const BackendRule& rule, std::string_view tag) {
  std::vector<UnnamedVersion> versions;
  const Registry& registry = core.registry();
  for (std::uint32_t i = 0; i < registry.size() && versions.size() < kVersionsMax; ++i) {
    const TaskRecord& task = registry[i];
    if (!task.has_server() || task.announcement->pool != rule.backend || task.group.side != share::kOthers) continue;
    if (!task.is_present() || task.announcement.has_departed() || task.announcement->role.is_backup) continue;
    const UnnamedVersion own{core.shares().tag_of(task, tag), task.announcement->generation.start_id};
    auto found =
        std::find_if(versions.begin(), versions.end(), [&own](const auto& each) { return each.value == own.value; });
    if (found == versions.end()) found = versions.insert(found, own);
    found->first_start = std::min(found->first_start, own.first_start);
    found->is_newcomer = found->is_newcomer && core.shares().origin_of(task, rule).arrival == Arrival::kAfter;
  }
  return versions;
}

/// Null if there is none of that kind.
const UnnamedVersion* youngest_version(const std::vector<UnnamedVersion>& versions, bool is_newcomer) {
  const UnnamedVersion* youngest = nullptr;
  for (const UnnamedVersion& each : versions) {
    if (each.is_newcomer == is_newcomer && (youngest == nullptr || each.first_start > youngest->first_start))
      youngest = &each;
  }
  return youngest;
}

/// Nothing if a rule cannot name it.
std::optional<share::Share> whole_share(std::string_view tag, const UnnamedVersion& version) {
  share::Share share;
  share.amount = share::kWhole;
  return share::parse_tag(std::string(tag).append("=").append(version.value), share).empty() ? std::optional(share)
                                                                                             : std::nullopt;
}

}  // namespace

std::optional<share::Share> previous_version(const Core& core, const BackendRule& rule) {
  if (rule.rule.whole() == nullptr) return std::nullopt;
  const std::string_view tag = rule.previous ? rule.previous->tag.view() : rule.version_tag();
  const std::vector<UnnamedVersion> versions = unnamed_versions(core, rule, tag);
  if (versions.size() < 2) return std::nullopt;
  for (const UnnamedVersion& each : versions) {
    if (rule.previous && rule.previous->value == each.value) return rule.previous;
  }
  const auto older =
      std::count_if(versions.begin(), versions.end(), [](const auto& each) { return !each.is_newcomer; });
  const UnnamedVersion* const youngest = youngest_version(versions, false);
  if (youngest == nullptr) return std::nullopt;
  // If it saw no share of 100% before, all older versions served.
  const bool can_guess = !rule.history.sides[share::kOthers].was_witnessed && youngest->first_start != 0;
  return older == 1 || can_guess ? whole_share(tag, *youngest) : std::nullopt;
}

share::Rule without_lapsed_share(const Core& core, const BackendRule& rule) {
  share::Rule next = rule.rule;
  std::size_t side = share::kOthers;
  for (std::size_t i = 0; i < next.shares.size(); ++i) {
    if (!rule.history.sides[i].has_lapsed) continue;
    if (next.shares[i].amount == share::kWhole) {
      side = i;
    } else {
      next.shares[i].amount = 0;
    }
  }
  if (side == share::kOthers) return next;
  const std::vector<UnnamedVersion> versions = unnamed_versions(core, rule, rule.version_tag());
  const UnnamedVersion* const successor = youngest_version(versions, true);
  const bool has_older = youngest_version(versions, false) != nullptr;
  if (successor == nullptr || !has_older) {
    next.shares.erase(side);
  } else if (const auto share = whole_share(rule.version_tag(), *successor)) {
    next.shares[side] = *share;
  }
  return next;
}

}  // namespace shoal::sidecar
