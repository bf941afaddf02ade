#include "sidecar/policy/stalls.h"

#include <algorithm>
#include <cmath>
#include <utility>

#include "share/comparison.h"

namespace shoal::sidecar {
namespace {

// A page opens its long polls together. Those that come this soon after the first ones belong to them.
constexpr Duration kBurstLasts = 500ms;

// Evidence is the logarithm of the odds against chance. Among four servers, seven waiting requests add up to 12.
constexpr double kStallEvidence = 12;
constexpr double kStallEvidenceOnTrial = 5;
// Long requests come in runs more often than chance would have it, however rare they are at the peers.
constexpr double kEvidencePerRequestMax = 2;

// Ten unanswered requests a second count as a flood after 3 s. Fewer than four a second never do.
constexpr double kFloodRequests = 20;
constexpr double kFloodRequestsPerSecondMax = 12;
constexpr Duration kFloodFadesIn = 5s;
constexpr std::uint32_t kEarlierAnswersMin = 10;
constexpr double kGivenUpRequests = 5;

}  // namespace

void StallEvidence::add(Instant now, const ServerTraffic& traffic, const Sample& own, const Sample& peers) {
  if (traffic.waiting_since() != waiting_since_) {
    *this = {};
    waiting_since_ = traffic.waiting_since();
    was_answering_ = traffic.recent(now).requests >= kEarlierAnswersMin;
  }
  const Duration span = now - std::exchange(read_at_, now);
  if (waiting_since_ == kNever || now - waiting_since_ < kBurstLasts) return;
  const LedgerEntry& last = traffic.last();
  started_ += last.started;
  balanced_ += own.balanced;
  lost_ += last.aborts + last.failures();
  peers_ = {peers_.balanced + peers.balanced, peers.waiting};
  const double most = kFloodRequestsPerSecondMax * static_cast<double>(to_ms(std::min<Duration>(span, 1s))) / 1000;
  flood_ = flood_ * share::fading(span, kFloodFadesIn) + std::min<double>(last.started, most);
  is_flooded_ = is_flooded_ || flood_ >= kFloodRequests;
}

bool StallEvidence::is_worse_than_peers(bool is_on_trial) const {
  if (balanced_ == 0) return false;
  // If all servers are alike, this is about the chance that a request has to wait. Each of this server's had to.
  const double waits = (peers_.waiting + balanced_ / 2) / (peers_.balanced + balanced_ / 2);
  const double evidence = balanced_ * std::min(-std::log(waits), kEvidencePerRequestMax);
  return evidence >= (is_on_trial ? kStallEvidenceOnTrial : kStallEvidence);
}

bool StallEvidence::is_given_up() const { return std::min(lost_, started_) >= kGivenUpRequests; }

}  // namespace shoal::sidecar
