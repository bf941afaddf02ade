// Simulates one rollout on virtual time. The rollout sends 5%, then 25% and then 100% of the traffic to a new version.
// It compares the new and old versions using the request counts that simulated sidecars report.
#pragma once

#include <cstddef>
#include <cstdint>

#include "base/time.h"
#include "share/rollout.h"

namespace shoal::test::rollout {

enum class Fault : std::uint8_t {
  kNone,
  kFails,
  kFailsInBursts,
  kHangs,
  kDies,
  kIsEjected,
  kIsReplaced,
  kAnswers4xx,
  kIsAborted,
  kIsSlow,    // The response headers take 60 times the normal response time, and at least 3 s.
  kTrickles,  // The response body takes 60 times the normal response time, and at least 3 s.
  kCrashes,
  kFailsAfterOutage,  // Acts like kFails, but both versions also fail all requests for 6 s early in the step.
  kFailsUnderLoad,    // The new version fails requests only while it gets more than 75% of the traffic.
};

struct World {
  double requests_per_second = 100;  // This is the total over all sidecars.
  double baseline = 0;               // Both versions normally fail this fraction of their requests.
  std::size_t sidecars = 2;
  std::uint32_t old_tasks = 6;
  std::uint32_t new_tasks = 2;
  double response_seconds = 0.05;
  Duration hold = 2min;
  bool is_noisy = false;     // If true, each version's error rate is drawn every second from 0 to twice `baseline`.
  bool has_outages = false;  // If true, both versions hang or fail requests for up to 10 s, about every 2 minutes.
  bool has_hiccups = false;  // If true, each task fails all its requests for a second or two, about every 10 minutes.
  bool has_churn = false;    // If true, sidecars sometimes stop reporting for up to 10 s, and may lose their counters.
  double not_found = 0;      // Both versions respond with 4xx to this fraction of their requests.
  double unevenness = 0;     // Response times are log-normal, and this is the standard deviation of their logarithm.
  double slowdown = 1;       // The new version's response time is multiplied by this factor.
  // For this long after the rollout starts, the new version takes 3 s longer to respond, and 30% of its clients abort.
  Duration cold_start{};
  // The new version also behaves as in `cold_start` until it has served this many requests per task.
  std::uint32_t cold_requests = 0;
  Fault fault = Fault::kNone;
  // With kFails, kFailsAfterOutage or kFailsUnderLoad, the new version fails this fraction of its requests on top of
  // `baseline`.
  double failing = 0.2;
  std::size_t fault_from_step = 0;
};

/// Returns a World with 10 to 10,000 requests per second, a baseline error rate of up to 10%, and random values for the
/// other conditions. `fault` stays kNone.
[[nodiscard]] World random_world(std::uint64_t seed);

struct Outcome {
  share::Rollout::Reason reason;
  bool is_rolled_back;
  std::size_t step;
  Duration in_step;  // This is the time from the start of `step` until the rollout's result was decided.
  std::uint64_t new_requests;
  std::optional<share::Symptom> symptom;
  std::uint32_t trials;
};

[[nodiscard]] Outcome run(const World& world, std::uint64_t seed);

}  // namespace shoal::test::rollout
