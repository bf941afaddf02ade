// A TrackRecord remembers whether a server has ever served well, or has failed before it did. The server's task
// is told, and fails `shoal health` in the second case, so that a platform does not replace good tasks with it.
#pragma once

#include <cstdint>

#include "share/comparison.h"
#include "sidecar/policy/ledger.h"

namespace shoal::sidecar {

class TrackRecord {
 public:
  enum class Verdict : std::uint8_t { kUntried, kFailed, kServedWell };

  /// Adds the requests that have ended since the last reading of HAProxy's counters.
  void add(const Tally& ended) {
    // A request that its client has abandoned says nothing about the server.
    const auto answered = static_cast<double>(ended.requests - ended.aborts);
    latest_ = latest_.at_most(kRequestsKept) + share::Outcomes{answered, static_cast<double>(ended.failures())};
    if (latest_.requests >= kRequestsMin && latest_.share() <= kFailingShareMax) verdict_ = Verdict::kServedWell;
  }
  /// Call this if the server is ejected, or if it fails most requests that its peers serve.
  void blame() {
    latest_ = {};
    if (verdict_ == Verdict::kUntried) verdict_ = Verdict::kFailed;
  }
  void excuse() {
    if (verdict_ == Verdict::kFailed) verdict_ = Verdict::kUntried;
  }

  [[nodiscard]] Verdict verdict() const { return verdict_; }
  [[nodiscard]] bool fails_most() const { return latest_.bad >= kFailuresMin && latest_.share() > 0.5; }

 private:
  static constexpr double kFailuresMin = 5;  // An ejection needs at least as many.
  // A server that fails 30% of its requests begins with ten good ones about once in 35 starts.
  static constexpr double kRequestsMin = 10;
  // This is half of the smallest share of failures for which a server is ejected.
  static constexpr double kFailingShareMax = 0.05;
  // Older requests fade, so that a server can serve well after an outage, however long that was.
  static constexpr double kRequestsKept = 40;

  share::Outcomes latest_;
  Verdict verdict_ = Verdict::kUntried;
};

}  // namespace shoal::sidecar
