#include "cli/deploy/route_watch.h"

#include <utility>

#include "cli/share/protection_notes.h"
#include "cli/share/share_answer.h"

namespace shoal::cli {

std::vector<std::string> RouteWatch::on_snapshot(Instant now, const DeploySnapshot& snapshot) {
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
  return notes;
}

std::string RouteWatch::why_keep_old() const {
  if (!refusals_.is_suspected()) return {};
  return "the new protection or limit may turn clients away (" + refusals_.evidence() + ")";
}

}  // namespace shoal::cli
