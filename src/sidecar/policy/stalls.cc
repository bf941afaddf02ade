#include "sidecar/policy/stalls.h"

#include <algorithm>
#include <cmath>
#include <utility>

#include "share/comparison.h"

namespace shoal::sidecar {
namespace {

// A web page opens several long polls at once. Requests that arrive this soon after the first unanswered requests are
// taken as part of the same burst, and are not evidence of a hang. A longer time would delay the detection of every
// hang.
constexpr Duration kBurstLasts = 500ms;

// Evidence of a hang is -ln(p), where p is the probability that the requests all wait by chance. So 12 means about 1 in
// 160,000, and 5 about 1 in 150. With four servers, these thresholds take seven and three waiting requests. The lower
// threshold applies to a server that was recently ejected from rotation ("on trial").
constexpr double kStallEvidence = 12;
constexpr double kStallEvidenceOnTrial = 5;
// The evidence from one request is capped, because long requests tend to arrive in clusters, even if they are rare at
// the other servers. With this cap, reaching kStallEvidence takes at least six requests.
constexpr double kEvidencePerRequestMax = 2;

// A "flood" is a sustained stream of unanswered requests, and counts as a hang. With these three values, ten requests
// per second are a flood after 3 s, and fewer than four per second never are. The cap per second keeps a single burst
// of long polls from counting.
constexpr double kFloodRequests = 20;
constexpr double kFloodRequestsPerSecondMax = 12;
constexpr Duration kFloodFadesIn = 5s;
// A server counts as having worked before the hang if it finished this many requests in the preceding 10 to 20 s. With
// a much lower number, a new server that mainly receives long polls would seem to have stopped responding.
constexpr std::uint32_t kEarlierAnswersMin = 10;
// A server looks hung once this many requests were aborted or failed, and as many new requests have arrived. One or two
// could be clients that merely reopen their long polls.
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
  // `waits` estimates the probability that a request has to wait if all servers are alike. It is the fraction of all
  // requests that are waiting, with this server's requests counted at half weight. All `balanced_` requests at this
  // server had to wait, and the chance of that is `waits` to the power of `balanced_`.
  const double waits = (peers_.waiting + balanced_ / 2) / (peers_.balanced + balanced_ / 2);
  const double evidence = balanced_ * std::min(-std::log(waits), kEvidencePerRequestMax);
  return evidence >= (is_on_trial ? kStallEvidenceOnTrial : kStallEvidence);
}

bool StallEvidence::is_given_up() const { return std::min(lost_, started_) >= kGivenUpRequests; }

}  // namespace shoal::sidecar
