// Authority models Let's Encrypt as lego sees it, with the rate limits that Let's Encrypt has published. It shares no
// code with the planner, and counts each limit in a sliding window, which is stricter than the real token buckets.
#pragma once

#include <cstdint>
#include <map>
#include <set>
#include <string>
#include <vector>

#include "base/rng.h"
#include "certificates/acme/order_failure.h"
#include "certificates/certificate.h"

namespace shoal::test::renewals {

class Authority {
 public:
  /// Places an order. `replaced` is the certificate that the order names, or null. A success fills in `issued`.
  certificates::OrderOutcome order(std::int64_t now_ms, const std::string& name,
                                   const certificates::Certificate* replaced, certificates::Certificate& issued);
  /// Returns the advice that lego would derive from the certificate's renewal window.
  [[nodiscard]] certificates::Advice advice(std::int64_t now_ms, const certificates::Certificate& certificate,
                                            Rng& rng) const;
  void revoke(const certificates::Certificate& certificate) { revoked_.insert(id_of(certificate)); }
  [[nodiscard]] bool has_revoked(const certificates::Certificate& one) const { return revoked_.contains(id_of(one)); }

  Duration life{};
  bool is_down = false;
  std::set<std::string> unreachable_names;  // The validation of these names fails.
  std::string reached_limit;                // This names the first rate limit that an order has met.
  std::uint64_t certificates = 0;

 private:
  using Id = std::pair<std::string, std::int64_t>;
  [[nodiscard]] static Id id_of(const certificates::Certificate& one) { return {one.names.front(), one.not_after_ms}; }
  [[nodiscard]] std::string limit_for(std::int64_t now_ms, const std::string& name, bool is_exempt) const;

  std::vector<std::int64_t> orders_ms_;
  std::vector<std::int64_t> new_names_ms_;
  std::map<std::string, std::vector<std::int64_t>> failures_ms_;
  std::map<std::string, std::vector<std::int64_t>> issued_ms_;
  std::set<Id> revoked_;
};

}  // namespace shoal::test::renewals
