// RefusalWatch notices if a new version's `auth`, `allow` or `max_body` turns most clients away. These options apply to
// the whole route, and HAProxy refuses such a request before it chooses a server. So no task's counters show the
// refusals, and a comparison of the old and new tasks finds nothing. The sign is that fewer requests reach the tasks.
#pragma once

#include <cstdint>
#include <optional>
#include <string>
#include <utility>
#include <vector>

#include "admin/servers.h"
#include "admin/shares.h"
#include "base/time.h"

namespace shoal::cli {

class RefusalWatch {
 public:
  explicit RefusalWatch(std::string backend) : backend_(std::move(backend)) {}

  /// Takes the rate of requests from the servers of all sidecars. Call this before the new version gets a share.
  void set_earlier_rate(const std::vector<admin::Server>& servers);
  /// Call this with each answer about a rule in which the command has given the new version a share.
  void on_answer(Instant now, const admin::ShareAnswer& answer);

  /// Returns true if the routes have become stricter, the backend had requests before, and at most half as many have
  /// reached it since. With few requests, that may be chance.
  [[nodiscard]] bool is_suspected() const;
  /// Returns true if that rests on enough requests for a warning.
  [[nodiscard]] bool is_likely() const;
  /// Returns true if that rests on enough requests for a rollback.
  [[nodiscard]] bool is_evident() const { return has_seen_enough() && is_suspected(); }
  /// Returns a text such as "3 requests have reached the tasks, where the earlier rate would give 200".
  [[nodiscard]] std::string evidence() const;

 private:
  /// A Reading is the sum of the sidecars' counters. Two readings can be compared if their `counting_ids` are equal.
  struct Reading {
    Instant at{};
    std::vector<std::uint64_t> counting_ids{};
    std::uint64_t requests = 0;
  };

  [[nodiscard]] double expected() const;
  [[nodiscard]] bool has_seen_enough() const;

  std::string backend_;
  double earlier_per_ms_ = 0;
  bool is_stricter_ = false;
  std::optional<Reading> last_;
  Duration watched_{};
  std::uint64_t reached_ = 0;
};

}  // namespace shoal::cli
