#include "sidecar/rotation/ejector.h"

#include <algorithm>
#include <utility>

#include "base/joined.h"
#include "haproxy/words.h"

namespace shoal::sidecar {
namespace {

bool is_judged(const Server& server) { return server.observed().in_rotation() && !server.ejection.is_active(); }

std::uint32_t whole_number(double count) { return static_cast<std::uint32_t>(std::min(count, 4e9)); }

void end_ejection(Instant now, Server& server, std::string_view why, Reporter& report) {
  server.ejection.end(now);
  report.status_changed(server);
  report.log(EventKind::kEjectionEnded, server, why);
}

}  // namespace

FixedString<255> ejection_reason(const EjectionState& state) {
  if (state.cause == Outlier::kStalls)
    return joined("it answered none of its last ", state.own.requests, " requests, while its peers answered");
  return joined("it failed ", state.own.errors, " of ", state.own.requests, " requests, its peers ", state.peers.errors,
                " of ", state.peers.requests);
}

void Ejector::on_counters(Instant now, std::span<const std::uint32_t> rows) {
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
  bool may_propose = is_on(table_[rows[0]].backend.view()) &&
                     (!backend.hashes_urls || std::none_of(rows.begin(), rows.end(), is_ejected));
  for (const std::uint32_t row : rows) {
    Server& server = table_[row];
    if (!is_judged(server)) continue;
    const Health before = server.outlier.health(now);
    const Outlier verdict = server.outlier.judge(now, server.traffic, backend, server.ejection.level(now) > 0);
    if (server.outlier.health(now) != before) schedule_.plan(row);
    // Only one that would be brought back afterwards.
    if (verdict == Outlier::kNo || !may_propose || server.decision().goal != Goal::kInRotation) continue;
    server.ejection.is_proposed = true;
    server.ejection.cause = verdict;
    schedule_.plan(row);
    may_propose = !backend.hashes_urls;
  }
}

void Ejector::eject(Instant now, Server& server, Reporter& report) {
  EjectionState& state = server.ejection;
  const OutlierDetector& seen = server.outlier;
  state.begin(now, rng_);
  state.own = {whole_number(seen.own().requests), whole_number(seen.own().failures)};
  state.peers = {whole_number(seen.peers().requests), whole_number(seen.peers().failures)};
  if (state.cause == Outlier::kStalls) state.own.requests = server.traffic.unanswered();
  server.outlier = {};
  server.traffic.forget_unanswered();
  ++ejections_[server.backend_number];
  report.status_changed(server);
  if (Event* const event = report.log(EventKind::kServerEjected, server, ejection_reason(state).view())) {
    event->pause = state.until() - now;
  }
}

bool Ejector::end_if_over(Instant now, Server& server, Reporter& report) const {
  const bool is_due = now >= server.ejection.until();
  if (!server.ejection.is_active() || (!is_due && is_on(server.backend.view()))) return false;
  end_ejection(now, server, is_due ? "its ejection time is over" : "haproxy.eject is off now", report);
  return true;
}

bool Ejector::follow_decision(Instant now, Server& server, Reporter& report) {
  EjectionState& state = server.ejection;
  const Decision& decision = server.decision();
  if (std::exchange(state.is_proposed, false) && decision.cause == Cause::kEjected) eject(now, server, report);
  if (!state.is_active()) return false;
  if (decision.cause == Cause::kEjected) {
    schedule_.plan_all_at(state.until());
  } else if (decision.rank == Rank::kEjected) {
    end_ejection(now, server, "without it the backend is below haproxy.removal_floor", report);
    return true;
  } else {
    state.cancel();  // If its task returns, it has another worker as a rule.
  }
  return false;
}

}  // namespace shoal::sidecar
