#include "cli/judge/change_judge.h"

#include <algorithm>
#include <charconv>
#include <utility>

#include "share/comparison.h"
#include "share/rule.h"

namespace shoal::cli {
namespace {

// The old version's latest failure rate is taken over about this many requests.
constexpr double kLatestOldRequests = 20;
// Only about this many of a changed task's requests count, so that a task which served well at first and fails later
// is still noticed soon. A much smaller number would take a moment's trouble on a busy site for a broken version.
constexpr double kLatestNewRequests = 1000;

// 4xx responses count against a new version only if the old version has served this many requests successfully.
constexpr double kServedOldRequestsLeast = 10;

// These are log-likelihood ratios. Chance reaches them about once in 8,000, in 20 and in 7 tries.
constexpr double kEvidenceOfFailure = 9;
constexpr double kEvidenceOfSuspicion = 3;
constexpr double kEvidenceOfOutage = 2;

// Fewer unanswered requests than this do not prolong a probation.
constexpr std::uint64_t kAskedRequestsLeast = 5;

// We take a switch for harmless once a new task has served at least kWorkingRequestsLeast requests, and most of
// its requests have succeeded. We first wait for kSwitchEffectWithin, because new route options take a moment to apply.
constexpr double kWorkingRequestsLeast = 3;
constexpr Duration kSwitchEffectWithin = 3s;

bool is_hung_server(const admin::Server& server) { return server.traffic && server.traffic->unanswered > 0U; }

bool is_ejected_for_errors(const admin::Server& server) {
  return server.state == admin::ServerState::kEjected && server.traffic &&
         RequestTally::of(*server.traffic).failure_rate() > 0.5;
}

/// A server that hangs can be ejected before it is reported as hanging, and then gets no requests that would show it.
bool is_ejected_without_answers(const admin::Server& server) {
  return server.state == admin::ServerState::kEjected && !(server.traffic && server.traffic->response_ms);
}

std::string version_of_server(const admin::Server& server, const std::string& tag) {
  for (const auto& [name, value] : server.tags.value_or(admin::TagPairs())) {
    if (name == tag) return value;
  }
  return {};
}

}  // namespace

void ChangeJudge::on_snapshot(Instant now, const ClusterSnapshot& snapshot) {
  const TaskTable table(snapshot);
  count_requests(now, table);
  const auto has_list = [](const admin::SidecarServers& sidecar) { return sidecar.error.empty(); };
  const bool knows_servers = std::any_of(snapshot.sidecars.begin(), snapshot.sidecars.end(), has_list);
  for (auto& [name, watched] : watched_) {
    const TaskRow& row = table.row(name);
    // A task that is no member is known only through the sidecars, so their silence says nothing about it.
    if (row.member == nullptr && !knows_servers) continue;
    judge_life(now, name, row, watched);
    judge_requests(name, row, watched);
  }
  for (const auto& [name, row] : table.rows()) {
    if (!watched_.contains(name)) lives_[name] = life_of(row);
  }
}

void ChangeJudge::watch(const std::string& task, double part) { watched_[task].part = part; }

void ChangeJudge::begin_again() {
  for (auto& [name, watched] : watched_) watched = {watched.part, watched.was_healthy, kNever, {}};
  casualty_.reset();
}

void ChangeJudge::on_switch(Instant now) { switch_ = Switch{now, old_versions_}; }

void ChangeJudge::distrust_history() {
  for (auto& [key, old] : old_versions_) old = {{}, old.latest};
}

bool ChangeJudge::awaits_answer() const {
  for (const auto& [name, watched] : watched_) {
    if (watched.is_asked && !watched.has_answered) return true;
    for (const auto& [backend, tally] : watched.requests) {
      const bool has_only_failed = tally.requests > 0 && tally.failures >= tally.requests;
      if (has_only_failed && tally.requests < kAskedRequestsLeast) return true;
    }
    for (const auto& [backend, silence] : watched.silences) {
      if (silence.has_begun()) return true;
    }
    for (const auto& [backend, spell] : watched.spells) {
      if (spell.has_begun()) return true;
    }
  }
  return false;
}

bool ChangeJudge::has_seen_requests(const std::string& task) const {
  const auto found = watched_.find(task);
  const auto has_some = [](const auto& entry) { return entry.second.requests > entry.second.failures; };
  return found != watched_.end() && std::any_of(found->second.requests.begin(), found->second.requests.end(), has_some);
}

bool ChangeJudge::has_been_reached(const std::string& task) const {
  const auto found = watched_.find(task);
  return found != watched_.end() && found->second.is_reached;
}

bool ChangeJudge::suspects_a_task() const {
  for (const auto& [name, watched] : watched_) {
    for (const auto& [backend, tally] : watched.requests) {
      if (best_old_version(backend).evidence_against(tally) >= kEvidenceOfSuspicion) return true;
    }
  }
  return false;
}

bool ChangeJudge::misses_requests(const std::string& backend) const {
  if (!switch_) return false;
  const auto old = switch_->before.find({backend, std::nullopt});
  if (old == switch_->before.end() || !old->second.is_busy) return false;
  return !switch_->reached.contains(backend);
}

bool ChangeJudge::sees_mostly_errors() const {
  for (const auto& [name, watched] : watched_) {
    for (const auto& [backend, tally] : watched.requests) {
      if (tally.fails_most(0, watched.part)) return true;
    }
  }
  return false;
}

void ChangeJudge::forget(const std::string& task) {
  watched_.erase(task);
  if (casualty_ && casualty_->task == task) casualty_.reset();
}

ChangeJudge::Life ChangeJudge::life_of(const TaskRow& row) {
  using State = admin::ServerState;
  Life life;
  bool is_kept_out = false;
  const auto take_tags = [&life](const admin::TagPairs& tags) {
    for (const auto& [name, value] : tags) {
      if (name == admin::kFailureTag) life.failure = value;
      if (name == share::kCrashesTag) life.crashes = value;
    }
  };
  for (const ServerAtSidecar& each : row.servers) {
    const admin::Server& server = *each.server;
    if (server.state == State::kGone) continue;
    life.runs = true;
    life.is_healthy = life.is_healthy || server.state == State::kServing || server.state == State::kStandby;
    // A list with a doubt, as when HAProxy is not running, says nothing about the task.
    is_kept_out = is_kept_out || !each.sidecar->doubt.empty() || server.by_hand || server.is_backend_in_maintenance;
    if (server.tags && row.member == nullptr) take_tags(*server.tags);
  }
  life.is_unhealthy = life.runs && !life.is_healthy && !is_kept_out;
  if (row.member == nullptr) return life;
  take_tags(row.member->tags);
  // Gossip can wrongly declare a task failed, so the task counts as running while a sidecar finds it healthy.
  life.runs = row.member->status == admin::MemberState::kAlive ||
              (row.member->status == admin::MemberState::kFailed && life.is_healthy);
  return life;
}

void ChangeJudge::OldVersion::add_server(const admin::Server& server, const RequestTally& fresh) {
  if (server.traffic) {
    window += RequestTally::of(*server.traffic);
    response_ms = std::max(response_ms, server.traffic->response_ms.value_or(0));
    has_waiting = has_waiting || server.traffic->waiting >= Silence::kRequestsLeast;
  }
  latest += fresh;
  hangs = hangs || is_hung_server(server);
  is_ejected = is_ejected || is_ejected_for_errors(server) || is_ejected_without_answers(server);
}

void ChangeJudge::OldVersion::update(const OldVersion& seen) {
  // After a switch the old version gets no more requests. We keep the last window that had enough of them.
  if (seen.window.requests >= std::min(window.requests, kLatestOldRequests)) window = seen.window;
  (latest += seen.latest).limit(kLatestOldRequests);
  is_busy = seen.window.requests >= kLatestOldRequests && latest.requests >= kAskedRequestsLeast;
  response_ms = std::max(response_ms, seen.response_ms);
  has_waiting = seen.window.requests > 0 || seen.has_waiting ? seen.has_waiting : has_waiting;
  hangs = hangs || seen.hangs;
  is_ejected = is_ejected || seen.is_ejected;
  is_unhealthy = is_unhealthy || seen.is_unhealthy;
}

double ChangeJudge::OldVersion::failure_rate() const { return std::max(window.failure_rate(), latest.failure_rate()); }

double ChangeJudge::OldVersion::evidence_against(const RequestTally& changed) const {
  const auto outcomes = [](const RequestTally& tally) {
    return share::Outcomes{tally.requests, std::min(tally.failures, tally.requests)};
  };
  // The window still has the successes from before an outage that has begun of late.
  const share::Outcomes old = outcomes(window);
  if (outcomes(latest).good() < 0.5 && latest.requests >= kAskedRequestsLeast) return 0;
  if (share::Margin{}.evidence(outcomes(latest), old) > kEvidenceOfOutage) return 0;
  const share::Outcomes own = outcomes(changed);
  if (own.bad < kAskedRequestsLeast || 2 * (1 - own.share()) >= 1 - old.share()) return 0;
  return share::log_likelihood_ratio(own, old);
}

/// Returns all old tasks together, unless one of their versions has served enough requests, and has done better.
ChangeJudge::OldVersion ChangeJudge::best_old_version(const std::string& backend) const {
  const OldVersions& versions = switch_ && !switch_->working.contains(backend) ? switch_->before : old_versions_;
  OldVersion best;
  for (auto it = versions.lower_bound({backend, {}}); it != versions.end() && it->first.first == backend; ++it) {
    const OldVersion& each = it->second;
    const bool works = each.window.requests >= kLatestOldRequests && !each.hangs && !each.is_ejected;
    if (!it->first.second || (works && each.failure_rate() <= best.failure_rate())) best = each;
  }
  return best;
}

void ChangeJudge::count_own_requests(Instant now, const TaskRow& row, Watched& watched) {
  struct Seen {
    std::uint32_t waiting = 0;
    std::uint64_t in_flight = 0;
    bool has_answered = false;
    RequestTally fresh;
  };
  std::map<std::string, Seen> by_backend;
  for (const auto& [sidecar, server] : row.servers) {
    const RequestTally fresh = meter_.take(now, sidecar->name, *server);
    watched.is_asked |= server->requests.value_or(0) >= kAskedRequestsLeast;
    watched.has_answered |= server->traffic && server->traffic->response_ms.has_value();
    (watched.requests[server->pool] += fresh).limit(kLatestNewRequests);
    Seen& seen = by_backend[server->pool];
    if (server->traffic) seen.waiting += server->traffic->waiting.value_or(0);
    seen.has_answered |= fresh.requests > fresh.failures;
    seen.fresh += fresh;
    seen.in_flight += server->requests_now.value_or(0);
  }
  for (const auto& [backend, seen] : by_backend) {
    watched.is_reached |= seen.fresh.requests > 0 || seen.in_flight > 0;
    watched.silences[backend].update(now, seen.waiting, seen.has_answered);
    watched.spells[backend].update(now, seen.fresh, best_old_version(backend).failure_rate(), watched.part);
  }
  if (!switch_ || now - switch_->at < kSwitchEffectWithin) return;
  for (const auto& [backend, seen] : by_backend) {
    if (seen.fresh.requests > 0 || seen.in_flight > 0) switch_->reached.insert(backend);
  }
  for (const auto& [backend, tally] : watched.requests) {
    const double served = tally.requests - tally.failures;
    if (served >= kWorkingRequestsLeast && served > tally.failures) switch_->working.insert(backend);
  }
}

void ChangeJudge::count_requests(Instant now, const TaskTable& table) {
  OldVersions seen;
  for (const auto& [name, row] : table.rows()) {
    if (const auto watched = watched_.find(name); watched != watched_.end()) {
      count_own_requests(now, row, watched->second);
      continue;
    }
    const Life life = life_of(row);
    const auto before = lives_.find(name);
    for (const auto& [sidecar, server] : row.servers) {
      const RequestTally fresh = meter_.take(now, sidecar->name, *server);
      if (server->state == admin::ServerState::kGone) continue;
      if (!version_tag_.empty())
        seen[{server->pool, version_of_server(*server, version_tag_)}].add_server(*server, fresh);
      OldVersion& old = seen[{server->pool, std::nullopt}];
      old.add_server(*server, fresh);
      // Only a task that turns unhealthy while we watch suggests a common cause.
      const bool has_turned = life.is_unhealthy && before != lives_.end() && before->second.is_healthy;
      old.is_unhealthy = old.is_unhealthy || (has_turned && !watched_.empty());
    }
  }
  for (const auto& [key, now_seen] : seen) old_versions_[key].update(now_seen);
}

void ChangeJudge::judge_life(Instant now, const std::string& name, const TaskRow& row, Watched& watched) {
  const Life life = life_of(row);
  const Life last = std::exchange(lives_.try_emplace(name, life).first->second, life);
  std::uint32_t crashes = 0;
  std::from_chars(life.crashes.data(), life.crashes.data() + life.crashes.size(), crashes);
  const bool is_old_news = life.runs && watched.old_crashes > 0 && crashes <= watched.old_crashes;
  if (!is_old_news && !life.failure.empty() && life.failure != last.failure) {
    const std::string how = life.failure.substr(0, life.failure.rfind(" @"));
    return report(Casualty::Kind::kCrashed, name, "has failed: its worker " + how);
  }
  if (!is_old_news && !life.crashes.empty() && life.crashes != last.crashes) {
    return report(Casualty::Kind::kCrashed, name, "has failed: its worker has crashed");
  }
  if (!life.runs && last.runs) return report(Casualty::Kind::kEnded, name, "has disappeared from the cluster");
  const auto is_common = [this](const ServerAtSidecar& each) {
    return old_versions_[{each.server->pool, std::nullopt}].is_unhealthy;
  };
  watched.was_healthy = watched.was_healthy || last.is_healthy;
  const bool counts =
      watched.was_healthy && life.is_unhealthy && std::none_of(row.servers.begin(), row.servers.end(), is_common);
  watched.unhealthy_since = counts ? earlier(watched.unhealthy_since, now) : kNever;
  if (!counts || now - watched.unhealthy_since < kUnhealthyTime) return;
  for (const ServerAtSidecar& each : row.servers) {
    if (each.server->state == admin::ServerState::kGone) continue;
    const std::string& why = each.server->reason;
    return report(Casualty::Kind::kUnhealthy, name, "is no longer healthy" + (why.empty() ? "" : ": " + why));
  }
}

void ChangeJudge::judge_requests(const std::string& name, const TaskRow& row, const Watched& watched) {
  for (const auto& [backend, tally] : watched.requests) {
    const OldVersion old = best_old_version(backend);
    if (tally.fails_most(old.failure_rate(), watched.part)) {
      return report(Casualty::Kind::kFailsRequests, name, "fails most of its requests");
    }
    if (old.evidence_against(tally) >= kEvidenceOfFailure) {
      return report(Casualty::Kind::kFailsRequests, name, "fails most of its requests, and more than the old version");
    }
    // The old version must have shown that the clients' requests can be served at all.
    if (old.window.requests - old.window.failures - old.window.refusals >= kServedOldRequestsLeast &&
        tally.refuses_nearly_all(std::max(old.window.refusal_rate(), old.latest.refusal_rate()), watched.part)) {
      return report(Casualty::Kind::kFailsRequests, name, "answers nearly all of its requests with a 4xx status");
    }
  }
  for (const auto& [backend, spell] : watched.spells) {
    if (spell.is_conclusive()) return report(Casualty::Kind::kFailsRequests, name, "fails most of its requests");
  }
  for (const auto& [backend, silence] : watched.silences) {
    const OldVersion old = best_old_version(backend);
    const bool is_prompt = old.window.requests >= Silence::kRequestsLeast && !old.has_waiting && !old.hangs;
    if (is_prompt && silence.is_hang(std::chrono::milliseconds(old.response_ms)))
      return report(Casualty::Kind::kFailsRequests, name, "accepts requests and answers none");
  }
  for (const ServerAtSidecar& each : row.servers) {
    const OldVersion old = best_old_version(each.server->pool);
    // An ejected server gets no further requests by which we could judge it. Its sidecar has compared it with its
    // peers.
    if (watched.part == 1 && is_ejected_for_errors(*each.server) && !old.is_ejected) {
      return report(Casualty::Kind::kFailsRequests, name,
                    "fails most of its requests in the backend " + each.server->pool);
    }
    if (watched.part == 1 && is_ejected_without_answers(*each.server) && !old.is_ejected && !old.hangs) {
      return report(Casualty::Kind::kFailsRequests, name, "has been ejected from the backend " + each.server->pool);
    }
    if (is_hung_server(*each.server) && !old.hangs) {
      return report(Casualty::Kind::kFailsRequests, name, "accepts requests and answers none");
    }
  }
}

void ChangeJudge::report(Casualty::Kind kind, const std::string& task, std::string what) {
  if (!casualty_) casualty_ = {kind, task, std::move(what)};
}

}  // namespace shoal::cli
