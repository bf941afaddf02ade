#include "cli/rollout/rollout_notes.h"

#include <algorithm>
#include <utility>

#include "base/safe_text.h"
#include "cli/share/protection_notes.h"
#include "cli/share/share_answer.h"
#include "cli/share/share_checks.h"
#include "cli/steer/maintenance_verdict.h"

namespace shoal::cli {
namespace {

void keep_once(std::vector<std::string>& texts, std::string text) {
  constexpr std::size_t kTextsMax = 1000;
  if (texts.size() < kTextsMax && std::find(texts.begin(), texts.end(), text) == texts.end())
    texts.push_back(std::move(text));
}

}  // namespace

void RolloutNotes::on_snapshot(const admin::ShareAnswer& answer, const share::RolloutSnapshot& snapshot) {
  for (const admin::SidecarShares& sidecar : answer.sidecars) {
    if (backend_at(sidecar, command_.backend) != nullptr) keep_once(sidecars_, sidecar.name);
  }
  if (is_in_maintenance(answer, command_.backend)) {
    keep_once(notes_,
              "warning: " + maintenance_note(command_.backend) + "; until then, no request tests the new tasks");
  }
  for (const std::string& note : protection_notes(answer, command_.backend)) {
    if (snapshot.is_applied) keep_once(notes_, "note: " + note);
  }
  if (snapshot.is_applied && snapshot.sidecars[0].new_side.healthy > 0)
    fleet_.new_tasks = snapshot.sidecars[0].new_side.healthy;
}

void RolloutNotes::warn_of_start(const admin::ShareAnswer& before) {
  share::Rule change;
  change.shares.push_back({command_.tag.tag, command_.tag.value, plan_.steps[0]});
  admin::ShareAnswer state = before;
  // `shoal deploy` has checked already that the tasks of a rolled-back version are new ones.
  if (command_.deployment_began_at) state.memory.reset();
  for (std::string& warning : warnings_before(change, state, command_.backend)) keep_once(notes_, std::move(warning));
}

void RolloutNotes::warn_of_step(std::size_t step) {
  const auto factor = share::overload_at(plan_.steps[step], fleet_);
  if (!factor) return;
  keep_once(notes_, "warning: at " + share::amount_text(plan_.steps[step]) + " a new task gets about " +
                        std::to_string(*factor) + " times the load that an old one had (" +
                        std::to_string(fleet_.new_tasks) + " new, " + std::to_string(fleet_.old_tasks) +
                        " old); start more new tasks");
}

void RolloutNotes::note_sidecars(const admin::ShareAnswer& answer) {
  const std::string remedy = plan_.has_check ? "; only --check sees those" : "; use --check for those";
  if (!plan_.has_old_tasks) keep_once(notes_, "note: no old task is left to compare with or to roll back to");
  for (const admin::SidecarShares& sidecar : answer.sidecars) {
    const admin::BackendShares* const shares = backend_at(sidecar, command_.backend);
    if (shares == nullptr) continue;
    if (shares->protocol == "tcp")
      keep_once(
          notes_,
          "note: in TCP mode HAProxy counts connections, and is blind to the errors and response times within them" +
              remedy);
    if (shares->protocol == "h2")
      keep_once(
          notes_,
          "note: the servers speak HTTP/2, and HAProxy's counters are blind to gRPC errors, which have status 200" +
              remedy);
    for (const std::string& note : shares->notes) keep_once(notes_, "note: " + plain_text(note));
  }
}

std::vector<std::string> RolloutNotes::take() {
  return {notes_.begin() + static_cast<std::ptrdiff_t>(std::exchange(taken_, notes_.size())), notes_.end()};
}

std::vector<std::string> RolloutNotes::gone_sidecars(const admin::ShareAnswer& answer) const {
  std::vector<std::string> lines;
  for (const std::string& name : sidecars_) {
    const auto is_it = [&name](const admin::SidecarShares& sidecar) { return sidecar.name == name; };
    if (std::any_of(answer.sidecars.begin(), answer.sidecars.end(), is_it)) continue;
    const bool has_haproxy = std::find(answer.lost.begin(), answer.lost.end(), name) != answer.lost.end();
    lines.push_back("note: the sidecar " + plain_text(name) + " has gone" +
                    (has_haproxy ? "; a HAProxy without a sidecar keeps its current weights" : ""));
  }
  return lines;
}

}  // namespace shoal::cli
