#include "sidecar/rotation/ejector.h"

#include <algorithm>
#include <cstdio>

#include "haproxy/words.h"

namespace shoal::sidecar {
namespace {

bool is_judged(const Server& server) { return server.observed().in_rotation() && !server.ejection.is_active(); }

std::uint32_t whole_number(double count) { return static_cast<std::uint32_t>(std::min(count, 4e9)); }

}  // namespace

FixedString<127> ejection_reason(const EjectionState& state) {
  char text[128];
  if (state.cause == Outlier::kStalls) {
    std::snprintf(text, sizeof text, "it answered none of its last %u requests, while its peers answered",
                  state.own.requests);
  } else {
    std::snprintf(text, sizeof text, "it failed %u of %u requests, its peers %u of %u", state.own.errors,
                  state.own.requests, state.peers.errors, state.peers.requests);
  }
  return FixedString<127>(text);
}

bool Ejector::is_on_for(const Server& server) const {
  return inputs_.options.may_change_haproxy() && inputs_.options.eject.is_on(server.backend.view());
}

bool Ejector::floor_holds(Instant now, const Server& server, std::int64_t change) {
  const PoolShare& share = floor_.share(now, server);
  return share.answering + change >= least_staying(share.whole, inputs_.options.policy.removal_floor);
}

bool Ejector::may_eject(Instant now, const Server& server) {
  if (!is_on_for(server) || server.backend_number == ServerTable::kBackendsMax) return false;
  // Only one that would be brought back afterwards.
  const bool is_kept = server.floor.is_kept() && task_of(server, inputs_.registry) != nullptr;
  return (is_kept || goal_of(now, server, inputs_).goal == Goal::kInRotation) && floor_holds(now, server, -1);
}

void Ejector::on_counters(Instant now, std::span<const std::uint32_t> rows, Reporter& report) {
  if (rows.empty()) return;
  const PoolFact* const fact = catalog_.find(table_[rows[0]].backend.view());
  BackendSample backend;
  backend.hashes_urls = fact != nullptr && haproxy::is_one_of(fact->algorithm.view(), "uri url_param hash");
  for (const std::uint32_t row : rows) {
    Server& server = table_[row];
    if (is_judged(server)) {
      server.outlier.add_to(backend, now, server.traffic);
    } else {
      server.outlier = {};
      server.traffic.forget_unanswered();
    }
  }
  // A broken URL moves on to the next server, and would take one after the other out.
  const auto is_ejected = [this](std::uint32_t row) { return table_[row].ejection.is_active(); };
  bool has_room = !backend.hashes_urls || std::none_of(rows.begin(), rows.end(), is_ejected);
  floor_.begin_pass();
  for (const std::uint32_t row : rows) {
    Server& server = table_[row];
    if (!is_judged(server)) continue;
    const Outlier verdict = server.outlier.judge(now, server.traffic, backend, server.ejection.level(now) > 0);
    if (verdict == Outlier::kNo || !has_room || !may_eject(now, server)) continue;
    eject(now, row, verdict, report);
    has_room = !backend.hashes_urls;
  }
}

void Ejector::eject(Instant now, std::uint32_t row, Outlier why, Reporter& report) {
  Server& server = table_[row];
  EjectionState& state = server.ejection;
  const OutlierDetector& seen = server.outlier;
  state.begin(now, rng_);
  state.cause = why;
  state.own = {whole_number(seen.own().requests), whole_number(seen.own().failures)};
  state.peers = {whole_number(seen.peers().requests), whole_number(seen.peers().failures)};
  if (why == Outlier::kStalls) state.own.requests = server.traffic.unanswered();
  server.outlier = {};
  server.traffic.forget_unanswered();
  has_ejected_ = true;
  ++backends_[server.backend_number].ejections;
  floor_.begin_pass();  // It is counted again.
  schedule_.plan(row);
  report.status_changed(server);
  if (Event* const event = report.log(EventKind::kServerEjected, server, ejection_reason(state).view())) {
    event->pause = state.until() - now;
  }
}

void Ejector::begin_pass(Instant now, Reporter& report) {
  if (!has_ejected_) return;
  bool is_refilling = false;  // After a reload, when all servers are missing for a moment.
  for (std::uint32_t row = 0; row < table_.size(); ++row) {
    if (table_[row].used) backends_[table_[row].backend_number].returning = 0;
  }
  for (std::uint32_t row = 0; row < table_.size(); ++row) {
    const Server& server = table_[row];
    if (!server.used) continue;
    is_refilling = is_refilling || (server.saved.observed().in_rotation() && !server.observed().in_rotation() &&
                                    !server.floor.is_asked() && !server.retry.is_refused());
    if (server.ejection.is_ending(now) && !server.observed().in_rotation())
      ++backends_[server.backend_number].returning;
  }
  has_ejected_ = false;
  for (std::uint32_t row = 0; row < table_.size(); ++row) {
    Server& server = table_[row];
    if (!server.used || !server.ejection.is_active()) continue;
    std::uint32_t& returning = backends_[server.backend_number].returning;
    std::string_view why;
    if (now >= server.ejection.until()) {
      why = "its ejection time is over";
    } else if (!is_on_for(server)) {
      why = "haproxy.eject is off now";
    } else if (!is_refilling && !floor_holds(now, server, returning)) {
      why = "without it the backend is below haproxy.removal_floor";
    } else {
      has_ejected_ = true;
      continue;
    }
    server.ejection.end(now);
    server.ejection.has_just_ended = true;
    ++returning;
    schedule_.plan(row);
    report.status_changed(server);
    report.log(EventKind::kEjectionEnded, server, why);
  }
}

Wanted Ejector::apply(Instant now, std::uint32_t row, const Wanted& goal) {
  EjectionState& state = table_[row].ejection;
  if (!state.is_active()) return goal;
  if (is_leaving(goal.goal)) {  // If its task returns, it has another worker as a rule.
    state.cancel();
    return goal;
  }
  Wanted out;
  out.goal = Goal::kOut;
  out.changes_at = earlier(goal.changes_at, std::max(now, state.until()));
  return out;
}

}  // namespace shoal::sidecar
