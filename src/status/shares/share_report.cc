#include "status/shares/share_report.h"

#include <algorithm>
#include <array>
#include <string>

#include "base/hash.h"
#include "base/safe_text.h"
#include "haproxy/words.h"
#include "share/deployment_record.h"
#include "sidecar/rotation/rollback_watch.h"
#include "sidecar/table/former_servers.h"
#include "sidecar/tasks/shared_failure.h"
#include "sidecar/unnamed_versions.h"

namespace shoal::status {
namespace {

/// Holds one sum per side. A side is a group of tasks to which a traffic-splitting rule gives a share of the requests.
using SideSums = std::array<std::uint64_t, share::kSidesMax>;

std::uint32_t part_of(const SideSums& sums, share::Side side) {
  std::uint64_t all = 0;
  for (const std::uint64_t sum : sums) all += sum;
  return all == 0 ? 0 : static_cast<std::uint32_t>((sums[side] * share::kWhole + all / 2) / all);
}

std::string_view protocol_of(const sidecar::HaproxyInstance& proxy, const sidecar::Server& server) {
  if (!server.traffic().is_http()) return "tcp";
  const std::string& words = proxy.backends().server_options(server.backend.view()).line_text();
  const auto has = [&words](std::string_view part) { return words.find(part) != std::string::npos; };
  return has("proto h2") || has("alpn h2") || has(",h2") ? "h2" : "http";
}

class ShareReport {
 public:
  ShareReport(Instant now, const sidecar::Core& core, const WrittenBackend& file, std::string_view backend)
      : now_(now), core_(core), file_(file), backend_(backend), found_(core.shares().find(backend)) {
    if (found_ != nullptr) rule_ = found_->rule;
  }

  admin::BackendShares make(std::uint64_t start_id) {
    out_.backend = backend_;
    out_.rule = share::to_text(rule_);
    out_.counting_id = mix64(start_id + (found_ == nullptr ? 0 : found_->number)) & share::kVersionMax;
    read_proxies();
    count_tasks();
    count_servers_without_task();
    for (std::size_t side = 0; side < rule_.shares.size(); ++side) add_side(static_cast<share::Side>(side));
    add_side(share::kOthers);
    if (found_ == nullptr) return std::move(out_);
    add_notes();
    if (out_.waits_for.empty()) add_warnings();
    if (const auto previous = previous_version(core_, *found_)) out_.previous = share::tag_text(*previous);
    return std::move(out_);
  }

 private:
  void read_proxies() {
    const sidecar::Options& options = core_.options();
    for (std::size_t i = 0; i < core_.proxies(); ++i) {
      const sidecar::HaproxyInstance& proxy = core_.instance(i);
      const std::string at = "HAProxy at " + std::string(options.sockets[i].view());
      if (proxy.status().visibility() != sidecar::Visibility::kRead) {
        // Report the rule as not applied yet (`waits_for`), with two exceptions. A HAProxy that is not running gets the
        // weights when it starts, and a HAProxy without a runtime socket gets them from its configuration file.
        const bool is_in_doubt = proxy.status().visibility() != sidecar::Visibility::kGone;
        if (is_in_doubt && (proxy.session().was_up() || !options.reads_only)) out_.waits_for = at + " does not answer";
        continue;
      }
      if (!proxy.backends().may_exist(backend_)) continue;
      proxies_.push_back(&proxy);
      foreign_ = std::max(foreign_, proxy.reader().foreign_servers(backend_));
      if (const sidecar::PoolFact* const fact = proxy.backends().find(backend_)) {
        out_.algorithm = fact->algorithm.view();
        // `show stat` reports HAProxy 3.3's default algorithm, `random`, as "unknown".
        if (out_.algorithm == "unknown") out_.algorithm = "random";
        out_.has_cookie = out_.has_cookie || fact->has_cookie;
      }
      const sidecar::Server* const open = options.reads_only ? nullptr : proxy.shares().find_unsettled(backend_);
      if (open == nullptr) continue;
      out_.waits_for = at + " has not changed the server " + std::string(open->name.view()) + " yet";
      if (open->retry.is_refused()) out_.waits_for.append(": ").append(open->retry.refusal_text());
    }
    const auto& allowed = options.policy.pools;
    out_.exists = (allowed.empty() || std::find(allowed.begin(), allowed.end(), backend_) != allowed.end()) &&
                  (!proxies_.empty() || (!core_.has_read_a_table() && file_.may_exist));
    out_.is_counted = !proxies_.empty() && proxies_[0]->requests().has_counts();
    if (out_.waits_for.empty()) out_.waits_for = file_.why_without_shares;
    if (options.dry_run) out_.waits_for = "this sidecar is in dry-run mode (haproxy.dry_run)";
  }

