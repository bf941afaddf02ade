// Explains the state of a proxy's ACME orders. Time arguments are Unix milliseconds.
#pragma once

#include <cstdint>
#include <map>
#include <string>
#include <vector>

#include "admin/findings.h"
#include "config/config.h"
#include "proxy/order_planner.h"
#include "proxy/wildcard_advice.h"

namespace shoal::diagnosis {

struct OrderReport {
  struct Name {
    bool needs_order = false;
    bool is_running = false;
    // This is what keeps the name from its new certificate. A general failure may have been met with another name.
    proxy::OrderFailure failure{};
    std::int64_t order_at_ms = proxy::kNeverMs;  // This is kNeverMs if the name leaves its order to a wildcard.
  };

  /// Returns the entry of the name that gets ordered for `host`, which may be a wildcard, or null if there is none.
  [[nodiscard]] const std::pair<const std::string, Name>* entry_for(const std::string& host) const;
  /// Returns how many names need an order that has failed.
  [[nodiscard]] std::size_t failing() const;

  std::map<std::string, Name> names;
  std::vector<proxy::CrowdedDomain> crowded;
  std::string directory_fault;  // This error makes acme.dir unusable.
};

[[nodiscard]] OrderReport report_orders(std::int64_t now_ms, const proxy::OrderPlanner& planner,
                                        const proxy::Holdings& holdings, const proxy::OrderBook& book);

/// Returns what an operator should do about an order that has failed for this cause.
[[nodiscard]] std::string fix_for(proxy::Cause cause, const config::Config& config);
/// Returns the same, followed by the time of the next try.
[[nodiscard]] std::string fix_and_next_try(const OrderReport::Name& order, const config::Config& config,
                                           std::int64_t now_ms);
[[nodiscard]] admin::Finding wildcard_finding(const proxy::CrowdedDomain& crowded, const config::Acme& settings);
/// Returns a time such as "2027-01-02 10:11:12 UTC".
[[nodiscard]] std::string moment_text(std::int64_t unix_ms);

}  // namespace shoal::diagnosis
