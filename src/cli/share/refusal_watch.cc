#include "cli/share/refusal_watch.h"

#include "cli/share/share_answer.h"

namespace shoal::cli {
namespace {

// Sidecars count requests about once a second, so a shorter period says little about their rate.
constexpr Duration kRefusalWarningTime = 2s;
constexpr Duration kRefusalVerdictTime = 5s;
// If requests arrive at random, chance halves 20 expected requests about once in 100 times, and 40 once in 2,500 times.
constexpr double kRefusalWarningRequests = 20;
constexpr double kRefusalVerdictRequests = 40;

}  // namespace

void RefusalWatch::set_earlier_rate(const std::vector<admin::Server>& servers) {
  earlier_per_ms_ = 0;
  for (const admin::Server& server : servers) {
    if (server.pool != backend_ || !server.traffic || server.traffic->window_ms == 0) continue;
    earlier_per_ms_ += static_cast<double>(server.traffic->requests) / server.traffic->window_ms;
  }
}

void RefusalWatch::on_answer(Instant now, const admin::ShareAnswer& answer) {
  // The verdict is final, because traffic also rises and falls by itself during a long rollout.
  if (has_seen_enough()) return;
  Reading reading{now};
  bool is_complete = answer.lost.empty();
  for (const admin::SidecarShares& sidecar : answer.sidecars) {
    const admin::BackendShares* const shares = backend_at(sidecar, backend_);
    is_complete = is_complete && sidecar.error.empty();
    if (shares == nullptr) continue;
    is_complete = is_complete && shares->is_counted && !shares->is_in_maintenance && shares->waits_for.empty();
    is_stricter_ = is_stricter_ || (shares->version == answer.version && (shares->tightened || shares->limited));
    reading.counting_ids.push_back(shares->counting_id);
    for (const admin::ShareSide& side : shares->sides) reading.requests += side.requests;
  }
  if (!is_stricter_ || !is_complete) return last_.reset();
  if (last_ && last_->counting_ids == reading.counting_ids && last_->requests <= reading.requests) {
    watched_ += now - last_->at;
    reached_ += reading.requests - last_->requests;
  }
  last_ = std::move(reading);
}

double RefusalWatch::expected() const { return earlier_per_ms_ * static_cast<double>(to_ms(watched_)); }

bool RefusalWatch::has_seen_enough() const {
  return watched_ >= kRefusalVerdictTime && expected() >= kRefusalVerdictRequests;
}

bool RefusalWatch::is_suspected() const {
  return is_stricter_ && earlier_per_ms_ > 0 && 2 * static_cast<double>(reached_) <= expected();
}

bool RefusalWatch::is_likely() const {
  return watched_ >= kRefusalWarningTime && expected() >= kRefusalWarningRequests && is_suspected();
}

std::string RefusalWatch::evidence() const {
  return std::to_string(reached_) + " requests have reached the tasks, where the earlier rate would give " +
         std::to_string(static_cast<std::uint64_t>(expected()));
}

}  // namespace shoal::cli
