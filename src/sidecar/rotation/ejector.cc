#include "sidecar/rotation/ejector.h"

#include <algorithm>
#include <utility>

#include "base/joined.h"
#include "haproxy/words.h"

namespace shoal::sidecar {
namespace {

// An ejection takes a failing server out of rotation for a while, and is undone if it overloads the remaining servers.
// They count as overloaded if their failure rate rises by at least kHarmMin, and the rise is unlikely to be chance (its
// log-likelihood ratio reaches kEvidenceOfOverload). They also count as overloaded if their responses take twice the
// usual time plus kDelayOfOverload. test/sim/releases checks that, with these limits, ejection adds almost no failures
// even at high load.
constexpr double kEvidenceOfOverload = 5;
constexpr double kHarmMin = 0.05;
constexpr Duration kDelayOfOverload = 400ms;
// If a server starts failing this soon after another was ejected, sticky clients may have brought the failures along. A
// much longer time would blame the clients for unrelated failures, and keep a broken server in rotation.
constexpr Duration kClientsMoveWithin = 10s;
// We assume that a backend-wide outage starts, or ends, at all servers within this time. Ejections this close to the
// start or end are kept short. test/sim/ejection checks that all servers are back within 13 s after each outage.
constexpr Duration kOutageSpread = 15s;
// A backend is in an outage when over two thirds of its servers are slow, or fail at least this fraction of their
// requests. With a much lower fraction, ordinary errors would count as an outage, and shorten the ejections of broken
// servers.
constexpr double kFailingShareInOutage = 0.45;

bool is_judged(const Server& server) { return server.gets_requests() && !server.ejection.is_active(); }

std::uint32_t whole_number(double count) { return static_cast<std::uint32_t>(std::min(count, 4e9)); }

void end_ejection(Instant now, Server& server, std::string_view why, Reporter& report) {
  server.ejection.end(now);
  report.status_changed(server);
  report.log(EventKind::kEjectionEnded, server, why);
}

}  // namespace

FixedString<255> ejection_reason(const OutlierFacts& facts) {
  const std::uint32_t requests = whole_number(facts.own.requests);
  if (facts.cause == Outlier::kStalls)
    return joined("it answered none of its last ", requests, " requests, while its peers answered");
  if (facts.cause == Outlier::kSlow)
    return joined("it is slow: its requests waited ", facts.own_ms, " ms, its peers' ", facts.peers_ms, " ms");
  return joined(facts.cause == Outlier::kAborts ? "it did not complete " : "it failed ", whole_number(facts.own.bad),
                " of ", requests, " requests, its peers ", whole_number(facts.peers.bad), " of ",
                whole_number(facts.peers.requests));
}

bool Ejector::is_on_for(Outlier cause, std::string_view backend) const {
  if (cause != Outlier::kSlow && is_on(backend)) return true;
  return cause >= Outlier::kStalls && options_.may_change_haproxy() && options_.eject.is_on_for_slow(backend);
}

BackendSample Ejector::sample(Instant now, std::span<const std::uint32_t> rows) {
  const std::string_view name = table_[rows[0]].backend.view();
  BackendSample backend;
  if (const PoolFact* const fact = catalog_.find(name)) {
    backend.hashes_urls = haproxy::is_one_of(fact->algorithm.view(), "uri url_param hash");
    backend.hashes_clients = haproxy::is_one_of(fact->algorithm.view(), "source hdr rdp-cookie");
  }
  backend.ejects_slow = is_on_for(Outlier::kSlow, name);
  if (backend.ejects_slow) backend.slow_above = options_.eject.slow_above;
  for (const std::uint32_t row : rows) {
    Server& server = table_[row];
    if (is_judged(server)) {
      server.outlier().add_to(backend, now, server.traffic());
    } else {
      server.stats->start_afresh();
    }
  }
  return backend;
}

void Ejector::follow_outage(Instant now, std::span<const std::uint32_t> rows, const BackendSample& sampled) {
  Backend& backend = backends_[table_[rows[0]].backend_number];
  // The thresholds are halved during an outage (hysteresis), so that a steady error rate does not look like a series of
  // outages.
  const double scale = backend.is_in_outage ? 0.5 : 1;
  std::uint32_t failing = 0;
  std::uint32_t ejected = 0;
  for (const std::uint32_t row : rows) {
    const Server& server = table_[row];
    if (server.ejection.is_active()) ++ejected;
    if (!is_judged(server)) continue;
    const bool is_slow = sampled.ejects_slow &&
                         server.traffic().latest().mean_ms() > scale * static_cast<double>(to_ms(sampled.slow_above));
    if (is_slow || server.outlier().failing_share(now) >= scale * kFailingShareInOutage) ++failing;
  }
  const bool is_outage = 3 * failing > 2 * sampled.servers && failing + ejected >= 2;
  if (std::exchange(backend.is_in_outage, is_outage) == is_outage) return;
  backend.pardons_until = now + kOutageSpread;
  for (const std::uint32_t row : rows) {
    EjectionState& state = table_[row].ejection;
    if (state.level(now) == 0 || now - state.began_at > kOutageSpread) continue;
    state.pardon(state.began_at);
    schedule_.plan(row);
  }
}

/// During a deployment, a bad version can have most of the servers. They then excuse each other in the comparison with
/// peers, the removal floor keeps some, and follow_outage() sees an outage. So a track record is measured against the
/// servers that have served well, and an outage counts as shared only if no server is spared.
void Ejector::follow_track_records(Instant now, std::span<const std::uint32_t> rows) {
  using Verdict = TrackRecord::Verdict;
  struct {
    bool any = false;
    bool proven = false;
  } failing, spared;
  for (const std::uint32_t row : rows) {
    Server& server = table_[row];
    if (!is_judged(server)) continue;
    const Verdict before = server.track_record.verdict();
    server.track_record.add(server.traffic().last());
    const Verdict verdict = server.track_record.verdict();
    if (verdict != before) ++verdict_changes_;
    if (verdict == Verdict::kFailed) continue;
    const bool is_good = server.outlier().health(now) == Health::kGood && !server.track_record.fails_most();
    auto& kind = is_good ? spared : failing;
    kind = {true, kind.proven || verdict == Verdict::kServedWell};
  }
  Backend& backend = backends_[table_[rows[0]].backend_number];
  const bool is_shared = failing.any && !spared.any;
  if (is_shared) backend.excuses_until = now + kOutageSpread;
  const bool blames = spared.proven && now >= backend.excuses_until && is_on(table_[rows[0]].backend.view());
  for (const std::uint32_t row : rows) {
    Server& server = table_[row];
    const bool was_just_ejected = server.ejection.level(now) == 1 && now - server.ejection.began_at < kOutageSpread;
    if (is_shared && (failing.proven || was_just_ejected)) server.track_record.excuse();
    if (!blames || server.track_record.verdict() != Verdict::kUntried || !server.track_record.fails_most()) continue;
    server.track_record.blame();
    ++verdict_changes_;
  }
}

void Ejector::lift(Instant now, const TaskRecord& task) {
  const std::uint32_t row = table_.find(task.announcement->pool, task.server.view());
  if (row == ServerTable::kNone) return;
  table_[row].track_record.excuse();
  if (!table_[row].ejection.is_active()) return;
  table_[row].ejection.lift(now);
  schedule_.plan(row);
}

void Ejector::pause_if_overloaded(Instant now, std::span<const std::uint32_t> rows, const UsualLoad& usual) {
  Backend& backend = backends_[table_[rows[0]].backend_number];
  double harm = 0;
  for (const std::uint32_t row : rows) harm += table_[row].ejection.is_active() ? table_[row].ejection.harm : 0;
  const double before = backend.since_ejection.requests;
  GroupLoad others(usual, {kEvidenceOfOverload, std::max(harm, kHarmMin), kDelayOfOverload});
  for (const std::uint32_t row : rows) {
    if (!is_judged(table_[row])) continue;
    others.add(table_[row].traffic());
    backend.since_ejection.add(TrafficSums::of(table_[row].traffic().last()));
  }
  if (backend.since_ejection.requests == before || !others.is_overloaded(backend.since_ejection)) return;
  for (const std::uint32_t row : rows) {
    EjectionState& state = table_[row].ejection;
    if (!state.is_active()) continue;
    // Wait longer before ejecting the server again if it still completes over 30% of its requests. Each ejection loses
    // requests by overloading the other servers, and gains little if this server partly works.
    const bool still_serves_many = state.cause != Outlier::kStalls && state.own.share() < 0.7;
    state.for_load.begin(now, rng_, still_serves_many ? 1min : Ejection::kFirstPause);
    schedule_.plan(row);
  }
}

bool Ejector::excuse(Instant now, const Server& server, std::span<const std::uint32_t> rows) {
  if (!server.outlier().may_blame_clients()) return false;
  EjectionPause& pause = backends_[server.backend_number].for_clients;
  const auto has_passed_them_on = [&](std::uint32_t row) {
    const EjectionState& earlier = table_[row].ejection;
    const Duration later = server.outlier().failing_since() - earlier.began_at;
    return earlier.is_active() && earlier.may_blame_clients && later > Duration{} && later < kClientsMoveWithin;
  };
  if (now >= pause.until && std::any_of(rows.begin(), rows.end(), has_passed_them_on)) {
    pause.begin(now, rng_);
    schedule_.plan_all();
  }
  return now < pause.until || server.outlier().blames_clients();
}

void Ejector::on_counters(Instant now, std::span<const std::uint32_t> rows, const UsualLoad& usual) {
  const BackendSample backend = sample(now, rows);
  follow_outage(now, rows, backend);
  follow_track_records(now, rows);
  const bool has_ejected =
      std::any_of(rows.begin(), rows.end(), [this](std::uint32_t row) { return table_[row].ejection.is_active(); });
  if (has_ejected) pause_if_overloaded(now, rows, usual);
  // With URL hashing, eject only one server at a time. A URL that always fails moves to the next server, and would get
  // the servers ejected one after another.
  bool may_propose = !(backend.hashes_urls && has_ejected);
  for (const std::uint32_t row : rows) {
    Server& server = table_[row];
    if (!is_judged(server)) continue;
    const Health before = server.outlier().health(now);
    const Outlier verdict = server.stats->outlier.judge(now, server.traffic(), backend, server.ejection.level(now) > 0);
    if (server.outlier().health(now) != before) schedule_.plan(row);
    // Eject only a server that the sidecar has decided to enable (Goal::kInRotation). Any other server would not be
    // enabled again after the ejection.
    if (verdict == Outlier::kNo || !may_propose || server.decision().goal != Goal::kInRotation) continue;
    if (!is_on_for(verdict, server.backend.view()) || (verdict == Outlier::kFails && excuse(now, server, rows)))
      continue;
    EjectionState& state = server.ejection;
    if (now < state.for_load.until) continue;
    static_cast<OutlierFacts&>(state) = OutlierFacts::of(verdict, server.outlier(), server.traffic());
    state.harm = verdict == Outlier::kSlow     ? 0
                 : verdict == Outlier::kStalls ? 1.0 / backend.servers
                                               : state.own.bad / (state.own + state.peers).requests;
    state.may_blame_clients = verdict == Outlier::kFails && server.outlier().may_blame_clients();
    state.is_proposed = true;
    schedule_.plan(row);
    may_propose = !backend.hashes_urls;
  }
}

void Ejector::eject(Instant now, Server& server, Reporter& report) {
  EjectionState& state = server.ejection;
  backends_[server.backend_number].since_ejection = {};
  state.began_at = now;
  state.may_be_cold = state.cause != Outlier::kFails && state.level(now) == 0;
  // The first ejection lasts twice as long for a slow server as for a failing server. Each time a server returns while
  // it is still slow, it delays some requests, and frequent returns would raise the 99th percentile of response times.
  state.begin(now, rng_, state.cause == Outlier::kSlow ? 2 : 1);
  if (now < backends_[server.backend_number].pardons_until) state.pardon(now);
  if (now >= backends_[server.backend_number].excuses_until) server.track_record.blame();
  server.stats->start_afresh();
  ++backends_[server.backend_number].ejections;
  report.status_changed(server);
  if (Event* const event = report.log(EventKind::kServerEjected, server, ejection_reason(state).view())) {
    event->pause = state.until() - now;
  }
}

bool Ejector::end_if_over(Instant now, Server& server, Reporter& report) const {
  const EjectionState& state = server.ejection;
  if (!state.is_active()) return false;
  const Backend& backend = backends_[server.backend_number];
  std::string_view why;
  if (now < backend.for_clients.until && state.may_blame_clients) why = "its failures have moved on with its clients";
  if (now < state.for_load.until) why = "the other servers do no better without it";
  if (!is_on_for(state.cause, server.backend.view()))
    why = state.cause == Outlier::kSlow ? "haproxy.eject_slow is off now" : "haproxy.eject is off now";
  if (now >= state.until()) why = state.is_lifted() ? "an operator has run `shoal ready`" : "its ejection time is over";
  if (why.empty()) return false;
  end_ejection(now, server, why, report);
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
    // The server is out for another reason. Forget its ejections, because it usually returns with a new worker.
    state.cancel();
  }
  return false;
}

}  // namespace shoal::sidecar
