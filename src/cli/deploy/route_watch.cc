#include "cli/deploy/route_watch.h"

#include <algorithm>
#include <utility>

#include "cli/share/protection_notes.h"
#include "cli/share/share_answer.h"

namespace shoal::cli {
namespace {

// Sidecars count requests about once a second, so a shorter period says little about their rate.
constexpr Duration kRatePeriodLeast = 2s;
// With fewer requests than this, a drop to less than half may well be chance.
constexpr double kExpectedRequestsLeast = 20;

bool has_answered_well(const admin::Server& server) {
  return server.traffic && server.traffic->requests > 2 * (server.traffic->errors + server.traffic->retries);
}

}  // namespace

void RouteWatch::set_first_routes(const admin::RouteList& routes) {
  std::set<std::string>& names = first_routes_.emplace();
  for (const admin::RouteRow& row : routes.routes) names.insert(row.route);
}

std::vector<std::string> RouteWatch::on_snapshot(Instant now, const DeploySnapshot& snapshot) {
  const admin::TagPairs::value_type tag(options_.tag.tag.view(), options_.tag.value.view());
  for (const admin::SidecarServers& sidecar : snapshot.cluster.sidecars) {
    for (const admin::Server& server : sidecar.servers) {
      if (server.pool != options_.backend || !server.tags || !has_answered_well(server)) continue;
      has_served_ = has_served_ || std::find(server.tags->begin(), server.tags->end(), tag) != server.tags->end();
    }
  }
  std::vector<std::string> notes;
  if (std::string warning = check_requests(now, snapshot.shares); !warning.empty()) notes.push_back(std::move(warning));
  // What the proxies report under the first revision is the work of an earlier command.
  if (!first_revision_) first_revision_ = snapshot.shares.version;
  if (first_revision_ == snapshot.shares.version) return notes;
  for (std::string& note : protection_notes(snapshot.shares, options_.backend)) {
    if (told_.insert(note).second) notes.push_back(std::move(note));
  }
  return notes;
}

std::string RouteWatch::check_requests(Instant now, const admin::ShareAnswer& shares) {
  std::uint64_t count = 0;
  bool is_tightened = false;
  for (const admin::SidecarShares& sidecar : shares.sidecars) {
    const admin::BackendShares* const backend = backend_at(sidecar, options_.backend);
    if (backend == nullptr) continue;
    if (!backend->waits_for.empty() || backend->version != shares.version) return {};
    for (const admin::ShareSide& side : backend->sides) count += side.requests;
    is_tightened = is_tightened || backend->tightened.has_value();
  }
  if (current_.revision != shares.version || count < current_.first_count) {
    before_ = std::exchange(current_, {shares.version, now, count});
  }
  current_.length = now - current_.began_at;
  current_.requests = count - current_.first_count;
  if (!is_tightened || has_warned_ || std::min(current_.length, before_.length) < kRatePeriodLeast) return {};
  const double expected = static_cast<double>(before_.requests) * static_cast<double>(to_ms(current_.length)) /
                          static_cast<double>(to_ms(before_.length));
  if (expected < kExpectedRequestsLeast || 2 * static_cast<double>(current_.requests) >= expected) return {};
  has_warned_ = true;
  return "the new protection seems to turn most clients away: " + std::to_string(current_.requests) +
         " requests have reached the tasks, where the earlier rate would give " +
         std::to_string(static_cast<std::uint64_t>(expected)) + "; if that is not meant, return to the old version";
}

std::vector<std::string> RouteWatch::added_routes(const admin::RouteList& routes) const {
  std::vector<std::string> out;
  for (const admin::RouteRow& row : routes.routes) {
    const bool is_new = first_routes_ && !first_routes_->contains(row.route);
    if (is_new && row.backend == options_.backend && row.state != admin::RouteState::kRemoving)
      out.push_back(row.route);
  }
  // A narrower route goes first, because the proxy keeps a route for as long as another one inherits its protection.
  std::reverse(out.begin(), out.end());
  return out;
}

}  // namespace shoal::cli
