#include "cli/judge/silence.h"

#include <algorithm>

namespace shoal::cli {
namespace {

// A reload of HAProxy resets the count of waiting requests, so a silence outlasts a gap of this length.
constexpr Duration kSilenceGapMost = 3s;
// A worker may pause for this long. Its first response may take longer, because many programs load their code on
// demand.
constexpr Duration kSilenceMost = 8s;
constexpr Duration kFirstSilenceMost = 14s;
constexpr int kUsualTimesMost = 4;

}  // namespace

void Silence::update(Instant now, std::uint32_t waiting, bool has_answered) {
  has_ever_answered_ = has_ever_answered_ || has_answered;
  if (has_answered || (waiting == 0 && now - seen_at_ > kSilenceGapMost)) {
    since_ = kNever;
    most_ = 0;
  }
  if (waiting == 0) return;
  since_ = earlier(since_, now);
  seen_at_ = now;
  most_ = std::max(most_, waiting);
}

bool Silence::is_hang(Duration usual_time) const {
  const Duration limit = std::max(has_ever_answered_ ? kSilenceMost : kFirstSilenceMost, usual_time * kUsualTimesMost);
  return most_ >= kRequestsLeast && seen_at_ - since_ >= limit;
}

}  // namespace shoal::cli
