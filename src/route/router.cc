#include "route/router.h"

#include <algorithm>
#include <tuple>

#include "base/safe_text.h"
#include "base/words.h"

namespace shoal::route {
namespace {

// An error message truncates the route to this length, so that the suggested fix still fits into the response.
constexpr std::size_t kShownSizeMax = 100;

std::string about(std::string_view route, std::string_view what) {
  if (route == kAnyHost) return "the default route " + std::string(what);
  const std::string_view more = route.size() > kShownSizeMax ? "... " : " ";
  return "the route " + plain_text(route.substr(0, kShownSizeMax)).append(more).append(what);
}

bool grants(const Router::Grant& verdict, std::string_view route) {
  return std::find(verdict.granted.begin(), verdict.granted.end(), route) != verdict.granted.end();
}

}  // namespace

void Router::set_rules(Rules rules) {
  rules_ = std::move(rules);
  ++rule_changes_;
  must_review_all_ = true;
}

void Router::set_lines(BackendLines lines) {
  lines_ = std::move(lines);
  must_review_all_ = true;
}

bool Router::loses_lines(std::string_view from, std::string_view to) const {
  const auto had = lines_.find(from);
  if (had == lines_.end()) return false;
  const auto gets = lines_.find(to);
  if (gets == lines_.end()) return !had->second.empty();
  return !std::includes(gets->second.begin(), gets->second.end(), had->second.begin(), had->second.end());
}

std::string Router::guard_of(const std::string& route, const std::string& backend) const {
  if (lines_.empty()) return {};
  const Entry* const entry = table_.find(route);
  if (entry != nullptr && entry->target.backend == backend) return {};
  if (entry != nullptr && loses_lines(entry->target.backend, backend)) return entry->target.backend;
  const std::string namesake = route == kAnyHost ? rules_.default_backend : backend_name_of(route);
  return loses_lines(namesake, backend) ? namesake : "";
}

void Router::set_knowledge(const Knowledge& knowledge) {
  if (std::exchange(knowledge_, knowledge) != knowledge) has_news_ = true;
}

const Router::Grant& Router::set_task(std::int64_t now_ms, TaskId id, Task task) {
  const auto [known, is_new] = tasks_.try_emplace(id);
  Claimant& claimant = known->second;
  if (!is_new && claimant.task == task) return claimant.verdict;
  if (claimant.task.backend != task.backend) leave_backend(id, claimant.task.backend);
  if (const auto backend = backends_.find(task.backend); backend != backends_.end()) backend->second.disputes.clear();
  claimant.task = std::move(task);
  store(now_ms, id, claimant, judge(now_ms, id, claimant.task));
  return claimant.verdict;
}

void Router::remove_task(TaskId id) {
  const auto known = tasks_.find(id);
  if (known == tasks_.end()) return;
  leave_backend(id, known->second.task.backend);
  unsettled_.erase(id);
  tasks_.erase(known);
}

void Router::leave_backend(TaskId id, const std::string& backend) {
  const auto known = backends_.find(backend);
  if (known == backends_.end() || known->second.tasks.erase(id) == 0) return;
  known->second.disputes.clear();
  if (!known->second.tasks.empty()) return;
  backends_.erase(known);
  has_news_ = true;
}

void Router::store(std::int64_t now_ms, TaskId id, Claimant& claimant, Grant verdict) {
  if (verdict.is_admitted) {
    backends_.try_emplace(claimant.task.backend, Backend{{}, now_ms}).first->second.tasks.insert(id);
  } else {
    leave_backend(id, claimant.task.backend);
  }
  if (verdict.waits || verdict.has_pending_options || !verdict.refusal.empty()) {
    unsettled_.insert(id);
  } else {
    unsettled_.erase(id);
  }
  claimant.verdict = std::move(verdict);
}

bool Router::is_allowed(std::string_view route) const {
  if (route == kAnyHost) return !rules_.default_backend.empty();
  return rules_.domains.empty() || is_under(host_of(route), rules_.domains);
}

bool Router::is_claimed(std::string_view route, const Backend& backend) const {
  return std::any_of(backend.tasks.begin(), backend.tasks.end(),
                     [&](TaskId id) { return grants(*verdict(id), route); });
}

Router::Claim Router::weigh(std::int64_t now_ms, TaskId id, const std::string& route, const Target& wanted) const {
  const auto refused = [&route](const std::string& why) { return Claim{Outcome::kRefused, about(route, why)}; };
  if (const auto fixed = rules_.fixed.find(route); fixed != rules_.fixed.end()) {
    if (fixed->second.backend == wanted.backend) return {Outcome::kHeld};
    return refused("leads to the backend `" + fixed->second.backend + "` by proxy.routes; change one of the two");
  }
  if (!is_allowed(route)) return refused("is not under proxy.domains; add its domain there, or change the route");
  const Entry* const entry = table_.find(route);
  const bool is_owned = entry != nullptr && !entry->is_removed();
  const bool is_own = is_owned && entry->target.backend == wanted.backend;
  const OptionSpec* const conflict = is_own ? wanted.options.conflict_with(entry->target.options) : nullptr;
  if (is_own && conflict == nullptr) return {Outcome::kHeld};
  if (const std::string guard = guard_of(route, wanted.backend); !guard.empty()) {
    return {Outcome::kGuarded, about(route, "would lose the lines of the backend `" + guard +
                                                "`; keep that name with --backend, or give `" + wanted.backend +
                                                "` the same lines in the proxy's settings")};
  }
  if (is_owned) {
    const std::string& owner = entry->target.backend;
    const auto tasks = backends_.find(owner);
    if (tasks != backends_.end() && tasks->second.tasks.size() > tasks->second.tasks.count(id)) {
      if (!is_own) {
        return refused("belongs to the backend `" + owner + "`, " +
                       (is_claimed(route, tasks->second)
                            ? "which has tasks; stop those, or join it with --backend " + owner
                            : "whose tasks no longer claim it; free it with `shoal routes --remove`"));
      }
      Claim claim = refused("has another task." + std::string(conflict->name) +
                            " in its backend's other tasks; stop those first");
      claim.bars_task = true;
      return claim;
    }
    if (may_have_unknown_tasks(now_ms, *entry)) return {Outcome::kWaits, {}, is_own};
  }
  if (!knowledge_.has_peers_routes) return {Outcome::kWaits};
  const bool lacks_room = (!is_owned && table_.live() >= kRoutesMax) ||
                          (!table_.is_owner(wanted.backend) && table_.owners() >= kBackendsMax);
  if (!lacks_room) return {Outcome::kFree};
  return refused("exceeds the limit of " + std::to_string(kRoutesMax) + " routes and " + std::to_string(kBackendsMax) +
                 " backends; remove unused ones with `shoal routes --remove`");
}

bool Router::may_have_unknown_tasks(std::int64_t now_ms, const Entry& entry) const {
  const auto named = new_owners_ms_.find(entry.target.backend);
  return !knows_tasks_of(entry) || (named != new_owners_ms_.end() && now_ms - named->second < kNewOwnerWaitMs);
}

bool Router::are_options_wanted(std::int64_t now_ms, const std::string& route, const Entry& entry) {
  const std::string_view pairs = entry.target.options.pairs();
  // A task that we have not discovered yet may have declared the entry's NAME=VALUE options, so keep them. An entry
  // without such options gets no such protection, because a proxy that runs an older shoal may just have dropped them.
  if (!pairs.empty() && may_have_unknown_tasks(now_ms, entry)) return true;
  const auto backend = backends_.find(entry.target.backend);
  if (backend == backends_.end()) return false;
  const auto declares_them = [&](TaskId id) {
    const Claimant& claimant = tasks_.find(id)->second;
    return claimant.task.declaration.options.pairs() == pairs && grants(claimant.verdict, route);
  };
  std::optional<TaskId>& witness = backend->second.disputes[route].witness;
  if (witness && declares_them(*witness)) return true;
  const std::set<TaskId>& tasks = backend->second.tasks;
  const auto found = std::find_if(tasks.begin(), tasks.end(), declares_them);
  if (found != tasks.end()) witness = *found;
  return found != tasks.end();
}

bool Router::settle_options(std::int64_t now_ms, const std::string& route, const Task& task) {
  const Entry* const entry = table_.find(route);
  const Options& wanted = task.declaration.options;
  if (entry == nullptr || entry->target.options.pairs() == wanted.pairs() || rules_.fixed.contains(route)) return true;
  if (!task.is_ready || !knowledge_.has_peers_routes || are_options_wanted(now_ms, route, *entry)) return false;
  // Proxies that see different tasks could overwrite each other's options forever. To break the tie, a proxy that has
  // already rewritten the options once gives way to options that sort after its own.
  if (const auto backend = backends_.find(task.backend); backend != backends_.end()) {
    const bool has_rewritten = std::exchange(backend->second.disputes[route].has_rewritten, true);
    if (has_rewritten && entry->target.options.pairs() > wanted.pairs()) return false;
  }
  // Keep since_ms, the time at which the backend got the route. If that time advanced, the other proxies would see a
  // later, competing claim and restore their own entry.
  const std::int64_t version = std::max(now_ms, entry->next_version());
  table_.put(route, {target_for(route, task.backend, wanted), entry->since_ms, version});
  has_news_ = true;
  return true;
}

Router::Grant Router::judge(std::int64_t now_ms, TaskId id, const Task& task) {
  Grant out;
  if (task.backend.starts_with(kReservedPrefix) || rules_.reserved.contains(task.backend)) {
    return {{}, "the proxy uses the name `" + task.backend + "` itself; choose another with --backend", false, false};
  }
  std::string wrong_option;
  static_cast<void>(task.declaration.options.checked(option_table(), &wrong_option));
  if (!wrong_option.empty()) return {{}, "the route option " + plain_text(wrong_option), false, false};
  std::vector<std::string> routes;
  for (std::string_view rest = task.declaration.routes, word; !(word = take_word(rest)).empty();) {
    const std::string wrong = parse_route(word, routes.emplace_back());
    if (wrong.empty()) continue;
    routes.pop_back();
    if (out.refusal.empty()) out.refusal = about(word, wrong);
  }
  if (task.declaration.routes.empty() && task.backend == rules_.default_backend) routes.emplace_back(kAnyHost);
  const auto target_of = [&task](const std::string& route) {
    return target_for(route, task.backend, task.declaration.options);
  };
  bool is_barred = false;
  for (const std::string& route : routes) {
    const Claim claim = weigh(now_ms, id, route, target_of(route));
    is_barred = is_barred || claim.bars_task;
    if (claim.outcome != Outcome::kGuarded) continue;
    if (out.guarded.empty()) out.refusal = claim.refusal;
    out.guarded.push_back(route);
  }
  for (const std::string& route : routes) {
    const Claim claim = weigh(now_ms, id, route, target_of(route));
    // `guarded` lists the routes that were refused because the task's backend lacks the haproxy.cfg lines that protect
    // them, such as a password check. If there are any, grant no other new route either. It would lead to the same
    // service without that protection.
    if (!out.guarded.empty() && claim.outcome != Outcome::kHeld && !claim.bars_task) continue;
    const bool takes_it = claim.outcome == Outcome::kFree && task.is_ready && !is_barred;
    if (takes_it) write(now_ms, route, target_of(route));
    if (takes_it || claim.outcome == Outcome::kHeld) {
      out.granted.push_back(route);
      if (!is_barred && !settle_options(now_ms, route, task)) out.has_pending_options = true;
    } else if (claim.outcome != Outcome::kRefused) {
      out.waits = true;
    } else if (out.refusal.empty() || claim.bars_task) {
      out.refusal = claim.refusal;
    }
  }
  out.is_admitted = !is_barred && (out.refusal.empty() || out.waits || !out.granted.empty());
  return out;
}

void Router::write(std::int64_t now_ms, std::string_view route, const Target& target) {
  const Entry* const before = table_.find(route);
  const std::int64_t version = std::max(now_ms, before == nullptr ? 0 : before->next_version());
  table_.put(route, {target, version, version});
  has_news_ = true;
}

void Router::merge(std::int64_t now_ms, std::string_view route, const Entry& theirs) {
  const Entry* const ours = table_.find(route);
  if (ours != nullptr && !theirs.is_newer_than(*ours)) return;
  const bool is_owned = ours != nullptr && !ours->is_removed();
  // Reassert our earlier entry if its backend still claims the route, and has had tasks since before the peer's entry
  // was made. Do so even if the peer's entry is a removal or names the same backend. Accepting such an entry would
  // advance since_ms, and a competing backend could then appear to have been first.
  if (is_owned && ours->since_ms < theirs.since_ms) {
    const auto owner = backends_.find(ours->target.backend);
    if (owner != backends_.end() && owner->second.has_tasks_since_ms < theirs.since_ms &&
        is_claimed(route, owner->second)) {
      table_.put(route, {ours->target, ours->since_ms, theirs.next_version()});
      return;
    }
  }
  const bool changes_owner = is_owned && ours->target != theirs.target;
  if (!table_.put(route, theirs)) return;
  if (!theirs.is_removed()) new_owners_ms_[theirs.target.backend] = now_ms;
  must_review_all_ = must_review_all_ || changes_owner;
  has_news_ = true;
}

std::string Router::remove_route(std::int64_t now_ms, std::string_view route) {
  std::string reason = objection_to_removal(route).reason;
  if (reason.empty()) write(now_ms, route, {});
  return reason;
}

Router::Objection Router::objection_to_removal(std::string_view route) const {
  const auto needed = [route](const std::string& why) { return Objection{about(route, why), true}; };
  if (rules_.fixed.contains(route)) return needed("is in proxy.routes; remove it there");
  const Entry* const entry = table_.find(route);
  if (entry == nullptr || entry->is_removed()) return {about(route, "does not exist; `shoal routes` lists all")};
  const auto claims = std::count_if(tasks_.begin(), tasks_.end(),
                                    [route](const auto& task) { return grants(task.second.verdict, route); });
  if (claims > 0) return needed("is claimed by " + std::to_string(claims) + " of the running tasks; stop them first");
  for (const TaskId id : unsettled_) {
    const Claimant& claimant = tasks_.find(id)->second;
    const std::vector<std::string>& guarded = claimant.verdict.guarded;
    if (std::find(guarded.begin(), guarded.end(), route) == guarded.end()) continue;
    return needed("is wanted by the backend `" + claimant.task.backend +
                  "`, which lacks its lines; give it those lines, or stop its tasks first");
  }
  if (!knows_tasks_of(*entry)) return {"the proxy has just started, and may not know all tasks; try again in a minute"};
  return {};
}

std::vector<Router::TaskId> Router::review(std::int64_t now_ms) {
  std::erase_if(new_owners_ms_, [now_ms](const auto& named) { return now_ms - named.second >= kNewOwnerWaitMs; });
  std::vector<TaskId> ids(unsettled_.begin(), unsettled_.end());
  if (std::exchange(must_review_all_, false)) {
    ids.clear();
    for (const auto& [id, claimant] : tasks_) ids.push_back(id);
  }
  has_news_ = false;
  std::erase_if(ids, [&](TaskId id) {
    Claimant& claimant = tasks_.find(id)->second;
    Grant verdict = judge(now_ms, id, claimant.task);
    if (verdict == claimant.verdict) return true;
    store(now_ms, id, claimant, std::move(verdict));
    return false;
  });
  return ids;
}

const Router::Grant* Router::verdict(TaskId id) const {
  const auto known = tasks_.find(id);
  return known == tasks_.end() ? nullptr : &known->second.verdict;
}

const Router::Task* Router::admitted_task(TaskId id) const {
  const auto known = tasks_.find(id);
  return known != tasks_.end() && known->second.verdict.is_admitted ? &known->second.task : nullptr;
}

Routes Router::in_force() const {
  Routes out = rules_.fixed;
  for (const auto& [route, row] : table_.rows()) {
    if (!row.entry.is_removed() && is_allowed(route) && !rules_.reserved.contains(row.entry.target.backend)) {
      out.emplace(route, row.entry.target);
    }
  }
  return out;
}

std::size_t Router::tasks_of(std::string_view backend) const {
  const auto known = backends_.find(backend);
  return known == backends_.end() ? 0 : known->second.tasks.size();
}

}  // namespace shoal::route
