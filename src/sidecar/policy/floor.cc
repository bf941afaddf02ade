#include "sidecar/policy/floor.h"

#include <algorithm>

namespace shoal::sidecar {

void PlaceAnswer::take(Instant now, ConnectResult said) {
  const bool silent = said == ConnectResult::kTimedOut || said == ConnectResult::kUnreachable;
  if (!silent) silent_since = kNever;
  if (silent && silent_since == kNever) silent_since = now;
  silences = silent ? silences + 1 : 0;
  connect = 0;
  answered = true;
  result = said;
  at = now;
}

Duration quick_probe_interval(std::size_t servers, Duration usual) {
  constexpr Duration kLeast = 250ms;
  constexpr Duration kPerServer = 10ms;  // A hundred connects a second in all.
  return std::min(usual, std::max(kLeast, kPerServer * static_cast<int>(servers)));
}

std::uint32_t least_staying(std::uint32_t whole, std::uint32_t floor_percent) {
  const std::uint64_t share = (std::uint64_t{whole} * floor_percent + 99) / 100;
  return std::max<std::uint32_t>(1, static_cast<std::uint32_t>(share));
}

Ruling rule(Instant now, Ask ask, const PlaceAnswer& answer, const PoolShare& others, std::uint32_t least) {
  if (ask == Ask::kNothing) return Ruling::kLeaves;
  if (!answer.is_fresh(now)) return Ruling::kWait;
  switch (answer.result) {
    case ConnectResult::kRefused: return Ruling::kLeaves;
    case ConnectResult::kConnected:
      // Among many that are called gone at once those that answer are known first: the silent must not outlive them.
      return ask == Ask::kFloor && others.answering >= least ? Ruling::kLeaves : Ruling::kHold;
    case ConnectResult::kTimedOut:
    case ConnectResult::kUnreachable:
      if (ask != Ask::kFloor) return Ruling::kHold;
      if (others.staying >= least) return Ruling::kLeaves;
      return answer.at - answer.silent_since >= kSilentMost ? Ruling::kGivenUp : Ruling::kHold;
  }
  SHOAL_UNREACHABLE();
}

}  // namespace shoal::sidecar