  void count_tasks() {
    const sidecar::Registry& registry = core_.registry();
    for (std::uint32_t i = 0; i < registry.size(); ++i) {
      const sidecar::TaskRecord& task = registry[i];
      if (!task.has_server() || task.announcement->pool != backend_) continue;
      if (task.announcement->role.is_backup) {
        count_backup(task);
        continue;
      }
      const share::Side side = rule_.empty() ? share::kOthers : task.group.side;
      if (task.is_present() && !task.announcement.has_departed() && !registry.claim_of(task).is_taken()) ++tasks_[side];
      if (!proxies_.empty()) count_in_proxies(task, side);
    }
    if (!proxies_.empty()) return;
    for (const haproxy::FileServer& line : file_.servers) {
      const std::uint32_t index = registry.find_server(line.pool.view(), line.name.view());
      if (line.pool != backend_ || index == sidecar::Registry::kNone) continue;
      if (registry[index].announcement->role.is_backup) continue;
      const share::Side side = rule_.empty() ? share::kOthers : registry[index].group.side;
      healthy_[side] += registry[index].is_present() && registry[index].wish == announce::Wish::kNone ? 1 : 0;
      add_serving(registry[index], side, line.is_disabled ? 0 : line.weight);
    }
  }

  /// Counts the servers that get requests although no task claims them. If a task has left such a server for another
  /// port, the server counts for that task's version. Any other server may run any version.
  void count_servers_without_task() {
    const sidecar::Registry& registry = core_.registry();
    const bool has_known_server = std::any_of(weights_.begin(), weights_.end(), [](auto sum) { return sum > 0; });
    bool excludes_a_side = !rule_.empty() && rule_.wanted(share::kOthers) == 0;
    for (const share::Share& each : rule_.shares) excludes_a_side |= rule_.wanted(rule_.position_of(each)) == 0;
    for (const sidecar::HaproxyInstance* const proxy : proxies_) {
      const sidecar::ServerTable& table = proxy->table();
      table.each_of_backend(table.backend_number(backend_), [&](std::uint32_t row) {
        const sidecar::Server& server = table[row];
        if (server.backend != backend_ || !server.gets_requests() || server.adoption.is_foreign()) return;
        if (sidecar::task_of(server, registry) != nullptr) return;
        if (const sidecar::TaskRecord* const moved = sidecar::moved_task_of(server, registry)) {
          has_moving_task_ = true;
          return add_serving(*moved, rule_.empty() ? share::kOthers : moved->group.side, server.observed().weight);
        }
        weights_[share::kOthers] += server.observed().weight;
        add_serving_tag("");
        unknown_server_ = "HAProxy sends requests to the server " +
                          std::string(sidecar::name_in_haproxy(server, registry.server_prefix()).view()) +
                          ", whose task and version are unknown";
      });
    }
    // If no known server is in rotation, the unknown server stands in, as any version would under any rule.
    if (excludes_a_side && has_known_server && out_.waits_for.empty()) out_.waits_for = unknown_server_;
  }

  void count_backup(const sidecar::TaskRecord& task) {
    const sidecar::Server* const server = core_.instance(0).find(task);
    if (server != nullptr && server->decision().weight > 0 && !server->decision().is_idle_backup)
      ++serving_backups_[task.group.side];
  }

