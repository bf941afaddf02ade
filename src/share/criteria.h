// Criteria say how much worse than the old version a new one may be, and how much evidence a Judge needs. A rollout
// moves requests in small steps with a control group, so its margins are narrow. A probation must decide within
// seconds, often by a handful of requests, so it looks only for a version that fails most of what the old one served.
#pragma once

#include <array>
#include <cstddef>
#include <cstdint>
#include <optional>

#include "share/comparison.h"
#include "share/counts.h"
#include "share/limits.h"

namespace shoal::share {

enum class Symptom : std::uint8_t { kErrors, kStatus4xx, kStatus3xx, kSlow, kAborts };
inline constexpr std::size_t kSymptoms = 5;

/// In a rollout, the new side may have 1.5 times the old side's odds of an error, plus one percentage point. With the
/// factor alone, a single error would exceed the margin if the old side has none.
inline constexpr Margin kErrorMargin{1.5, 0.01};

/// A Test belongs to one symptom. Its evidence is a log-likelihood ratio (comparison.h).
struct Test {
  Margin margin;           // The measured fraction of bad requests must exceed this margin.
  Margin proven = margin;  // The evidence is about exceeding this one.
  double bad_min = 5;
  double evidence_of_trouble = 7;  // Chance reaches these two about once in 1,100 and in 7 tries.
  double evidence_of_doubt = 2;
  // If more than this fraction of the old version's requests are bad, that counts as an outage and not as its norm.
  double usual_max = 1;
  bool skips_4xx = false;  // True if requests with a 4xx status count neither as good nor as bad.
};

struct Criteria {
  std::array<std::optional<Test>, kSymptoms> tests{};  // A symptom without a test is ignored.
  Limits limits{};                                     // These say which responses are slow.

  [[nodiscard]] std::optional<Test>& test(Symptom symptom) { return tests[static_cast<std::size_t>(symptom)]; }
};

/// Returns the requests that a probation judges by their errors. A scanner's 404s must not pass for successes.
[[nodiscard]] Outcomes errors_without_4xx(const Counts& counts);

/// Without old tasks to compare with, only blatant failure counts.
[[nodiscard]] Criteria rollout_criteria(const Limits& limits, bool has_old_tasks = true);
/// `earlier` holds the old version's requests. `part` is the fraction of the judged requests that the new one gets.
[[nodiscard]] Criteria probation_criteria(const Counts& earlier, double part = 1);
/// Returns the margin within which a version serves at least half as many of its requests as another.
[[nodiscard]] constexpr Margin half_as_good(double part = 1) { return {.lost = 0.5 * part}; }

}  // namespace shoal::share
