#include "status/servers/traffic_report.h"

#include <algorithm>
#include <cstdio>

#include "admin/findings.h"
#include "sidecar/rotation/ejector.h"

namespace shoal::status {
namespace {

unsigned whole_seconds(Duration time) {
  return static_cast<unsigned>((to_ms(std::max(time, Duration{})) + 999) / 1000);
}

bool is_stalled(const sidecar::Server& server) {
  return server.outlier().is_stalled() && server.traffic().waiting_since() != kNever;
}

void add_counts(Instant now, const sidecar::ServerTraffic& from, admin::Traffic& to) {
  constexpr std::size_t kBuckets = sidecar::ServerTraffic::kBuckets;
  const admin::Totals sum = to.totals.value_or(admin::Totals{});
  const sidecar::ServerTraffic::Totals& more = from.totals();
  to.totals = {sum.asked + more.asked, sum.answers + more.answers, sum.requests + more.requests,
               sum.failures + more.failures(), sum.status_4xx + more.status_4xx};
  const sidecar::Tally recent = from.recent(now);
  to.aborts = to.aborts.value_or(0) + recent.aborts;
  to.status_4xx = to.status_4xx.value_or(0) + recent.status_4xx;
  const auto waiting = static_cast<std::uint32_t>(std::min<std::uint64_t>(from.unanswered(), from.waiting()));
  if (from.is_http() && waiting > 1) to.waiting = to.waiting.value_or(0) + waiting;
  if (recent.requests > 0) {
    to.window_ms = std::max(to.window_ms, static_cast<std::uint32_t>(to_ms(from.recent_span(now))));
    to.requests += recent.requests;
    to.errors += recent.errors;
    to.retries += recent.retries;
    if (from.answered_at() != kNever) to.response_ms = std::max(to.response_ms.value_or(0), from.response_ms());
  }
  // Skip the newest bucket (age 0), because its time interval is not over yet.
  for (std::size_t age = 1; age < kBuckets; ++age) {
    const sidecar::ServerTraffic::Bucket bucket = from.bucket(now, age);
    if (bucket.requests == 0) continue;
    to.past_requests.resize(kBuckets - 1);
    to.past_failures.resize(kBuckets - 1);
    to.past_requests[kBuckets - 1 - age] += bucket.requests;
    to.past_failures[kBuckets - 1 - age] += bucket.failures;
  }
}

}  // namespace

bool is_failing(Instant now, const sidecar::Server& server) {
  return server.observed().in_rotation() && (is_stalled(server) || server.traffic().is_failing(now));
}

bool fails_clients(Instant now, const sidecar::Server& server) {
  const sidecar::Tally recent = server.traffic().recent(now);
  return is_failing(now, server) && (is_stalled(server) || recent.errors > recent.retries);
}

void TrafficReport::add(Instant now, const sidecar::Server& server) {
  add_counts(now, server.traffic(), traffic);
  const sidecar::Tally recent = server.traffic().recent(now);
  const bool is_error = !server.ejection.is_active() && fails_clients(now, server);
  char text[224];
  if (server.ejection.is_active()) {
    is_ejected = true;
    const auto why = sidecar::ejection_reason(server.ejection);
    std::snprintf(text, sizeof text, "ejected for %u s more: %.*s", whole_seconds(server.ejection.until() - now),
                  static_cast<int>(why.size()), why.view().data());
  } else if (!is_failing(now, server)) {
    const sidecar::Outlier found = server.outlier().finding(now);
    if (found == sidecar::Outlier::kNo || !server.observed().in_rotation()) return;
    is_slow = found == sidecar::Outlier::kSlow;
    const auto why = sidecar::ejection_reason(sidecar::OutlierFacts::of(found, server.outlier(), server.traffic()));
    std::snprintf(text, sizeof text, "%.*s", static_cast<int>(why.size()), why.view().data());
  } else if (is_stalled(server)) {
    traffic.unanswered = traffic.unanswered.value_or(0) + server.traffic().unanswered();
    std::snprintf(text, sizeof text, "it accepts requests and completes none: %u unanswered in %u s",
                  server.traffic().unanswered(), whole_seconds(now - server.traffic().waiting_since()));
  } else {
    std::snprintf(text, sizeof text, "it fails requests: %u errors and %u retries among its last %u", recent.errors,
                  recent.retries, recent.requests);
  }
  if (severity == admin::kError) return;
  severity = is_error ? admin::kError : admin::kWarning;
  reason = text;
}

}  // namespace shoal::status
