// A Scenario is what a seed chooses: the command, what is wrong with the new version, the traffic, and a disturbance.
#pragma once

#include <cstdint>
#include <string>

#include "base/rng.h"
#include "base/time.h"
#include "task/renewal_progress.h"

namespace shoal::test::changes {

enum class Command : std::uint8_t { kDeploy, kDeployInSteps, kRenew, kReload };

enum class Fault : std::uint8_t {
  kNone,
  kErrors,
  kHangs,
  kRefuses,  // It answers with 400.
  kCrashes,
  // These two are route options. They apply to both versions while the new one has 100%.
  kBreaksRoute,
  kTurnsAway,  // HAProxy answers in place of the tasks.
};

enum class Disturbance : std::uint8_t {
  kNone,
  kOutage,  // A database fails, and both versions answer only with 500.
  kSidecarAway,
  kHaproxyReload,
  kInterruption,   // A deployment is interrupted, and repeated.
  kEarlierCrash,   // An old worker has crashed just before, and gossip reports that late.
  kSecondAttempt,  // The command is repeated at once if it fails.
  kCompany,        // All tasks are reloaded at the same time.
};

struct Scenario {
  static constexpr Duration kProbation = 10s;

  Command command = Command::kDeploy;
  task::RenewalWay way = task::RenewalWay::kNewPort;
  std::uint32_t tasks = 1;
  bool ejects = false;

  std::uint32_t per_second = 0;
  std::uint32_t broken_percent = 0;  // Both versions fail this part of the requests.
  bool has_long_polls = false;
  bool has_scanner = false;  // Two in three requests get 404 from any version.
  bool has_monitor = false;  // One in ten requests is served by any version.

  Fault fault = Fault::kNone;
  Duration fault_after{};  // A new worker serves well for this long after its first request.

  Disturbance disturbance = Disturbance::kNone;
  Duration disturbed_after{};  // This counts from the start of the command, and may be negative.
  Duration disturbed_for{};

  [[nodiscard]] static Scenario draw(Rng& rng);
  [[nodiscard]] bool deploys() const { return command <= Command::kDeployInSteps; }
  [[nodiscard]] bool is_busy() const { return per_second >= 10; }
  [[nodiscard]] std::string text() const;
};

}  // namespace shoal::test::changes