  void count_in_proxies(const sidecar::TaskRecord& task, share::Side side) {
    bool is_healthy = true;
    bool is_ejected = false;
    bool is_held = false;
    const sidecar::WorkerState worker = sidecar::worker_state_of(core_.registry(), task);
    bool is_failing = worker == sidecar::WorkerState::kFailing;
    for (const sidecar::HaproxyInstance* const proxy : proxies_) {
      const sidecar::Server* const server = proxy->find(task);
      const bool serves = server != nullptr && server->observed().in_rotation();
      is_healthy = is_healthy && (serves || (server != nullptr && server->is_on_standby()));
      if (serves) add_serving(task, side, server->observed().weight);
      if (serves)
        unanswered_[side] += std::max<std::uint64_t>(server->traffic().in_flight(), server->traffic().unanswered());
      is_held = is_held || (server != nullptr && server->rotation.is_held());
      has_slots_ = has_slots_ || (server != nullptr && server->slot.exists());
      if (worker == sidecar::WorkerState::kReady && server != nullptr && server->has_failed_check()) is_failing = true;
      // When an ejection (a temporary removal for errors) expires, the server stays out of rotation until its task
      // responds to the sidecar. Count the server as ejected during that wait too.
      is_ejected = is_ejected || (server != nullptr && !serves && server->ejection.level(now_) > 0 &&
                                  task.is_present() && !task.departs());
      if (server != nullptr && server->traffic().is_read() && out_.protocol.empty())
        out_.protocol = protocol_of(*proxy, *server);
    }
    ejected_[side] += is_ejected ? 1 : 0;
    healthy_[side] += is_healthy ? 1 : 0;
    failing_[side] += is_failing || (is_ejected && !is_healthy) ? 1 : 0;
    held_[side] += (is_failing || is_held) && is_healthy ? 1 : 0;
  }

  void add_serving(const sidecar::TaskRecord& task, share::Side side, std::uint32_t weight) {
    weights_[side] += weight;
    serving_[side] += weight > 0 ? 1 : 0;
    if (weight == 0 || found_ == nullptr) return;
    const std::string_view name = side < rule_.shares.size() ? rule_.shares[side].tag.view() : rule_.version_tag();
    const std::string_view value = core_.shares().tag_of(task, name);
    add_serving_tag(value.empty() ? "" : plain_text(std::string(name).append("=").append(value)));
  }

  void add_serving_tag(const std::string& tag) {
    constexpr std::size_t kTagsMax = 16;
    if (found_ == nullptr || out_.serving.size() == kTagsMax) return;
    if (std::find(out_.serving.begin(), out_.serving.end(), tag) == out_.serving.end()) out_.serving.push_back(tag);
  }

  void add_side(share::Side side) {
    admin::ShareSide& row = out_.sides.emplace_back();
    if (side != share::kOthers) row.tag = share::tag_text(rule_.shares[side]);
    row.wanted = rule_.wanted(side);
    row.possible = part_of(weights_, side);
    row.tasks = static_cast<std::uint32_t>(tasks_[side]);
    row.healthy = static_cast<std::uint32_t>(healthy_[side]);
    row.unanswered = static_cast<std::uint32_t>(unanswered_[side]);
    row.ejected = static_cast<std::uint32_t>(ejected_[side]);
    row.failing = static_cast<std::uint32_t>(failing_[side]);
    row.held = static_cast<std::uint32_t>(held_[side]);
    if (found_ == nullptr) return;
    const sidecar::SideCounters& counters = found_->counters[side];
    const share::Counts& counts = counters.counts();
    row.requests = counts.requests;
    row.failures = counts.failures;
    row.aborts = counts.aborts;
    row.status_4xx = counts.status_4xx;
    row.status_3xx = counts.status_3xx;
    row.timed = counts.timed;
    row.time_ms = counts.time_ms;
    row.crashes = counts.crashes;
    row.ejections = static_cast<std::uint32_t>(counts.ejections);
    row.cold_ejections = static_cast<std::uint32_t>(counts.cold_ejections);
    row.recent_requests = counters.recent(now_).requests;
    row.recent_failures = counters.recent(now_).failures();
  }

