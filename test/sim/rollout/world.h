// One rollout of 5%, 25% and 100% on virtual time, with sidecars that count random requests.
#pragma once

#include <cstddef>
#include <cstdint>

#include "base/time.h"
#include "share/rollout.h"

namespace shoal::test::rollout {

enum class Fault : std::uint8_t { kNone, kFails, kFailsInBursts, kHangs, kDies, kIsEjected, kIsReplaced };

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
};

[[nodiscard]] Outcome run(const World& world, std::uint64_t seed);

}  // namespace shoal::test::rollout
