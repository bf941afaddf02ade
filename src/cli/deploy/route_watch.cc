#include "cli/deploy/route_watch.h"

#include <algorithm>
#include <utility>

#include "cli/share/protection_notes.h"
#include "cli/share/share_answer.h"

namespace shoal::cli {
namespace {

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
  // What the proxies report under the first revision is the work of an earlier command.
  if (!first_revision_) first_revision_ = snapshot.shares.version;
  const bool is_own_rule = first_revision_ != snapshot.shares.version;
  const share::Rule rule = rule_in_force(snapshot.shares, options_.backend);
  const share::Share* const own = rule.find(options_.tag);
  if (own == nullptr || own->amount == 0) {
    refusals_.set_earlier_rate(snapshot.cluster.servers());
  } else if (is_own_rule) {
    refusals_.on_answer(now, snapshot.shares);
  }
  std::vector<std::string> notes;
  if (!is_own_rule) return notes;
  if (own != nullptr && own->amount > 0 && refusals_.is_likely() && !std::exchange(has_warned_, true)) {
    notes.push_back("the new protection or limit seems to turn most clients away: " + refusals_.evidence() +
                    "; if that is not meant, return to the old version");
  }
  for (std::string& note : protection_notes(snapshot.shares, options_.backend)) {
    if (told_.insert(note).second) notes.push_back(std::move(note));
  }
  for (const admin::SidecarShares& sidecar : snapshot.shares.sidecars) {
    const admin::BackendShares* const shares = backend_at(sidecar, options_.backend);
    if (shares == nullptr || !shares->waits_for.empty() || !shares->kept_routes) continue;
    if (shares->version < snapshot.shares.version) continue;
    kept_routes_.insert(shares->kept_routes->begin(), shares->kept_routes->end());
  }
  return notes;
}

std::string RouteWatch::why_keep_old() const {
  if (!refusals_.is_suspected()) return {};
  return "the new protection or limit may turn clients away (" + refusals_.evidence() + ")";
}

std::vector<std::string> RouteWatch::added_routes(const admin::RouteList& routes) const {
  std::vector<std::string> out;
  for (const admin::RouteRow& row : routes.routes) {
    const bool is_new = first_routes_ && !first_routes_->contains(row.route) && !kept_routes_.contains(row.route);
    if (is_new && row.backend == options_.backend && row.state != admin::RouteState::kRemoving)
      out.push_back(row.route);
  }
  // A narrower route goes first, because the proxy keeps a route for as long as another one inherits its protection.
  std::reverse(out.begin(), out.end());
  return out;
}

}  // namespace shoal::cli