  void add_notes() {
    std::vector<std::string> serving = out_.serving;
    std::sort(serving.begin(), serving.end());  // Sort the tags so that all sidecars produce the same text.
    std::string receivers;
    for (const std::string& tag : serving) {
      receivers.append(receivers.empty() ? ", so that share goes to " : " and ");
      receivers.append(tag.empty() ? "the tasks without the tag" : tag);
    }
    for (const admin::ShareSide& side : out_.sides) {
      if (side.wanted == 0 || side.healthy > 0 || side.possible > 0) continue;
      std::string note = "no task with " + side.tag + " is healthy";
      if (side.tag.empty()) {
        note = "the rule leaves " + share::amount_text(side.wanted) + " to the tasks that it does not name, but " +
               (side.tasks == 0 ? "there are none" : "none of them is healthy");
      }
      out_.notes.push_back(note + receivers);
    }
    note_vacancies();
    if (!unknown_server_.empty() && out_.waits_for.empty()) out_.notes.push_back(unknown_server_);
    if (out_.notes.empty() && out_.waits_for.empty()) note_weights();
    if (tasks_[share::kUndecided] > 0) {
      out_.notes.push_back("tasks whose tags from ECS are missing (" + std::to_string(tasks_[share::kUndecided]) +
                           (serving_[share::kUndecided] > 0 ? ") get the requests" : ") are on standby"));
    }
    const auto serves = [](const admin::ShareSide& side) { return side.possible > 0; };
    if (std::count_if(out_.sides.begin(), out_.sides.end(), serves) > 1) note_algorithm();
    if (foreign_ > 0) {
      out_.notes.push_back("the backend has static servers in haproxy.cfg (" + std::to_string(foreign_) +
                           "); unless they are backups, they get requests by their own weights, outside these shares");
    }
  }

  void add_warnings() {
    const auto warn = [this](const std::string& problem, const char* fix) {
      out_.warnings.push_back(problem + "; " + fix);
      out_.problems_and_fixes.emplace_back(problem, fix);
    };
    std::uint64_t rolled_back = 0;
    std::uint64_t serving = 0;
    for (share::Side side = 0; side < share::kSidesMax; ++side) {
      if (side >= rule_.shares.size() || !found_->is_rolled_back(side)) {
        serving += serving_[side] / std::max<std::size_t>(proxies_.size(), 1);
        continue;
      }
      if (found_->is_last_rolled_back(side)) rolled_back = tasks_[side];
      if (serving_[side] + serving_backups_[side] == 0) {
        // An operator who sets shares by hand may keep a version at 0% on purpose, but a deployment never does.
        const share::DeploymentRecord record(found_->census.memory().deployment);
        if (tasks_[side] > 0 && record.packed() != 0 && !record.is_starting(rule_.shares[side]))
          out_.rolled_back_tasks.emplace_back(share::tag_text(rule_.shares[side]), tasks_[side]);
        continue;
      }
      warn(share::tag_text(rule_.shares[side]) +
               " is rolled back and still gets requests, because no other task can serve",
           "start tasks of a good version");
    }
    note_unjudged();
    if (const std::uint64_t before = found_->tasks_before_rollback(serving, rolled_back); before > 0) {
      warn("after the rollback, " + std::string(sidecar::few_tasks_text(serving, before).view()),
           "start more tasks of the good version");
    }
  }

  /// Names the version that has a share without having passed its probation, if another one could still take over.
  void note_unjudged() {
    const share::DeploymentRecord record(found_->census.memory().deployment);
    const share::Share* unjudged = nullptr;
    bool has_way_back = healthy_[share::kOthers] > 0;
    for (std::size_t side = 0; side < rule_.shares.size(); ++side) {
      if (rule_.shares[side].amount == 0) continue;
      if (record.is_unjudged(rule_.shares[side])) {
        unjudged = &rule_.shares[side];
      } else {
        has_way_back = has_way_back || healthy_[side] > 0;
      }
    }
    if (unjudged != nullptr && has_way_back) out_.unjudged = share::tag_text(*unjudged);
  }

  void note_vacancies() {
    for (share::Side side = 0; side <= share::kOthers; ++side) {
      const sidecar::SideHistory& history = found_->history.sides[side];
      const std::string name =
          side < rule_.shares.size() ? share::tag_text(rule_.shares[side]) : "the group of the others";
      if (history.successors > 0)
        out_.notes.push_back(name + " has lost tasks, and newer ones that the rule does not name take their place");
      if (history.spilled > 0)
        out_.notes.push_back(name + " has lost tasks and was overloaded, so its share spills over to idle tasks");
    }
  }

