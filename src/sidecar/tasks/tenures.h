// A Tenure records that a service with a token has served at an endpoint. It outlives the service's task, so that
// another service cannot take the port while that task restarts. Tenures only stores these records.
// endpoints_tenures.cc has the rules and an example.
#pragma once

#include <compare>
#include <cstddef>
#include <cstdint>
#include <functional>
#include <map>
#include <optional>
#include <set>
#include <utility>
#include <vector>

#include "base/quota.h"
#include "base/time.h"

namespace shoal::sidecar {

/// A tenure lasts this long after its service's last task at the endpoint, which is enough to reboot the host.
inline constexpr Duration kTenureLasts = 10min;
/// For this long after that task, another service's attached server does not get the endpoint. A longer time would
/// delay a container that has been given the address of another service's container.
inline constexpr Duration kAttachedWaits = 30s;

/// Of two services that want one endpoint, the one with the lower Seniority was there first.
struct Seniority {
  Instant since{};
  std::uint64_t order = 0;  // This is Claim::order, which decides between claims of the same instant.
  friend auto operator<=>(const Seniority&, const Seniority&) = default;
};

struct Tenure {
  std::uint64_t token = 0;
  std::uint64_t backend = 0;  // This is Claim::backend.
  Seniority seniority{};
  Instant ended_at = kNever;  // This is kNever while a task with the token claims the endpoint.
  // These are the Claim::run of other services' attached tasks that have claimed the endpoint at the same time.
  std::vector<std::uint64_t> waiters{};
  bool had_own_worker = false;  // True if the last task at the endpoint is known to have started its worker.
  bool is_revoked = false;      // True if the tenure is kept only to hold back its waiters.
};

/// A SavedTenure is a Tenure as the state file has it. The file lists each endpoint's oldest tenure first.
struct SavedTenure {
  std::uint64_t endpoint = 0;  // This is the endpoint_hash.
  std::uint64_t token = 0;
  std::uint64_t backend = 0;
  std::uint32_t idle_seconds = 0;  // This is the time since Tenure::ended_at.
  std::vector<std::uint64_t> waiters{};
};

class Tenures {
 public:
  static constexpr std::size_t kWaitersMax = 16;

  explicit Tenures(std::size_t capacity) : capacity_(capacity), quota_(capacity) {}

  /// Returns the tenures of an endpoint with the oldest first, or null if it has none.
  [[nodiscard]] std::vector<Tenure>* at(std::uint64_t endpoint);
  /// Does nothing if the token already has this tenure for the backend, or if there is no room.
  void add(std::uint64_t endpoint, Tenure tenure);
  /// Removes the endpoint's tenures for which `is_over` holds, and finds the next time at which one of the rest
  /// changes.
  void settle(Instant now, std::uint64_t endpoint, const std::function<bool(const Tenure&)>& is_over);
  [[nodiscard]] std::vector<std::uint64_t> endpoints() const;

  /// Returns an endpoint that needs settle() because time has passed.
  [[nodiscard]] std::optional<std::uint64_t> due(Instant now) const;
  [[nodiscard]] Instant next_deadline() const { return schedule_.empty() ? kNever : schedule_.begin()->first; }

  [[nodiscard]] std::vector<SavedTenure> saved(Instant now) const;
  /// A restored tenure is older than every claim, and than the tenures that are restored after it.
  void restore(Instant now, const SavedTenure& saved);

 private:
  struct Port {
    std::vector<Tenure> tenures;
    Instant due_at = kNever;
  };

  std::size_t capacity_;
  std::size_t size_ = 0;
  Quota quota_;
  std::map<std::uint64_t, Port> ports_;
  std::set<std::pair<Instant, std::uint64_t>> schedule_;
};

}  // namespace shoal::sidecar
