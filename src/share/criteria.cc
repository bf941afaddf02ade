#include "share/criteria.h"

#include <algorithm>

#include "share/rule.h"

namespace shoal::share {
namespace {

// 4xx responses count in a probation only if the old version has shown, by this many, that the requests can succeed.
constexpr std::uint64_t kServedLeast = 10;

std::optional<Test> test_of(std::optional<std::uint16_t> rise) {
  return rise ? std::optional(Test{{1, static_cast<double>(*rise) / kWhole}}) : std::nullopt;
}

}  // namespace

Outcomes errors_without_4xx(const Counts& counts) {
  return part_of({counts.requests - std::min(counts.requests, counts.status_4xx), counts.failures}, &Counts::failures);
}

Criteria rollout_criteria(const Limits& limits, bool has_old_tasks) {
  Criteria out{.limits = limits};
  out.test(Symptom::kErrors) = Test{.margin = has_old_tasks ? kErrorMargin : Margin{1, 0.2}, .usual_max = 0.5};
  if (!has_old_tasks) {
    if (limits.rise_of_4xx) out.test(Symptom::kStatus4xx) = Test{{1, 0.8}};
    return out;
  }
  out.test(Symptom::kStatus4xx) = test_of(limits.rise_of_4xx);
  out.test(Symptom::kStatus3xx) = test_of(limits.rise_of_3xx);
  out.test(Symptom::kAborts) = test_of(limits.rise_of_aborts);
  // By Markov's inequality, up to 1/slowdown of a good version's samples can exceed `slowdown` times the mean response
  // time. Tolerate that fraction of slow samples, clamped to between 30% and 50%.
  if (limits.slowdown) out.test(Symptom::kSlow) = Test{{1, std::clamp(1 / *limits.slowdown, 0.3, 0.5)}};
  return out;
}

/// If the old version had no bad requests, each of an unbroken series adds about 2 to the evidence. So two errors are a
/// doubt, and three are trouble. Clients cause 4xx responses too, so those need ten and twenty.
Criteria probation_criteria(const Counts& earlier, double part) {
  Criteria out;
  const double usual = errors_without_4xx(earlier).share();
  out.test(Symptom::kErrors) = Test{.margin = half_as_good(part),
                                    .proven = {},
                                    .bad_min = 3,
                                    .evidence_of_trouble = 5.5,
                                    .evidence_of_doubt = 2.5,
                                    .usual_max = half_as_good().above(usual),
                                    .skips_4xx = true};
  if (earlier.requests >= kServedLeast + earlier.failures + earlier.status_4xx)
    out.test(Symptom::kStatus4xx) =
        Test{.margin = {.lost = 0.9 * part}, .proven = {}, .bad_min = 20, .evidence_of_doubt = 18};
  return out;
}

}  // namespace shoal::share
