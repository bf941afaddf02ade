#include "sidecar/policy/ledger.h"

#include <algorithm>
#include <optional>
#include <utility>

namespace shoal::sidecar {
namespace {

using haproxy::Totals;

// A counter's increase per reading is capped at this value, so that sums of increases fit into 32 bits.
constexpr std::uint64_t kGrowthMax = 1 << 24;
constexpr std::uint64_t kAverageWindow = 512;  // This is HAProxy's TIME_STATS_SAMPLES.
// A TCP connection on which the server sends nothing suggests a hang. But a health check from an upstream load balancer
// also connects and closes without data. So such connections count as aborts only after this many in a row, or from the
// first if the server has never sent a byte.
constexpr std::uint32_t kMuteConnectionsMin = 8;
// If the server has sent data again after a run of empty connections, tolerate a run this many times as long, up to 64
// connections.
constexpr std::uint32_t kMuteRunFactor = 4;

/// Returns `a - b`, clamped to the range from 0 to kGrowthMax.
std::uint32_t minus(std::uint64_t a, std::uint64_t b) {
  return static_cast<std::uint32_t>(std::min(a - std::min(a, b), kGrowthMax));
}

std::uint32_t half_up(std::uint64_t count) { return minus(count, count / 2); }

/// Returns each counter's increase, or nullopt if the counters were reset.
std::optional<Totals> growth_between(const Totals& from, const Totals& to) {
  Totals more;
  for (const auto field :
       {&Totals::started, &Totals::answered, &Totals::status_1xx, &Totals::status_3xx, &Totals::status_4xx,
        &Totals::status_5xx, &Totals::refused, &Totals::broken, &Totals::retries, &Totals::redispatches,
        &Totals::server_aborts, &Totals::client_aborts, &Totals::balanced, &Totals::bytes_out}) {
    if (to.*field < from.*field) return std::nullopt;
    more.*field = minus(to.*field, from.*field);
  }
  return more;
}

/// Returns the weight that the first `before` responses still have in HAProxy's average response time after `now`
/// responses. That average is a plain mean for the first kAverageWindow responses, and an exponential moving average
/// afterwards.
double weight_of_earlier(std::uint64_t before, std::uint64_t now) {
  double weight =
      static_cast<double>(std::min(before, kAverageWindow)) / static_cast<double>(std::min(now, kAverageWindow));
  double factor = 1 - 1.0 / kAverageWindow;
  for (std::uint32_t steps = minus(now, std::max(before, kAverageWindow)); steps > 0; steps /= 2) {
    if (steps % 2 == 1) weight *= factor;
    factor *= factor;
  }
  return weight;
}

}  // namespace

Tally& Tally::operator+=(const Tally& other) {
  requests += other.requests;
  for (const auto kind : kBadEndings) this->*kind += other.*kind;
  return *this;
}

void Ledger::set_base(const haproxy::CountRow& row) {
  *this = {};
  totals_ = row.totals;
  open_ = headless_ = tunnels_ = minus(row.in_flight, row.queued);
  average_ms_ = row.response_ms;
}

LedgerEntry Ledger::add(const haproxy::CountRow& row) {
  std::optional<Totals> growth = growth_between(totals_, row.totals);
  if (!growth) growth = growth_between(totals_ = {}, row.totals);
  const Totals more = growth.value_or(Totals{});
  LedgerEntry entry;
  entry.started = minus(more.started, 0);
  entry.balanced = std::min(entry.started, minus(more.balanced, 0));
  bound_ += minus(more.started, more.balanced + minus(more.retries, more.redispatches));
  entry.requests = minus(open_ + entry.started, minus(row.in_flight, row.queued));
  open_ = minus(open_ + entry.started, entry.requests);

  early_ += row.is_http ? explain_http(more, entry.requests) : explain_tcp(more, entry.requests);
  std::uint32_t left = entry.requests;
  for (const auto kind : kBadEndings) {
    left -= entry.*kind = std::min(left, early_.*kind);
    early_.*kind = std::min(open_, early_.*kind - entry.*kind);
  }
  entry.bound = std::min(bound_, std::max(entry.failures(), minus(bound_, open_)));
  bound_ -= entry.bound;
  // In TCP mode, a failed connection does not count as a response, because the server may have sent nothing.
  entry.has_answered = row.is_http ? more.heads() + more.status_1xx > 0 : entry.requests > entry.failures();
  entry.status_3xx = minus(more.status_3xx, 0);
  entry.timed = minus(more.heads() + more.status_1xx, 0);
  if (entry.timed > 0) entry.mean_ms = mean_time(row);
  totals_ = row.totals;
  return entry;
}

Tally Ledger::explain_http(const Totals& more, std::uint32_t ended) {
  headless_ = minus(headless_ + more.started, more.heads() + more.refused);
  // At least this many attempts ended without response headers. The true number is higher if some open attempts already
  // have their headers.
  const std::uint32_t headless = minus(headless_, open_);
  Tally bad;
  const std::uint32_t retry_marks = minus(more.retries + more.redispatches, 0);
  bad.retries = std::max(minus(more.redispatches, 0), half_up(retry_marks));
  if (more.broken == 0) bad.retries = std::clamp(headless, bad.retries, retry_marks);
  const std::uint32_t unanswered =
      std::clamp(minus(headless, bad.retries), half_up(minus(more.broken, 2 * more.server_aborts + retry_marks)),
                 minus(more.broken, 0));
  const std::uint32_t others = minus(headless, bad.retries + unanswered);
  headless_ = minus(headless_, bad.retries + unanswered + others);

  // An upgraded connection (a tunnel) has had its 101 response, so it is not a failure however it ends.
  const std::uint32_t tunnels = std::min(others, minus(tunnels_ + more.status_1xx, 0));
  tunnels_ = std::min(headless_, minus(tunnels_ + more.status_1xx, tunnels));
  const std::uint32_t abandoned = std::min(others - tunnels, minus(more.client_aborts, 0));
  const std::uint32_t with_head = minus(ended, more.refused + bad.retries + unanswered + tunnels + abandoned);
  const std::uint32_t late = std::min(others - tunnels - abandoned, maybe_broken_);
  maybe_broken_ = std::min(headless_, minus(maybe_broken_ + more.broken, late + unanswered));
  const std::uint32_t cut = std::min(with_head, minus(more.server_aborts, tunnels));
  bad.errors = minus(more.refused + unanswered + late + more.status_5xx + cut, 0);
  bad.aborts = abandoned + std::min(with_head, minus(more.client_aborts, 2 * abandoned + unanswered + tunnels));
  bad.status_4xx = minus(more.status_4xx, 0);
  return bad;
}

Tally Ledger::explain_tcp(const Totals& more, std::uint32_t ended) {
  Tally bad{0, minus(more.refused + more.broken, 0), minus(more.retries + more.redispatches, 0)};
  const std::uint32_t closed = minus(ended, bad.failures());
  if (more.bytes_out > 0) mute_max_ = std::max(mute_max_, mute_);
  mute_ = more.bytes_out > 0 ? 0 : minus(mute_ + closed, 0);
  const std::uint32_t excused =
      totals_.bytes_out == 0 ? 0 : std::max(kMuteConnectionsMin, kMuteRunFactor * std::min(mute_max_, 16U));
  bad.aborts = std::min(closed, std::max(minus(more.client_aborts, 0), minus(mute_, excused)));
  return bad;
}

std::uint32_t Ledger::mean_time(const haproxy::CountRow& row) {
  const double weight =
      weight_of_earlier(totals_.heads() + totals_.status_1xx, row.totals.heads() + row.totals.status_1xx);
  // HAProxy rounds its average up to whole milliseconds. The average covers 512 responses, so an error of 1 ms in it
  // becomes 512 ms when we solve for a single response. To limit that error, move our estimate of the exact average
  // only as far as the reported value requires.
  const double shown = row.response_ms;
  const double before = std::exchange(average_ms_, std::clamp(average_ms_, shown - 1, shown));
  return weight < 1
             ? static_cast<std::uint32_t>(std::clamp((average_ms_ - before * weight) / (1 - weight) + 0.5, 0.0, 1e9))
             : 0;
}

}  // namespace shoal::sidecar
