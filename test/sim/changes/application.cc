#include "sim/changes/application.h"

#include <algorithm>

namespace shoal::test::changes {
namespace {

constexpr Duration kResponseTime = 40ms;
constexpr Duration kLongPollTime = 20s;
constexpr Duration kServerTimeout = 60s;

}  // namespace

Worker& Application::add_worker(int host, std::uint16_t port, bool is_new) {
  return workers_.emplace_back(Worker{host, port, is_new});
}

bool Application::is_faulty(Instant now, const Worker& worker) const {
  return worker.is_new && worker.first_request_at != kNever && now >= worker.first_request_at + scenario_.fault_after;
}

bool Application::is_due_to_crash(Instant now, const Worker& worker) const {
  return scenario_.fault == Fault::kCrashes && worker.accepts && is_faulty(now, worker);
}

bool Application::has_worker(int host, std::uint16_t port, bool is_new) const {
  return std::any_of(workers_.begin(), workers_.end(), [&](const Worker& worker) {
    return worker.accepts && worker.host == host && worker.port == port && worker.is_new == is_new;
  });
}

/// On a busy site, a judge that has waited for its sidecar sees at once what it has missed. On a quiet one it cannot.
void Application::add_harm(Instant now) {
  if (is_counted || scenario_.is_busy()) harms_.push_back(now);
}

bool Application::turns_away(Instant now) {
  const bool does = has_new_options && scenario_.fault == Fault::kTurnsAway;
  if (does && !has_outage) add_harm(now);
  return does;
}

Response Application::serve(Instant now, int host, std::uint16_t port) {
  using Kind = Response::Kind;
  std::vector<Worker*> takers;
  for (Worker& worker : workers_) {
    if (worker.accepts && worker.host == host && worker.port == port) takers.push_back(&worker);
  }
  if (takers.empty()) return {Kind::kNoConnection};
  Worker& worker = *takers[rng_.below(takers.size())];
  worker.first_request_at = earlier(worker.first_request_at, now);

  // A version that hangs does so on unknown pages too.
  const bool hangs = is_faulty(now, worker) && scenario_.fault == Fault::kHangs;
  if (scenario_.has_scanner && !rng_.one_in(3) && !hangs) return {Kind::kRefusal, kResponseTime, &worker};
  if (scenario_.has_monitor && rng_.one_in(10)) return {Kind::kOk, kResponseTime, &worker};
  const bool is_broken = has_outage || rng_.below(std::uint64_t{100}) < scenario_.broken_percent;
  const bool is_long = scenario_.has_long_polls && rng_.one_in(5);
  Response response{is_broken ? Kind::kError : Kind::kOk, is_long && !is_broken ? kLongPollTime : kResponseTime};
  const Fault fault = is_faulty(now, worker) ? scenario_.fault : Fault::kNone;
  if (fault == Fault::kErrors || (has_new_options && scenario_.fault == Fault::kBreaksRoute))
    response = {Kind::kError, kResponseTime};
  if (fault == Fault::kHangs) response = {Kind::kNone, kServerTimeout};
  if (fault == Fault::kRefuses) response = {Kind::kRefusal, kResponseTime};
  if (!is_broken && response.kind != Kind::kOk) add_harm(now);
  response.worker = &worker;
  return response;
}

std::size_t Application::harm_before(Instant time) const {
  return static_cast<std::size_t>(std::lower_bound(harms_.begin(), harms_.end(), time) - harms_.begin());
}

}  // namespace shoal::test::changes
