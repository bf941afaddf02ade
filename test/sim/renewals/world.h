// World runs the real OrderPlanner of one or two proxies that share acme.dir, in the way that AcmeOrders does.
#pragma once

#include <cstdint>
#include <memory>
#include <string>
#include <vector>

#include "certificates/acme/order_planner.h"
#include "sim/renewals/authority.h"

namespace shoal::test::renewals {

enum class Plant : std::uint8_t {
  kNone,
  kRestartLosesBook,
  kOutageCountsAsFailedOrder,  // A try that never reached the authority passes for a failed order of unknown cause.
  kAdviceIgnored,
};

class World {
 public:
  World(std::uint64_t seed, Plant plant);

  /// Runs the proxies, and checks after each step that no certificate has expired.
  void run_for(Duration time);
  void restart_a_proxy();
  void hang_up_a_proxy();
  /// Notes the first fault.
  void check(bool holds, const std::string& fault_otherwise);
  [[nodiscard]] const std::string& any_name();

  Rng rng;
  std::int64_t now_ms = 1'800'000'000'000;
  Authority authority;
  certificates::Holdings holdings;
  certificates::OrderBook book;
  bool can_ask = true;          // False for a lego that is too old to ask for the authority's advice.
  std::uint32_t kills_ppm = 0;  // This is the chance that a proxy is killed while lego runs.
  std::string fault;

 private:
  void restart(std::unique_ptr<certificates::OrderPlanner>& planner);
  void take_step(std::unique_ptr<certificates::OrderPlanner>& planner);
  [[nodiscard]] certificates::OrderOutcome run_lego(const certificates::OrderStep& step,
                                                    certificates::Certificate& issued);

  const Plant plant_;
  config::Config config_;
  std::vector<std::unique_ptr<certificates::OrderPlanner>> proxies_;
};

}  // namespace shoal::test::renewals
