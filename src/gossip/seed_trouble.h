// SeedTrouble suppresses repeated log messages about a seed (an address in gossip.join) that cannot be joined. A
// failure is logged once, and again when its reason changes, for example from "timed out" to "connection refused" after
// a firewall is opened.
#pragma once

#include <cstdint>
#include <string_view>

#include "base/containers.h"
#include "base/hash.h"
#include "base/time.h"

namespace shoal::gossip {

class SeedTrouble {
 public:
  /// This is the minimum time between messages about one seed. Reasons can alternate, for example if a host name has
  /// two addresses.
  static constexpr Duration kPause = 5s;
  static constexpr std::size_t kSeedsMax = 64;

  /// Returns true if the failure should be logged. `seed` is the seed's name as it appears in the log.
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
