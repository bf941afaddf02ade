// Explains the state of a proxy's ACME orders. Time arguments are Unix milliseconds.
#pragma once

#include <cstdint>
#include <map>
#include <string>
#include <vector>

#include "admin/findings.h"
#include "certificates/acme/order_planner.h"
#include "certificates/acme/wildcard_advice.h"
#include "config/config.h"

namespace shoal::certificates {

struct OrderReport {
  struct Name {
    bool needs_order = false;
    bool is_running = false;
    bool awaits_unfinished = false;  // The name waits because its last order was interrupted, or runs in another proxy.
    bool is_requested = false;       // An operator has asked for a renewal, which has not begun yet.
    // This is what keeps the name from its new certificate. A general failure may have been met with another name.
    OrderFailure failure{};
    std::int64_t order_at_ms = kNeverMs;  // This is kNeverMs if the name leaves its order to a wildcard.
    bool was_due_on_arrival = false;      // The name waits because its last certificate was already due when it came.
  };

  /// Returns the entry of the name that gets ordered for `host`, which may be a wildcard, or null if there is none.
  [[nodiscard]] const std::pair<const std::string, Name>* entry_for(const std::string& host) const;
  /// Returns how many names need an order that has failed.
  [[nodiscard]] std::size_t failing() const;

  std::map<std::string, Name> names;
  std::vector<CrowdedDomain> crowded;
  std::string directory_fault;  // This error makes acme.dir unusable.
};

[[nodiscard]] OrderReport report_orders(std::int64_t now_ms, const OrderPlanner& planner, const Holdings& holdings,
                                        const OrderBook& book);

/// Returns what an operator should do about an order that has failed for this cause.
[[nodiscard]] std::string fix_for(Cause cause, const config::Config& config);
/// Returns the same, followed by the time of the next try.
[[nodiscard]] std::string fix_and_next_try(const OrderReport::Name& order, const config::Config& config,
                                           std::int64_t now_ms);
[[nodiscard]] admin::Finding wildcard_finding(const CrowdedDomain& crowded, const config::Acme& settings);
/// Returns a time such as "2027-01-02 10:11:12 UTC".
[[nodiscard]] std::string moment_text(std::int64_t unix_ms);

}  // namespace shoal::certificates
