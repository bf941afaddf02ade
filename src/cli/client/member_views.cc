#include "cli/client/member_views.h"

#include <algorithm>

namespace shoal::cli {

bool is_without_gossip(const std::vector<admin::Member>& members) {
  return members.size() == 1 && members[0].port == 0;
}

bool is_one_cluster(const std::vector<std::vector<admin::Member>>& views) {
  const auto has = [&](const admin::Member& member) {
    return std::any_of(views[0].begin(), views[0].end(), [&](const admin::Member& other) {
      return other.status == admin::MemberState::kAlive && other.name == member.name && other.addr == member.addr &&
             other.port == member.port;
    });
  };
  return std::all_of(views.begin(), views.end(), [&](const std::vector<admin::Member>& view) {
    return std::any_of(view.begin(), view.end(),
                       [&](const admin::Member& m) { return m.status == admin::MemberState::kAlive && has(m); });
  });
}

}  // namespace shoal::cli
