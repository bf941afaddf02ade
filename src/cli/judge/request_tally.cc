#include "cli/judge/request_tally.h"

#include <algorithm>
#include <utility>

namespace shoal::cli {
namespace {

constexpr double kFailuresLeast = 5;
// On a quiet site, this many failures suffice if no request has succeeded.
constexpr double kFailuresLeastWithoutSuccess = 3;
constexpr double kRefusalsLeast = 20;
constexpr double kRefusedPartLeast = 0.9;

}  // namespace

RequestTally RequestTally::of(const admin::Traffic& traffic) {
  return {static_cast<double>(traffic.requests), static_cast<double>(traffic.errors) + traffic.retries,
          static_cast<double>(traffic.status_4xx.value_or(0))};
}

RequestTally& RequestTally::operator+=(const RequestTally& other) {
  requests += other.requests;
  failures += other.failures;
  refusals += other.refusals;
  return *this;
}

void RequestTally::limit(double most) {
  if (requests > most) *this = {most, failure_rate() * most, refusal_rate() * most};
}

bool RequestTally::fails_most(double old_failure_rate, double part) const {
  const double own = failures - old_failure_rate * requests;
  return own >= (failures >= requests ? kFailuresLeastWithoutSuccess : kFailuresLeast) &&
         suggests_failure(old_failure_rate, part);
}

bool RequestTally::suggests_failure(double old_failure_rate, double part) const {
  // The old rate is itself an estimate. If it is high, the few requests that it leaves prove nothing.
  if (old_failure_rate > 0.5) return false;
  const double excused = old_failure_rate * requests;
  return 2 * (failures - excused) > (requests - excused) * part;
}

bool RequestTally::refuses_nearly_all(double old_refusal_rate, double part) const {
  const double excused = old_refusal_rate * requests;
  const double own = refusals - excused;
  return old_refusal_rate <= 0.5 && own >= kRefusalsLeast && own >= kRefusedPartLeast * (requests - excused) * part;
}

RequestTally RequestMeter::take(Instant now, const std::string& sidecar, const admin::Server& server) {
  began_at_ = earlier(began_at_, now);
  if (!server.traffic) return {};
  const RequestTally window = RequestTally::of(*server.traffic);
  const auto [entry, is_first] = windows_.try_emplace(sidecar + " " + server.pool + " " + server.address);
  const RequestTally last = std::exchange(entry->second, window);
  // A server that appears later than the first snapshot is new, unless its window is too long for that.
  if (is_first && server.traffic->window_ms > to_ms(now - began_at_)) return {};
  if (window.requests < last.requests || window.failures < last.failures) return {};
  const double failures = window.failures - last.failures;
  const double requests = std::max(window.requests - last.requests, failures);
  return {requests, failures, std::clamp(window.refusals - last.refusals, 0.0, requests)};
}

}  // namespace shoal::cli