  /// Adds a note if the weights give a group of tasks more than its share plus a tolerance. The note names the group
  /// with the largest excess.
  void note_weights() {
    const admin::ShareSide* worst = nullptr;
    for (const admin::ShareSide& side : out_.sides) {
      if (side.possible <= side.wanted + share::tolerance_of(side.wanted)) continue;
      if (worst == nullptr || side.possible - side.wanted > worst->possible - worst->wanted) worst = &side;
    }
    if (worst == nullptr) return;
    out_.notes.push_back((worst->tag.empty() ? "the other tasks get " : worst->tag + " gets ") +
                         share::amount_text(worst->possible) + ", not " + share::amount_text(worst->wanted));
    if (const char* const cause = cause_of_excess(*worst)) out_.notes.back().append(": ").append(cause);
  }

  /// Returns null if the cause is unknown. REQUIRES: `side` is an element of `out_.sides`, and gets requests.
  [[nodiscard]] const char* cause_of_excess(const admin::ShareSide& side) const {
    // Rounding never gives requests to a version with 0%. Such a version serves only if shoal has made it stand in.
    if (side.wanted == 0) return "too few tasks of the chosen version can serve; mend it, or roll it back";
    if (has_slots_ && !haproxy::is_one_of(out_.algorithm, "roundrobin random"))
      return "HAProxy cannot change weights in this backend; use `balance roundrobin` or `hash-type consistent`";
    if (has_moving_task_) return "a task is changing its port, which takes a moment";
    // Rounding changes a larger weight than this by only a few percent.
    constexpr std::uint64_t kCoarseWeightMax = 16;
    const std::size_t index = side.tag.empty() ? share::kOthers : static_cast<std::size_t>(&side - out_.sides.data());
    if (weights_[index] > kCoarseWeightMax * serving_[index]) return nullptr;
    return "HAProxy's weights are 1 to 256 (less during `slowstart`); run fewer tasks on that side, or more on the "
           "other";
  }

  void note_algorithm() {
    const std::string balance = "`balance " + out_.algorithm + "` ";
    if (out_.algorithm == "leastconn") {
      const share::Side first = serving_[0] > 0 ? share::Side{0} : share::kOthers;
      out_.notes.push_back(balance + "gives these shares only while every server is busy; with few requests at a " +
                           "time all servers get the same, and " +
                           (first == 0 ? out_.sides[0].tag : std::string("the others")) + " " +
                           share::amount_text(part_of(serving_, first)));
    } else if (out_.algorithm == "first") {
      out_.notes.push_back(balance + "ignores weights: only 0% and 100% hold");
    } else if (!out_.algorithm.empty() && !haproxy::is_one_of(out_.algorithm, "roundrobin static-rr random")) {
      out_.notes.push_back(balance + "distributes hash keys, not requests: shares apply to clients or URLs");
    }
  }

  const Instant now_;
  const sidecar::Core& core_;
  const WrittenBackend& file_;
  const std::string_view backend_;
  const sidecar::BackendRule* const found_;
  share::Rule rule_;
  admin::BackendShares out_;
  // Lists the HAProxies that have the backend.
  InlineVector<const sidecar::HaproxyInstance*, sidecar::Options::kProxiesMax> proxies_;
  SideSums tasks_{}, healthy_{}, serving_{}, weights_{}, unanswered_{}, ejected_{}, failing_{}, held_{};
  SideSums serving_backups_{};
  bool has_moving_task_ = false;  // True if a task still gets requests at its former port.
  std::string unknown_server_;    // This sentence names a server that gets requests and has no task, or is empty.
  std::uint32_t foreign_ = 0;
  bool has_slots_ = false;
};

}  // namespace

admin::BackendShares report_shares(Instant now, const sidecar::Core& core, const WrittenBackend& file,
                                   std::string_view backend, std::uint64_t start_id) {
  return ShareReport(now, core, file, backend).make(start_id);
}

}  // namespace shoal::status
