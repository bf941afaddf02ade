#include "app/task/route_change.h"

#include <utility>

#include "base/safe_text.h"
#include "route/claims.h"
#include "route/proposal.h"

namespace shoal::app {
namespace {

constexpr Duration kRouteQuestionPause = 100ms;
// A proxy usually has changed routes at once. It needs seconds if it must first reload HAProxy.
constexpr Duration kRouteConfirmationWait = 15s;
// A proxy that has just started may let a claim wait for a minute.
constexpr Duration kRouteProposalWait = 75s;

void add_note(std::string& notes, const std::string& note) {
  if (notes.find(note) == std::string::npos) notes.append(notes.empty() ? "" : "; ").append(note);
}

}  // namespace

RouteChange::RouteChange(const TaskParts& task, GossipControl& control, std::function<bool()> is_served,
                         std::function<void()> on_idle)
    : task_(task),
      control_(control),
      is_served_(std::move(is_served)),
      on_idle_(std::move(on_idle)),
      timer_(task.loop, [this] { ask(); }),
      announced_(backends_of(task.config.task)) {}

void RouteChange::propose(const Backends& wanted) {
  std::set<std::size_t> changed;
  for (std::size_t i = 0; i < wanted.size(); ++i) {
    if (wanted[i].routes != announced_[i].routes) changed.insert(i);
  }
  begin(Step::kProposing, wanted, changed);
}

void RouteChange::follow(const Backends& wanted, bool is_final) {
  if (step_ == Step::kProposing) return;
  if (wanted != announced_) {
    for (std::size_t i = 0; i < wanted.size(); ++i) {
      if (wanted[i].routes == announced_[i].routes) continue;
      if (on_trial_.empty()) tried_.clear();
      for (auto& claimed : route::claims_of(announced_[i].routes).routes) tried_.insert(std::move(claimed.route));
      announced_[i] = wanted[i];
      on_trial_.insert(i);
      announce(i, true);
    }
    return begin(Step::kTrying, announced_, on_trial_);
  }
  // A proxy that missed the trial would take the change for a restart, so the trial lasts until it is confirmed.
  if (!is_final || is_busy() || on_trial_.empty()) return;
  for (const std::size_t backend : on_trial_) announce(backend, false);
  begin(Step::kEnding, announced_, std::exchange(on_trial_, {}));
}

void RouteChange::announce(std::size_t backend, bool is_on_trial) {
  task_.announcements.set_routes(backend, announced_[backend].routes, is_on_trial);
  task_.etcd.set_routes(backend, announced_[backend].routes, is_on_trial);
}

void RouteChange::begin(Step step, const Backends& routes, const std::set<std::size_t>& backends) {
  step_ = step;
  ++round_;
  outcome_ = {};
  unasked_.clear();
  for (const std::size_t backend : backends) unasked_.push_back(routes[backend]);
  deadline_ = task_.loop.now() + (step == Step::kProposing ? kRouteProposalWait : kRouteConfirmationWait);
  timer_.at(task_.loop.now());
}

void RouteChange::ask() {
  // A task out of rotation has nothing to confirm. The proxies judge its routes when it returns, as at a start.
  if (unasked_.empty() || (step_ != Step::kProposing && !is_served_())) return finish({});
  ReportSurvey& survey = control_.report_survey();
  if (survey.is_busy()) {
    if (task_.loop.now() >= deadline_) return finish("the task is busy with other commands; try again");
    return timer_.at(task_.loop.now() + kRouteQuestionPause);
  }
  const route::Proposal proposal{unasked_.back().pool, unasked_.back().routes};
  survey.begin(std::string(admin::kAskProposal) + to_text(proposal), task_.etcd.sidecars(),
               [this, round = round_](const admin::ClusterReport& reports) {
                 if (round == round_) on_reports(reports);
               });
}

void RouteChange::on_reports(const admin::ClusterReport& reports) {
  std::string obstacle = reports.etcd_error;
  if (!obstacle.empty() && step_ == Step::kProposing) return finish(obstacle);
  for (const admin::SidecarReport& report : reports.sidecars) {
    outcome_.has_clients = outcome_.has_clients || (report.proposal && !report.proposal->is_quiet);
    const std::string why = obstacle_in(report);
    if (why.empty()) continue;
    obstacle = plain_text(report.name + ": " + why);
    if (step_ == Step::kProposing && !(report.proposal && report.proposal->must_wait)) return finish(obstacle);
  }
  if (!obstacle.empty() && task_.loop.now() >= deadline_) return finish(obstacle);
  if (obstacle.empty()) {
    if (step_ == Step::kEnding) {
      for (const admin::SidecarReport& report : reports.sidecars) note_remains(report);
      if (reports.sidecars.empty()) add_note(outcome_.note, "no proxy is running that could confirm the routes");
    }
    unasked_.pop_back();
  }
  timer_.at(task_.loop.now() + (obstacle.empty() ? Duration{} : kRouteQuestionPause));
}

std::string RouteChange::obstacle_in(const admin::SidecarReport& report) const {
  if (!report.error.empty()) return report.error;
  if (!report.proposal) {
    const bool is_protected = unasked_.back().routes.is_protected();
    return is_protected ? "the route options auth and allow need `shoal proxy`, and this is a sidecar" : "";
  }
  if (step_ == Step::kProposing) return report.refusal;
  if (report.proposal->is_in_force && (step_ == Step::kTrying || report.proposal->is_final)) return report.refusal;
  return report.refusal.empty() ? "its HAProxy does not have the routes; `shoal doctor` says why" : report.refusal;
}

void RouteChange::note_remains(const admin::SidecarReport& report) {
  if (!report.proposal) return;
  if (report.proposal->has_pending_options) {
    outcome_.has_pending_options = true;
    add_note(outcome_.note,
             "former route options still apply while other tasks have them, or until the proxy has run for a minute");
  }
  for (const std::string& route : report.proposal->leaving) {
    add_note(outcome_.note, "the route " + route + " cannot be removed yet, and the proxy will do so when it is safe");
  }
  for (const std::string& route : report.proposal->unclaimed) {
    if (!tried_.contains(route)) continue;
    const std::string command = "`shoal routes --remove " + route + "`";
    add_note(outcome_.note, ("the route " + route + " still leads to this service, until you run ").append(command));
  }
}

void RouteChange::finish(std::string fault) {
  if (!fault.empty() && step_ != Step::kProposing) {
    task_.log.warn("a proxy has not confirmed the changed routes", {{"reason", fault}});
  }
  step_ = Step::kIdle;
  outcome_.fault = std::move(fault);
  on_idle_();
}

}  // namespace shoal::app
