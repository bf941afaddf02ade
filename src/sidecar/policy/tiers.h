// Tiers determines the order in which a backend falls back on the versions of its service, and whether a rolled-back
// version may get requests at all. The order follows from the backend's rule, such as `version=v2 5%`, which gives each
// version a share of the requests. This is step 3 of decide.h.
//
// A task (`shoal task`) is the parent process of the user's server, the worker.
#pragma once

#include <array>
#include <cstdint>
#include <span>

#include "sidecar/policy/decide.h"

namespace shoal::sidecar {

/// A backend falls back on its servers in this order, which agrees with that of share/weights.h.
enum class Tier : std::uint8_t {
  kChosen,     // The server's version has a share above 0%, or the backend has no rule.
  kUnnamed,    // The rule does not name the server's version, and leaves no requests for unnamed versions.
  kUndecided,  // The server's version is not known yet, or yields to one that has served later (stand_ins.h).
  kStaged,     // The rule gives the server's version 0%.
  kRolledBack,
};

inline constexpr std::array kTiersInOrder{Tier::kChosen, Tier::kUnnamed, Tier::kUndecided, Tier::kStaged,
                                          Tier::kRolledBack};

/// Returns true if there is no sign that a server of this rank (its grade of health) is failing. Lost contact with its
/// task is not such a sign, because the worker may still be serving.
[[nodiscard]] constexpr bool seems_to_work(Rank rank) { return rank <= Rank::kLost || rank == Rank::kUnprobed; }

class Tiers {
 public:
  explicit Tiers(const BackendPolicy& policy);

  /// Returns the server's tier. A server that has no task (shown by weight 0) counts as kChosen.
  [[nodiscard]] Tier of(const Candidate& server) const {
    return server.weight == 0 ? Tier::kChosen : by_side_[server.group.side];
  }
  /// Returns the tier of a backup server. Shares do not apply to backups, but rollbacks do.
  [[nodiscard]] Tier of_backup(const Candidate& server) const {
    return of(server) == Tier::kRolledBack ? Tier::kRolledBack : Tier::kChosen;
  }
  /// Returns true if the server's version has a share, but less than half of the requests.
  [[nodiscard]] bool is_canary(const Candidate& server) const;

  /// Notes which versions have a working server. Call this before `is_barred`, `has_alternative` and `is_recalled`.
  void survey(std::span<const Candidate> servers, std::span<const Decision> ranked);
  /// Returns true if the server must not stand in yet, because requests wait for the chosen version. A version
  /// that serves already keeps its requests, unless it has been rolled back.
  [[nodiscard]] bool awaits_chosen(const Candidate& server) const {
    if (!policy_.awaits_chosen || of(server) == Tier::kChosen) return false;
    return server.present_weight == 0 || of(server) == Tier::kRolledBack;
  }
  /// Returns true if the server must get no requests, because awaits_chosen() is true or its version is rolled back.
  /// The latter applies while another version works. At startup, a working version may still be undiscovered, so it
  /// also applies to a server that currently gets no new clients.
  [[nodiscard]] bool is_barred(const Candidate& server) const {
    if (awaits_chosen(server)) return true;
    if (policy_.rolled_back == 0 || of(server) != Tier::kRolledBack) return false;
    return has_alternative_ || (!policy_.knows_all_sides && server.present_weight == 0);
  }
  /// Returns true if a version that is not rolled back has a working server. While a backend-wide outage may be
  /// starting or ending, a server with an unready worker counts too, because the rolled-back version may look healthier
  /// only through lucky timing.
  [[nodiscard]] bool has_alternative() const { return has_alternative_; }
  /// Returns true if this server may return to rotation although its worker is unready. That is allowed when the
  /// servers that replaced it (a later tier, or a canary) are failing too. For example, v1 fails, the standby v2 takes
  /// over, and v2 fails as well. The requests should go back to v1, which the rule prefers.
  [[nodiscard]] bool is_recalled(const Candidate& server) const;

 private:
  const BackendPolicy& policy_;
  std::array<Tier, share::kSidesMax> by_side_{};
  bool has_alternative_ = false;
  bool has_only_failing_canaries_ = false;
  Tier recalls_before_ = Tier::kChosen;
};

}  // namespace shoal::sidecar
