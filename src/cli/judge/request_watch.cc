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
constexpr std::uint64_t kUnansweredLeast = 3;

// After a return, the rejected version's last requests are counted within this time.
constexpr Duration kReturnTime = 1s;
// The old version then gets this long for this many requests.
constexpr Duration kFateWait = 8s;
constexpr std::uint64_t kFateRequests = 40;

share::Outcomes errors_of(const Counts& counts) { return part_of(counts, &Counts::failures); }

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
  if (returned_at_ != kNever && read_at_ >= returned_at_ + kReturnTime) {
    since_return_.fresh += old[failed_backend_].fresh;
    since_return_.asked += old[failed_backend_].asked;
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
    Counts usual = past.usual();
    usual.timed = 0;
    const share::Judge judge(share::probation_criteria(usual, part), usual);
    if (found == cohorts_.end()) found = cohorts_.emplace(key, Cohort{judge}).first;
    found->second.judge = judge;
    found->second.part = part;
  }
  Cohort& cohort = found->second;
  if (is_reached) cohort.reached_at = now;
  cohort.counts += own.fresh;
  cohort.unanswered = own.fresh.timed > 0 ? 0 : cohort.unanswered + own.asked;
  share::Sample sample{.ended = {own.fresh, old.fresh},
                       .new_in_flight = cohort.unanswered,
                       .span = std::max<Duration>(now - read_at_, 100ms),
                       .has_control = false};
  // Without an answer, a request can only have failed or been given up.
  if (own.fresh.timed == 0)
    sample.ended.new_side.aborts = own.fresh.requests - std::min(own.fresh.requests, own.fresh.failures);
  cohort.judge.add(sample);

  const bool has_mostly_failed = cohort.judge.beyond_margin(share::Judge::Period::kStep).has_value();
  const std::optional<Symptom> symptom = cohort.judge.worse_for(has_mostly_failed ? Duration{} : kFailuresLast);
  if (symptom == Symptom::kStatus4xx) return "answers nearly all of its requests with a 4xx status";
  if (symptom) return "fails most of its requests";
  const bool is_silent = silence_of(cohort, key.second) >= (cohort.counts.timed > 0 ? kSilenceMost : kFirstSilenceMost);
  // A server that hangs can be ejected before it is reported as hanging, and then gets no requests that would show it.
  const bool is_out = own.is_ejected && !old.is_ejected && cohort.unanswered >= kUnansweredLeast;
  return (own.hangs || is_silent || is_out) && !old.hangs && !past.hangs ? "accepts requests and answers none" : "";
}

Duration RequestWatch::silence_of(const Cohort& cohort, const std::string& backend) const {
  const Past& past = pasts_.find(backend)->second;
  const Duration silence = cohort.judge.pace().stalled_for();
  return past.response_time && !past.hangs && silence >= kResponseTimesMost * *past.response_time ? silence
                                                                                                  : Duration{};
}

RequestWatch::Fate RequestWatch::fate_of_old(Instant now) const {
  if (!casualty_) return Fate::kServes;
  if (returned_at_ == kNever) return Fate::kUnknown;
  const bool is_late = now - returned_at_ >= kReturnTime + kFateWait;
  const Past& past = pasts_.find(failed_backend_)->second;
  const auto bad_of = [](const Counts& some) {
    return errors_of({.requests = some.requests, .failures = some.failures + some.status_4xx});
  };
  // The responses to long polls from before the return prove nothing, so we count the requests that have come since.
  Counts counts = since_return_.fresh;
  if (since_return_.asked > 0) counts.requests = std::min(counts.requests, since_return_.asked);
  const share::Outcomes outcomes = bad_of(counts);
  // The shorter periods may include the start of the outage.
  const share::Outcomes before = std::min(bad_of(past.all), bad_of(past.usual()),
                                          [](const auto& a, const auto& b) { return a.share() < b.share(); });
  const bool fails = outcomes.share() > share::half_as_good().above(before.share()) ||
                     (outcomes.share() > 0.5 && share::Margin{}.evidence(outcomes, before) > kEvidenceOfChange);
  const bool has_enough = counts.timed > 0 && counts.requests >= (outcomes.bad == 0 ? 2 : kFateRequests);
  if (!is_late && !has_enough) return Fate::kUnknown;
  const bool hangs = counts.timed == 0 && since_return_.asked >= kUnansweredLeast &&
                     kFateWait >= kResponseTimesMost * past.response_time.value_or(kFateWait);
  return fails || hangs ? Fate::kFailsToo : Fate::kServes;
}

bool RequestWatch::awaits_verdict() const {
  return std::any_of(cohorts_.begin(), cohorts_.end(), [](const auto& entry) {
    const Cohort& cohort = entry.second;
    return cohort.judge.has_shown(Symptom::kErrors) || cohort.judge.in_doubt() || cohort.unanswered >= kUnansweredLeast;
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
    return entry.first.first == task && errors_of(entry.second.counts).good() > 0;
  });
}

bool RequestWatch::is_reached_since(Instant time, const std::string& backend) const {
  return std::any_of(cohorts_.begin(), cohorts_.end(), [&](const auto& entry) {
    return (backend.empty() || entry.first.second == backend) && entry.second.reached_at >= time;
  });
}

}  // namespace shoal::cli
