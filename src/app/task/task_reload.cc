#include "app/task/task_reload.h"

#include <algorithm>
#include <set>
#include <utility>

#include "app/common/host_proxy.h"
#include "app/common/trust_settings.h"
#include "base/variables.h"
#include "config/changes.h"
#include "config/limits.h"
#include "config/text.h"
#include "route/added_protection.h"
#include "route/claims.h"

namespace shoal::app {
namespace {

// systemd sends one reload at a time, so only a script can reach this limit.
constexpr std::size_t kReloadsWaitingMax = 8;
// A proxy that takes no new token within this time is taken to be down. The proposal of the routes then reports that.
constexpr Duration kTokenShowingWait = 5s;
constexpr Duration kTokenShowingPoll = 10ms;

/// Returns true if `wanted` has a protection that `serving` may lack.
bool has_new_protection(const RouteChange::Backends& wanted, const RouteChange::Backends& serving) {
  const auto signature = [](const route::Declaration& routes) { return protection_signature(claims_of(routes)); };
  for (std::size_t i = 0; i < wanted.size(); ++i) {
    if (!wanted[i].routes.is_protected()) continue;
    if (i >= serving.size() || signature(wanted[i].routes) != signature(serving[i].routes)) return true;
  }
  return false;
}

/// A new `auth` is not judged in this way, because it is meant to stop all clients until they have logged in.
bool has_new_allow(const RouteChange::Backends& wanted, const RouteChange::Backends& before) {
  const auto lists_of = [](const RouteChange::Backends& backends) {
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

bool locks_all_clients_out(const RouteChange::Backends& wanted, const RouteChange::Backends& serving) {
  for (std::size_t i = 0; i < std::min(wanted.size(), serving.size()); ++i) {
    if (route::have_disjoint_allow(serving[i].routes, wanted[i].routes)) return true;
  }
  return false;
}

config::Changes changes_between(config::Loaded before, const config::Loaded& after, std::string_view section = {}) {
  return config::take_changes(after, before, section);
}

/// Returns the routes that the task would have if it took `wanted`. They stay as they are if its services have changed.
RouteChange::Backends routes_after(config::Loaded in_force, const config::Loaded& wanted) {
  if (wanted.errors.empty()) static_cast<void>(config::take_changes(wanted, in_force, "task."));
  return backends_of(in_force.config.task);
}

}  // namespace

TaskReload::TaskReload(const TaskParts& parts, Task task)
    : parts_(parts),
      task_(std::move(task)),
      routes_(
          parts, task_.control, [this] { return parts_.supervisor.is_serving() && !task_.is_held_out(); },
          [this] { advance(); }),
      timer_(parts.loop, [this] { advance(); }),
      last_read_(backends_of(parts.config.task)) {}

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
  RouteChange::Backends routes = backends_of(task_.settings.of(parts_.supervisor.generation()).config.task);
  const RouteChange::Backends& read = step_ == Step::kProtects ? proposed_ : last_read_;
  for (std::size_t i = 0; i < routes.size(); ++i) {
    routes[i].routes = route::with_added_protection(routes[i].routes, read[i].routes);
  }
  routes_.follow(routes, step_ != Step::kProtects && !task_.settings.is_undecided());
  narrow_token();
  // The request may have waited for a renewal that has just ended. Its answer must not come in the middle of an event.
  if (step_ == Step::kWaits && !task_.is_renewing() && !is_changing_routes()) timer_.at(parts_.loop.now());
}

void TaskReload::narrow_token() {
  if (next_token_.empty() || is_busy() || is_changing_routes() || task_.settings.is_undecided()) return;
  // After a failed reload, the task is back at routes that this token lacks.
  if (objection_of_token(next_token_, routes_.announced()).empty()) task_.gossip.trust()->take_token(next_token_);
  next_token_.clear();
}

bool TaskReload::keeps_token() const {
  const std::string& token = wanted_.config.trust.token;
  return token == parts_.config.trust.token ||
         (task_.gossip.trust() != nullptr && task_.gossip.trust()->is_own_token(token));
}

void TaskReload::advance() {
  while (!requests_.empty() && take_step()) {
  }
  follow();
}

bool TaskReload::take_step() {
  if (parts_.supervisor.is_stopping()) {
    answer({std::string(admin::kTaskIsStopping)});
    return true;
  }
  switch (step_) {
    case Step::kLoads: load(); return true;
    case Step::kShowsToken:
      if (!task_.gossip.trust()->guard().has_shown_token() && parts_.loop.now() < shows_token_until_) {
        timer_.at(parts_.loop.now() + kTokenShowingPoll);
        return false;
      }
      load();
      return true;
    case Step::kWaits:
      if (task_.is_renewing() || is_changing_routes()) return false;
      load();  // The file may have changed again meanwhile.
      return true;
    case Step::kProposes:
    case Step::kProtects: break;
  }
  if (routes_.is_busy()) return false;
  if (!routes_.outcome().fault.empty()) {
    on_route_fault(routes_.outcome().fault);
  } else if (step_ == Step::kProposes && has_new_protection(proposed_, routes_.announced())) {
    step_ = Step::kProtects;
    follow();
  } else {
    apply();
  }
  return true;
}

void TaskReload::load() {
  const Request& request = requests_.front();
  const config::Worker& worker = parts_.config.worker;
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
  const bool has_sources = task_.file.has_file() || variables != worker.inherited;
  wanted_ = has_sources ? task_.file.load_with(variables) : task_.file.in_force();
  if (wanted_.is_file_spent) {
    result_.unapplied = "no setting was applied, because the file cannot be used: " + wanted_.errors.front().text;
  } else if (Result refusal = request.is_strict ? objection() : Result{}; !refusal.refusal.empty()) {
    return answer(std::move(refusal));
  }
  if (!wanted_.errors.empty()) return apply();
  TrustDriver* const trust = task_.gossip.started() ? task_.gossip.trust() : nullptr;
  if (trust != nullptr && trust->take_token(wanted_.config.trust.token)) {
    step_ = Step::kShowsToken;
    shows_token_until_ = parts_.loop.now() + kTokenShowingWait;
    return;
  }
  proposed_ = routes_after(task_.file.in_force(), wanted_);
  if (proposed_ != backends_of(wanted_.config.task) && lacks_wanted_protection()) {
    return answer({"its new auth or allow needs a restart, because its services have changed too", "restart the task"});
  }
  if (const PortCloser::Leak* const leak = task_.closer.objection(proposed_)) {
    return answer(
        {"its auth or allow could be bypassed: " + leak->trouble.seen, leak->trouble.fix + "; then restart the task"});
  }
  result_.changes_routes = proposed_ != backends_of(parts_.config.task) || proposed_ != last_read_;
  // A probation that has begun keeps its length.
  if (!result_.changes_routes && wanted_.config.worker.probation == worker.probation) return apply();
  if (const std::string fault = objection_of_token(wanted_.config); !fault.empty() && result_.changes_routes) {
    return on_route_fault(fault);
  }
  step_ = task_.is_renewing() || is_changing_routes() ? Step::kWaits : Step::kProposes;
  if (step_ == Step::kWaits) return;
  if (locks_all_clients_out(proposed_, backends_of(parts_.config.task))) {
    return answer(
        {"its new allow has no address in common with the present one, and a client must pass both until "
         "the reload has succeeded",
         "reload with the addresses of both lists first, or restart the task"});
  }
  routes_.propose(proposed_);
}

bool TaskReload::lacks_wanted_protection() const {
  return has_new_protection(backends_of(wanted_.config.task), routes_.announced());
}

TaskReload::Result TaskReload::objection() const {
  if (!wanted_.errors.empty()) return {wanted_.errors.front().text};
  const std::string& backend = parts_.config.task.services.front().backends.front();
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
  if (requests_.front().renews || parts_.config.task.attach) return {};
  std::vector<std::string> keys =
      changes_between(task_.settings.of(parts_.supervisor.generation()), wanted_, "worker.").taken;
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
  const config::Loaded& in_force = task_.file.in_force();
  std::vector<std::string> keys = changes_between(in_force, wanted_).for_restart;
  // A key that comes from the token needs no restart, because the task follows its proxies' keys.
  const config::Given* const key = wanted_.value_of("gossip.key");
  const bool has_tokens_key = key != nullptr && key->is_implied && keeps_token();
  if (has_tokens_key || task_.gossip.encrypts_with(wanted_.config.gossip.key)) std::erase(keys, "gossip.key");
  if (keys.empty() && !keeps_token()) keys.emplace_back("trust.token_file");
  return keys;
}

void TaskReload::on_route_fault(const std::string& fault) {
  // Even SIGHUP must not start a release without a protection that it may rely on.
  if (requests_.front().is_strict || lacks_wanted_protection())
    return answer({"its routes cannot be changed: " + fault});
  parts_.log.error("SIGHUP: the routes stay as they are", {{"reason", fault}});
  static_cast<void>(config::take_changes(task_.file.in_force(), wanted_, "task."));
  proposed_ = last_read_;
  apply();
}

void TaskReload::apply() {
  if (wanted_.errors.empty()) {
    result_.applied = changes_between(task_.file.in_force(), wanted_).taken;
    if (requests_.front().renews && has_new_allow(proposed_, last_read_)) task_.on_new_allow();
    last_read_ = proposed_;
    if (task_.gossip.trust() != nullptr) next_token_ = variable_in(wanted_.config.worker.inherited, kNextTokenVariable);
    describe_variables();
  }
  refusal_.clear();
  const bool has_news = task_.file.has_file() || wanted_.config.worker.inherited != parts_.config.worker.inherited;
  if (has_news && task_.file.take(wanted_, parts_.log)) task_.gossip.settings_changed();
  task_.settings.on_reread(requests_.front().renews);
  if (!parts_.config.gossip.keyring_file.empty()) task_.gossip.reload_keys();
  answer(std::move(result_));
}

void TaskReload::describe_variables() {
  const std::vector<std::string>& before = parts_.config.worker.inherited;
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
  if (!result.refusal.empty() && !parts_.supervisor.is_stopping()) {
    parts_.log.error("a reload is refused, and nothing has changed", {{"reason", result.refusal}, {"fix", result.fix}});
    refusal_ = result.refusal;
    if (!task_.is_renewing()) task_.releases.on_refused();
  }
  follow();
  request.done(result);
}

}  // namespace shoal::app
