#include "cli/deploy/way_back.h"

#include "cli/deploy/rollback_plan.h"
#include "cli/share/share_answer.h"

namespace shoal::cli {

void WayBack::resume(const DeploySnapshot& snapshot) {
  is_resumed_ = true;
  on_snapshot(snapshot);
}

/// After a power cut the old tasks may still be starting, so a resumed deployment keeps looking for them.
void WayBack::on_snapshot(const DeploySnapshot& snapshot) {
  if (!is_resumed_ || exists()) return;
  const Result<share::Rule> plan = plan_rollback(snapshot, options_.backend);
  if (!plan.ok() || !plan.value().shares[plan.value().shares.size() - 1].has_tag_of(options_.tag)) return;
  shares_ = plan.value();
  shares_.moves_clients = !options_.keeps_clients;
}

void WayBack::on_switch(const DeploySnapshot& snapshot, bool leaves_old) {
  revision_before_switch_ = snapshot.shares.version;
  if (!leaves_old) return;
  const share::Rule rule = rule_in_force(snapshot.shares, options_.backend);
  shares_ = {};
  if (rule.whole() != nullptr && !rule.whole()->has_tag_of(options_.tag)) shares_.shares.push_back(*rule.whole());
  shares_.shares.push_back({options_.tag.tag, options_.tag.value, 0});
  shares_.moves_clients = !options_.keeps_clients;
}

}  // namespace shoal::cli
