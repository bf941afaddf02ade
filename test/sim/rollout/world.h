// One rollout of 5%, 25% and 100% on virtual time, with sidecars that count random requests.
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
  kIsSlow,    // 3 s until the head, or 60 times as long.
  kTrickles,  // Likewise for the body.
  kCrashes,
  kFailsAfterOutage,  // Both sides fail everything for 6 s, early in the step.
  kFailsUnderLoad,    // Only with more than three quarters of the requests.
};

struct World {
  double requests_per_second = 100;  // At all sidecars together.
  double baseline = 0;               // The error rate of both sides.
  std::size_t sidecars = 2;
  std::uint32_t old_tasks = 6;
  std::uint32_t new_tasks = 2;
  double response_seconds = 0.05;
  Duration hold = 2min;
  bool is_noisy = false;     // Each side's baseline is drawn anew each second, between nothing and twice as much.
  bool has_outages = false;  // About every 2 minutes, both sides fail up to all requests, or hang, for up to 10 s.
  bool has_hiccups = false;  // About every 10 minutes, each task fails all its requests for a second or two.
  bool has_churn = false;    // Sidecars fall silent for a while, and come back with or without their counters.
  double not_found = 0;      // The share of 4xx on both sides.
  double unevenness = 0;     // Of response times: the standard deviation of their logarithm.
  double slowdown = 1;       // Of the new side.
  Duration cold_start{};     // For so long at first, the new side takes 3 s more, and a third of its clients give up.
  std::uint32_t cold_requests = 0;  // So do that many first requests of each new task.
  Fault fault = Fault::kNone;
  double failing = 0.2;  // kFails: of the new side's requests.
  std::size_t fault_from_step = 0;
};

/// Rates from 10 to 10,000 a second, baselines up to 10%, and any mix of the disturbances.
[[nodiscard]] World random_world(std::uint64_t seed);

struct Outcome {
  share::Rollout::Reason reason;
  bool is_rolled_back;
  std::size_t step;
  Duration in_step;  // Until the verdict.
  std::uint64_t new_requests;
  std::optional<share::Symptom> symptom;
  std::uint32_t trials;
};

[[nodiscard]] Outcome run(const World& world, std::uint64_t seed);

}  // namespace shoal::test::rollout
