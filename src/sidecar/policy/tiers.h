// The order in which the versions of a backend get requests, and whether a rolled-back version may get any. This is
// step 3 of decide.h.
#pragma once

#include <array>
#include <cstdint>
#include <span>

#include "sidecar/policy/decide.h"

namespace shoal::sidecar {

/// A backend falls back on its servers in this order, which agrees with that of share/weights.h.
enum class Tier : std::uint8_t {
  kChosen,     // The server's side has a share, or the backend has no rule.
  kUnnamed,    // The rule does not name its version, and leaves it nothing.
  kUndecided,  // Its task still waits for its tags.
  kStaged,     // The rule gives its version 0%.
  kRolledBack,
};

inline constexpr std::array kTiersInOrder{Tier::kChosen, Tier::kUnnamed, Tier::kUndecided, Tier::kStaged,
                                          Tier::kRolledBack};

/// Returns true if nothing shows that a server of this rank fails, although its task may be out of touch.
[[nodiscard]] constexpr bool seems_to_work(Rank rank) { return rank <= Rank::kLost || rank == Rank::kUnprobed; }

class Tiers {
 public:
  explicit Tiers(const BackendPolicy& policy);

  /// A server that no task speaks for has an unknown version, and counts as chosen.
  [[nodiscard]] Tier of(const Candidate& server) const {
    return server.weight == 0 ? Tier::kChosen : by_side_[server.group.side];
  }
  /// Backups ignore shares, but not a rollback.
  [[nodiscard]] Tier of_backup(const Candidate& server) const {
    return of(server) == Tier::kRolledBack ? Tier::kRolledBack : Tier::kChosen;
  }
  /// Returns true if the server's version has a share, but less than half of the requests.
  [[nodiscard]] bool is_canary(const Candidate& server) const;

  /// Notes which versions have a working server. Call this before `is_barred`, `has_alternative` and `is_recalled`.
  void survey(std::span<const Candidate> servers, std::span<const Decision> ranked);
  /// Returns true if the server's version is rolled back, and another one works or may not have been heard of yet.
  [[nodiscard]] bool is_barred(const Candidate& server) const {
    if (policy_.rolled_back == 0 || of(server) != Tier::kRolledBack) return false;
    return has_alternative_ || (!policy_.knows_all_sides && server.present_weight == 0);
  }
  /// Returns true if some server works whose version is not rolled back.
  [[nodiscard]] bool has_alternative() const { return has_alternative_; }
  /// Returns true if this unready server was closed in favour of a later tier or a canary, which fails as well by now.
  /// The floor may then open it again, so that a version does not keep the requests merely because it failed last.
  [[nodiscard]] bool is_recalled(const Candidate& server) const;

 private:
  const BackendPolicy& policy_;
  std::array<Tier, share::kSidesMax> by_side_{};
  bool has_alternative_ = false;
  bool has_only_failing_canaries_ = false;
  Tier recalls_before_ = Tier::kChosen;
};

}  // namespace shoal::sidecar
