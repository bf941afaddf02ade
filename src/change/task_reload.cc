#include "change/task_reload.h"

#include <algorithm>
#include <set>
#include <utility>

#include "admin/servers.h"
#include "base/variables.h"
#include "config/changes.h"
#include "config/limits.h"
#include "config/text.h"
#include "route/added_protection.h"
#include "route/claims.h"

namespace shoal::change {
namespace {

// systemd sends one reload at a time, so only a script can reach this limit.
constexpr std::size_t kReloadsWaitingMax = 8;
// A proxy that takes no new token within this time is taken to be down. The proposal of the routes then reports that.
constexpr Duration kTokenShowingWait = 5s;
constexpr Duration kTokenShowingPoll = 10ms;

/// Returns true if `wanted` has a protection that `serving` may lack.
bool has_new_protection(const Backends& wanted, const Backends& serving) {
  const auto signature = [](const route::Declaration& routes) { return protection_signature(claims_of(routes)); };
  for (std::size_t i = 0; i < wanted.size(); ++i) {
    if (!wanted[i].routes.is_protected()) continue;
    if (i >= serving.size() || signature(wanted[i].routes) != signature(serving[i].routes)) return true;
  }
  return false;
}

/// A new `auth` is not judged in this way, because it is meant to stop all clients until they have logged in.
bool has_new_allow(const Backends& wanted, const Backends& before) {
  const auto lists_of = [](const Backends& backends) {
    std::set<std::string> lists = {"", std::string(route::kOff)};
    for (const config::TaskBackend& backend : backends) {
      const route::Claims claims = claims_of(backend.routes);
      lists.insert(claims.shared.value_of(route::kAllow));
      for (const route::ClaimedRoute& claimed : claims.routes) lists.insert(claimed.options.value_of(route::kAllow));
    }
    return lists;
  };
  const std::set<std::string> known = lists_of(before);
  const std::set<std::string> lists = lists_of(wanted);
  return !std::includes(known.begin(), known.end(), lists.begin(), lists.end());
}

bool locks_all_clients_out(const Backends& wanted, const Backends& serving) {
  for (std::size_t i = 0; i < std::min(wanted.size(), serving.size()); ++i) {
    if (route::have_disjoint_allow(serving[i].routes, wanted[i].routes)) return true;
  }
  return false;
}

config::Changes changes_between(config::Loaded before, const config::Loaded& after, std::string_view section = {}) {
  return config::take_changes(after, before, section);
}

/// Returns the routes that the task would have if it took `wanted`. They stay as they are if its services have changed.
Backends routes_after(config::Loaded in_force, const config::Loaded& wanted) {
  if (wanted.errors.empty()) static_cast<void>(config::take_changes(wanted, in_force, "task."));
  return backends_of(in_force.config.task);
}

}  // namespace

void TaskReload::request(Request request) {
  // A SIGHUP that still waits will read the same file.
  if (!request.is_strict && requests_.size() > 1 && !requests_.back().is_strict) return;
  if (request.is_strict && requests_.size() >= kReloadsWaitingMax) {
    return request.done({"too many reloads are waiting", "try again when they have ended"});
  }
  requests_.push_back(std::move(request));
  advance();
}

void TaskReload::follow() {
  Backends routes = backends_of(driver_.serving_settings().config.task);
  const Backends& read = step_ == Step::kProtects ? proposed_ : last_read_;
  for (std::size_t i = 0; i < routes.size(); ++i) {
    routes[i].routes = route::with_added_protection(routes[i].routes, read[i].routes);
  }
  routes_.follow(routes, are_routes_final());
  narrow_token();
  // The request may have waited for a renewal that has just ended. Its answer must not come in the middle of an event.
  if (step_ == Step::kWaits && !driver_.is_renewing() && !is_changing_routes()) driver_.wake_at(driver_.now());
}

/// The proxies keep every protection of a trial until it ends. The one that only a rejected release has asked for must
/// not turn away the clients of the next release, so that trial ends before the new worker starts.
bool TaskReload::are_routes_final() const {
  return !driver_.are_settings_undecided() && (step_ != Step::kProtects || last_read_ != backends_of(config_.task));
}

void TaskReload::narrow_token() {
  if (next_token_.empty() || is_busy() || is_changing_routes() || driver_.are_settings_undecided()) return;
  // After a failed reload, the task is back at routes that this token lacks.
  if (driver_.objection_of(next_token_, routes_.announced()).empty()) driver_.take_token(next_token_);
  next_token_.clear();
}

bool TaskReload::keeps_token() const {
  const std::string& token = wanted_.config.trust.token;
  return token == config_.trust.token || driver_.is_own_token(token);
}

void TaskReload::advance() {
  while (!requests_.empty() && take_step()) {
  }
  follow();
}

bool TaskReload::take_step() {
  if (supervisor_.is_stopping()) {
    answer({std::string(admin::kTaskIsStopping)});
    return true;
  }
  switch (step_) {
    case Step::kLoads: load(); return true;
    case Step::kShowsToken:
      if (!driver_.has_shown_token() && driver_.now() < shows_token_until_) {
        driver_.wake_at(driver_.now() + kTokenShowingPoll);
        return false;
      }
      load();
      return true;
    case Step::kWaits:
      if (driver_.is_renewing() || is_changing_routes()) return false;
      load();  // The file may have changed again meanwhile.
      return true;
    case Step::kProposes:
    case Step::kProtects: break;
  }
  if (routes_.is_busy()) return false;
  if (!routes_.outcome().fault.empty()) {
    on_route_fault(routes_.outcome().fault);
  } else if (step_ == Step::kProposes && routes_.outcome().has_clients &&
             locks_all_clients_out(proposed_, backends_of(config_.task))) {
    // The probation would miss those clients, and reject the new worker, and both lists would stay.
    answer({"its new allow has no address in common with the present one, which is admitting clients",
            "reload with the addresses of both lists first, or restart the task"});
  } else if (step_ == Step::kProposes && has_new_protection(proposed_, routes_.announced())) {
    step_ = Step::kProtects;
    follow();
  } else if (step_ == Step::kProtects && routes_.is_on_trial() && are_routes_final()) {
    follow();
  } else {
    apply();
  }
  return true;
}

void TaskReload::load() {
  const Request& request = requests_.front();
  const config::Worker& worker = config_.worker;
  result_ = {};
  config::SettingsFile::Variables variables = worker.inherited;
  // A command from another unit or from a shell must not give the worker its variables.
  if (request.variables && are_of_same_unit(*request.variables, variables)) {
    auto merged = variables_.merge(variables, *request.variables, worker.env_reload == config::EnvReload::kReplace);
    variables = std::move(merged.variables);
    if (!merged.kept.empty()) {
      result_.unapplied = "the task keeps " + config::abridged(config::joined_keys(merged.kept)) +
                          ", which its unit does not set (worker.env_reload)";
    }
  }
  has_other_variables_ = variables != worker.inherited;
  wanted_ = file_.has_file() || has_other_variables_ ? file_.load_with(variables) : file_.in_force();
  if (wanted_.is_file_spent) {
    result_.unapplied = "no setting was applied, because the file cannot be used: " + wanted_.errors.front().text;
  } else if (Result refusal = request.is_strict ? objection() : Result{}; !refusal.refusal.empty()) {
    return answer(std::move(refusal));
  }
  if (!wanted_.errors.empty()) return apply();
  if (driver_.take_token(wanted_.config.trust.token)) {
    step_ = Step::kShowsToken;
    shows_token_until_ = driver_.now() + kTokenShowingWait;
    return;
  }
  proposed_ = routes_after(file_.in_force(), wanted_);
  if (proposed_ != backends_of(wanted_.config.task) && lacks_wanted_protection()) {
    return answer({"its new auth or allow needs a restart, because its services have changed too", "restart the task"});
  }
  if (const status::WorkerTrouble* const leak = driver_.leak_of(proposed_)) {
    return answer({"its auth or allow could be bypassed: " + leak->seen, leak->fix + "; then restart the task"});
  }
  result_.changes_routes = proposed_ != backends_of(config_.task) || proposed_ != last_read_;
  // A probation that has begun keeps its length.
  if (!result_.changes_routes && wanted_.config.worker.probation == worker.probation) return apply();
  if (result_.changes_routes && wanted_.config.gossip.enabled) {
    const std::string fault = driver_.objection_of(wanted_.config.trust.token, backends_of(wanted_.config.task));
    if (!fault.empty()) return on_route_fault(fault);
  }
  step_ = driver_.is_renewing() || is_changing_routes() ? Step::kWaits : Step::kProposes;
  if (step_ == Step::kProposes) routes_.propose(proposed_);
}

void TaskReload::recheck_refusal() {
  // Only a reload command can tell which variables the unit has now.
  if (refusal_.empty() || is_busy() || has_other_variables_ || !file_.has_file()) return;
  const config::Loaded present = file_.load_with(config_.worker.inherited);
  if (!present.errors.empty() || present.config.trust.token != config_.trust.token) return;
  const config::Changes changes = changes_between(file_.in_force(), present);
  if (changes.taken.empty() && changes.for_restart.empty()) refusal_.clear();
}

bool TaskReload::lacks_wanted_protection() const {
  return has_new_protection(backends_of(wanted_.config.task), routes_.announced());
}

TaskReload::Result TaskReload::objection() const {
  if (!wanted_.errors.empty()) return {wanted_.errors.front().text};
  const std::string& backend = config_.task.services.front().backends.front();
  const std::string& new_backend = wanted_.config.task.services.front().backends.front();
  if (new_backend != backend && !backend.empty() && !wanted_.is_given("task.backend") &&
      !wanted_.is_given("task.service") && keeps_token()) {
    return {"its backend would change from `" + backend + "`, because task.backend is not set",
            "set task.backend = " + config::in_quotes(backend) +
                " and reload again; a restart under another name would fail requests until the new worker is ready"};
  }
  if (const std::vector<std::string> keys = keys_for_restart(); !keys.empty()) {
    return {config::restart_refusal(keys), config::restart_fix("task")};
  }
  if (requests_.front().renews || config_.task.attach) return {};
  std::vector<std::string> keys = changes_between(driver_.serving_settings(), wanted_, "worker.").taken;
  std::erase_if(keys, [](const std::string& key) {
    // The unit's variables are the only change that is no setting.
    return config::find_setting(key) != nullptr && key != "worker.command" && key != "worker.dir" &&
           key != "worker.env";
  });
  if (keys.empty()) return {};
  return {"worker.on_hup = \"forward\" keeps the worker, which cannot take these changes: " + config::joined_keys(keys),
          config::restart_fix("task")};
}

std::vector<std::string> TaskReload::keys_for_restart() const {
  const config::Loaded& in_force = file_.in_force();
  std::vector<std::string> keys = changes_between(in_force, wanted_).for_restart;
  // A key that comes from the token needs no restart, because the task follows its proxies' keys.
  const config::Given* const key = wanted_.value_of("gossip.key");
  const bool has_tokens_key = key != nullptr && key->is_implied && keeps_token();
  if (has_tokens_key || driver_.encrypts_with(wanted_.config.gossip)) std::erase(keys, "gossip.key");
  if (keys.empty() && !keeps_token()) keys.emplace_back("trust.token_file");
  return keys;
}

void TaskReload::on_route_fault(const std::string& fault) {
  // Even SIGHUP must not start a release without a protection that it may rely on.
  if (requests_.front().is_strict || lacks_wanted_protection())
    return answer({"its routes cannot be changed: " + fault});
  log_.error("SIGHUP: the routes stay as they are", {{"reason", fault}});
  static_cast<void>(config::take_changes(file_.in_force(), wanted_, "task."));
  proposed_ = last_read_;
  apply();
}

void TaskReload::apply() {
  if (wanted_.errors.empty()) {
    result_.applied = changes_between(file_.in_force(), wanted_).taken;
    if (requests_.front().renews && has_new_allow(proposed_, last_read_)) driver_.on_new_allow();
    last_read_ = proposed_;
    next_token_ = driver_.narrow_token(wanted_.config);
    describe_variables();
  }
  refusal_.clear();
  const bool has_news = file_.has_file() || wanted_.config.worker.inherited != config_.worker.inherited;
  driver_.on_applied(has_news && file_.take(wanted_, log_), requests_.front().renews);
  answer(std::move(result_));
}

void TaskReload::describe_variables() {
  const std::vector<std::string>& before = config_.worker.inherited;
  const config::Worker& wanted = wanted_.config.worker;
  result_.removed = task::removed_variables(before, wanted.inherited);
  if (const auto names = task::overridden_changes(before, wanted.inherited, wanted.env); !names.empty()) {
    result_.unapplied.append(result_.unapplied.empty() ? "" : "; ");
    result_.unapplied += "worker.env overrides the unit's " + config::abridged(config::joined_keys(names));
  }
}

void TaskReload::answer(Result result) {
  const Request request = std::move(requests_.front());
  requests_.pop_front();
  step_ = Step::kLoads;
  wanted_ = {};
  if (!result.refusal.empty() && !supervisor_.is_stopping()) {
    log_.error("a reload is refused, and nothing has changed", {{"reason", result.refusal}, {"fix", result.fix}});
    refusal_ = result.refusal;
    if (!driver_.is_renewing()) driver_.on_refused();
  }
  follow();
  request.done(result);
}

}  // namespace shoal::change
