// What is wrong with a seed is said once, and again when it is something else: a firewall was opened, and now nobody
// listens.
#pragma once

#include <cstdint>
#include <string_view>

#include "base/containers.h"
#include "base/hash.h"
#include "base/time.h"

namespace shoal::gossip {

class SeedTrouble {
 public:
  /// Two reasons that take turns, as at a name with two addresses, are no news each time.
  static constexpr Duration kPause = 5s;
  static constexpr std::size_t kSeedsMax = 64;

  /// Whether to tell it. `seed` as it is told.
  [[nodiscard]] bool is_news(Instant now, std::string_view seed, std::string_view reason) {
    const std::uint64_t who = hash64(as_bytes(seed));
    const std::uint64_t why = hash64(as_bytes(reason));
    for (Told& told : told_) {
      if (told.seed != who) continue;
      if (told.reason == why || now - told.at < kPause) return false;
      told = {who, why, now};
      return true;
    }
    if (told_.full()) return false;
    told_.push_back({who, why, now});
    return true;
  }
  void clear() { told_.clear(); }

 private:
  struct Told {
    std::uint64_t seed = 0;
    std::uint64_t reason = 0;
    Instant at{};
  };
  InlineVector<Told, kSeedsMax> told_;
};

}  // namespace shoal::gossip
