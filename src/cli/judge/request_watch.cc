#include "cli/judge/request_watch.h"

#include <algorithm>
#include <cmath>
#include <vector>

#include "admin/api_error.h"

namespace shoal::cli {
namespace {

using share::Counts;
using share::Symptom;

// test/sim/changes checks the constants below as a set.

// This many errors say nothing about a version.
constexpr double kStrayErrors = 2;
// Chance reaches this log-likelihood ratio about once in seven tries.
constexpr double kEvidenceOfChange = 2;

// A version that has served most of its requests so far must fail for this long, which rules out a moment's trouble.
constexpr Duration kFailuresLast = 8s;
// A worker may pause for this long. Its first response may take longer, because many programs load their code on
// demand.
constexpr Duration kSilenceMost = 8s;
constexpr Duration kFirstSilenceMost = 14s;
constexpr Duration kSuspiciousSilence = 3s;
constexpr int kResponseTimesMost = 4;
constexpr double kUnansweredLeast = 3;
constexpr std::uint64_t kOpenLeast = 5;

// After a return, the rejected version's last requests are counted within this time.
constexpr Duration kReturnTime = 1s;
// The old version then gets this long for this many requests.
constexpr Duration kFateWait = 8s;
constexpr double kFateRequests = 40;
// With this much evidence, the old version has failed too, even if it recovers a moment later.
constexpr double kEvidenceOfOutage = 6;

share::Outcomes errors_of(const Counts& counts) { return share::errors_without_4xx(counts); }

share::Outcomes unserved_of(const Counts& counts) {
  return part_of({counts.requests, counts.failures + counts.status_4xx}, &Counts::failures);
}

Counts counts_of(const admin::Totals& totals) {
  return {.requests = totals.requests,
          .failures = totals.failures,
          .status_4xx = totals.status_4xx,
          .timed = totals.answers};
}

}  // namespace

std::string why_no_totals(const ClusterSnapshot& snapshot) {
  for (const admin::SidecarServers& sidecar : snapshot.sidecars) {
    for (const admin::Server& server : sidecar.servers) {
      if (!server.traffic || server.traffic->totals) continue;
      return "the sidecar " + sidecar.name + ", or the member that relays its counts: " + admin::kMemberTooOld;
    }
  }
  return {};
}

Counts RequestWatch::Past::usual() const {
  Counts out = all;
  for (const Counts& later : {window, seen}) {
    const share::Outcomes own = errors_of(later);
    const bool differs = std::abs(own.bad - own.requests * errors_of(out).share()) > kStrayErrors;
    if (later.requests > out.requests || (differs && log_likelihood_ratio(own, errors_of(out)) > kEvidenceOfChange))
      out = later;
  }
  return out;
}

void RequestWatch::read(const admin::SidecarServers& sidecar, const admin::Server& server, double part, Reading& sum) {
  if (!server.traffic || !server.traffic->totals) return;
  const admin::Traffic& traffic = *server.traffic;
  const admin::Totals& totals = *traffic.totals;
  // A server that a sidecar adds while we watch has begun at 0.
  const Mark first{counting_.contains(sidecar.name) ? admin::Totals{} : totals, part};
  const std::string key = sidecar.name + " " + server.pool + " " + server.server + " " + server.address;
  const Mark last = std::exchange(marks_.try_emplace(key, first).first->second, {totals, part});
  // If the server has changed its version since the last snapshot, nobody knows whose requests those were.
  if (last.part == part) {
    sum.fresh += counts_of(totals).since(counts_of(last.totals));
    sum.asked += totals.asked - std::min(totals.asked, last.totals.asked);
  }
  sum.in_flight += server.requests_now.value_or(0);
  sum.hangs = sum.hangs || traffic.unanswered > 0U;
  sum.is_ejected = sum.is_ejected || server.state == admin::ServerState::kEjected;
  sum.past.all += counts_of(totals);
  sum.past.asked += totals.asked;
  sum.past.window += {.requests = traffic.requests,
                      .failures = std::uint64_t{traffic.errors} + traffic.retries,
                      .status_4xx = traffic.status_4xx.value_or(0)};
  if (traffic.response_ms)
    sum.past.response_time = std::max(sum.past.response_time, {std::chrono::milliseconds(*traffic.response_ms)});
}

void RequestWatch::remember(const std::string& backend, const Reading& old) {
  Past& past = pasts_[backend];
  if (past.is_final) return;
  // A sidecar that has restarted knows less than we do.
  if (old.past.all.requests >= past.all.requests) {
    past.all = old.past.all;
    past.asked = old.past.asked;
    past.window = old.past.window;
  }
  past.seen += old.fresh;
  past.response_time = std::max(past.response_time, old.past.response_time);
  past.hangs = past.hangs || old.hangs;
}

void RequestWatch::on_snapshot(Instant now, const ClusterSnapshot& snapshot, const SideOf& side_of, double part) {
  std::map<std::string, Reading> old;
  std::map<CohortKey, Reading> changed;
  const TaskTable table(snapshot);
  for (const auto& [task, row] : table.rows()) {
    for (const auto& [sidecar, server] : row.servers) {
      const Side side = side_of(task, *server);
      Reading ignored;
      read(*sidecar, *server, side == Side::kNew ? part : 0,
           side == Side::kOld   ? old[server->pool]
           : side == Side::kNew ? changed[{task, server->pool}]
                                : ignored);
    }
  }
  for (const admin::SidecarServers& sidecar : snapshot.sidecars) {
    if (sidecar.error.empty() && sidecar.doubt.empty()) counting_.insert(sidecar.name);
  }
  if (read_at_ == kNever) read_at_ = now;
  for (const auto& [backend, reading] : old) remember(backend, reading);
  for (const auto& [key, own] : changed) {
    std::string what = judge(now, key, own, old[key.second], part);
    if (casualty_ || what.empty()) continue;
    const auto is_elsewhere = [&backend = key.second](const ServerAtSidecar& each) {
      return each.server->pool != backend;
    };
    const std::vector<ServerAtSidecar>& servers = table.row(key.first).servers;
    if (std::any_of(servers.begin(), servers.end(), is_elsewhere)) what += " in the backend " + key.second;
    casualty_ = {key.first, std::move(what)};
    failed_backend_ = key.second;
  }
  if (casualty_ && read_at_ >= returned_at_) {
    since_return_.fresh += old[failed_backend_].fresh;
    since_return_.asked += old[failed_backend_].asked;
    const share::Outcomes seen = old_since_return();
    const double evidence = share::Margin{}.evidence(seen, old_before_return());
    has_old_failed_ =
        has_old_failed_ || (seen.share() > 0.5 && seen.bad > kStrayErrors && evidence >= kEvidenceOfOutage);
  }
  read_at_ = now;
}

std::string RequestWatch::judge(Instant now, const CohortKey& key, const Reading& own, const Reading& old,
                                double part) {
  auto found = cohorts_.find(key);
  const bool is_reached = own.asked + own.fresh.requests + own.in_flight > 0;
  if (found == cohorts_.end() && !is_reached) return {};
  Past& past = pasts_[key.second];
  if (found == cohorts_.end() || found->second.part != part) {
    past.is_final = true;
    const Counts usual = past.usual();
    const share::Judge judge(share::probation_criteria(usual, part), usual);
    if (found == cohorts_.end()) found = cohorts_.emplace(key, Cohort{judge}).first;
    found->second.judge = judge;
    found->second.part = part;
  }
  Cohort& cohort = found->second;
  if (is_reached) cohort.reached_at = now;
  cohort.counts += own.fresh;
  cohort.in_flight = own.in_flight;
  const Duration span = std::max<Duration>(now - read_at_, 100ms);
  cohort.judge.add({.ended = {own.fresh, old.fresh}, .span = span, .has_control = false});

  // A worker may answer a monitor, and hang on every page. The old version may never have answered some long polls.
  const auto unanswered_of = [](std::uint64_t asked, std::uint64_t answers) {
    return share::Outcomes{static_cast<double>(asked), static_cast<double>(asked) - static_cast<double>(answers)};
  };
  const double tolerated =
      share::half_as_good(part).above(std::max(0.0, unanswered_of(past.asked, past.all.timed).share()));
  const share::Outcomes fresh = unanswered_of(own.asked, own.fresh.timed);
  const bool was_silent = cohort.unanswered.bad >= kUnansweredLeast;
  cohort.unanswered = cohort.unanswered + fresh;
  if (cohort.unanswered.share() <= tolerated) {
    cohort.unanswered = {};
    cohort.silent_for = {};
  } else if (was_silent && (own.fresh.timed == 0 || fresh.share() > tolerated)) {
    cohort.silent_for += span;
  }

  const bool has_mostly_failed = cohort.judge.beyond_margin(share::Judge::Period::kStep).has_value();
  const std::optional<Symptom> symptom = cohort.judge.worse_for(has_mostly_failed ? Duration{} : kFailuresLast);
  if (symptom == Symptom::kStatus4xx) return "answers nearly all of its requests with a 4xx status";
  if (symptom) return "fails most of its requests";
  const bool is_silent = silence_of(cohort, key.second) >= (cohort.counts.timed > 0 ? kSilenceMost : kFirstSilenceMost);
  // A sidecar compares the server with its peers, and may eject it before it reports a hang. It does not allow for a
  // cold start. In TCP mode, in which nothing counts as asked, its finding is all that there is.
  const bool is_accused = own.hangs || (own.is_ejected && !old.is_ejected);
  const bool is_found = cohort.unanswered.requests > 0 ? is_accused && cohort.silent_for >= kSilenceMost
                                                       : own.hangs && cohort.counts.timed == 0;
  return (is_silent || is_found) && !old.hangs && !past.hangs ? "accepts requests and answers few or none" : "";
}

Duration RequestWatch::silence_of(const Cohort& cohort, const std::string& backend) const {
  const Past& past = pasts_.find(backend)->second;
  const Duration silence = cohort.silent_for;
  return past.response_time && !past.hangs && silence >= kResponseTimesMost * *past.response_time ? silence
                                                                                                  : Duration{};
}

void RequestWatch::on_return(Instant now, bool is_clean) {
  if (returned_at_ == kNever) returned_at_ = is_clean ? now : now + kReturnTime;
}

/// The responses to long polls from before the return prove nothing, so we count the requests that have come since.
share::Outcomes RequestWatch::old_since_return() const {
  Counts counts = since_return_.fresh;
  if (since_return_.asked > 0) counts.requests = std::min(counts.requests, since_return_.asked);
  return unserved_of(counts);
}

share::Outcomes RequestWatch::old_before_return() const {
  const Past& past = pasts_.find(failed_backend_)->second;
  const share::Outcomes all = unserved_of(past.all);
  const share::Outcomes usual = unserved_of(past.usual());
  return all.share() <= usual.share() ? all : usual;
}

RequestWatch::Fate RequestWatch::fate_of_old(Instant now) const {
  if (!casualty_) return Fate::kServes;
  if (has_old_failed_) return Fate::kFailsToo;
  if (returned_at_ == kNever) return Fate::kUnknown;
  const share::Outcomes seen = old_since_return();
  const share::Outcomes before = old_before_return();
  const bool is_mute = 2 * since_return_.fresh.timed < since_return_.asked;
  const bool has_enough = !is_mute && seen.requests >= (seen.bad == 0 ? 2 : kFateRequests);
  if (!has_enough && now - returned_at_ < kFateWait) return Fate::kUnknown;
  const bool fails = seen.share() > share::half_as_good().above(before.share()) ||
                     (seen.share() > 0.5 && share::Margin{}.evidence(seen, before) > kEvidenceOfChange);
  const Duration usual_time = pasts_.find(failed_backend_)->second.response_time.value_or(kFateWait);
  const bool hangs = is_mute && static_cast<double>(since_return_.asked) >= kUnansweredLeast &&
                     kFateWait >= kResponseTimesMost * usual_time;
  return fails || hangs ? Fate::kFailsToo : Fate::kServes;
}

bool RequestWatch::awaits_verdict() const {
  return std::any_of(cohorts_.begin(), cohorts_.end(), [](const auto& entry) {
    const Cohort& cohort = entry.second;
    // In TCP mode, a sidecar takes some seconds to tell a hang from connections that stay open.
    const bool has_only_open = cohort.counts.requests + cohort.counts.timed == 0 && cohort.in_flight >= kOpenLeast;
    return cohort.judge.has_shown(Symptom::kErrors) || cohort.judge.in_doubt() || has_only_open ||
           cohort.unanswered.bad >= kUnansweredLeast;
  });
}

std::optional<Casualty> RequestWatch::suspect() const {
  for (const auto& [key, cohort] : cohorts_) {
    if (cohort.judge.in_doubt()) return Casualty{key.first, "seems to fail more of its requests than the old version"};
    if (silence_of(cohort, key.second) >= kSuspiciousSilence) return Casualty{key.first, "seems to hang"};
  }
  return std::nullopt;
}

bool RequestWatch::sees_mostly_errors() const {
  return std::any_of(cohorts_.begin(), cohorts_.end(), [](const auto& entry) {
    const share::Outcomes errors = errors_of(entry.second.counts);
    return errors.bad > kStrayErrors && errors.share() > share::half_as_good(entry.second.part).above(0);
  });
}

bool RequestWatch::has_served(const std::string& task) const {
  return std::any_of(cohorts_.begin(), cohorts_.end(), [&task](const auto& entry) {
    const Counts& counts = entry.second.counts;
    return entry.first.first == task && std::max(counts.requests, counts.timed) > counts.failures;
  });
}

bool RequestWatch::is_reached_since(Instant time, const std::string& backend) const {
  return std::any_of(cohorts_.begin(), cohorts_.end(), [&](const auto& entry) {
    return (backend.empty() || entry.first.second == backend) && entry.second.reached_at >= time;
  });
}

}  // namespace shoal::cli
