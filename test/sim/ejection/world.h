// Simulates ejection, in which the sidecar takes a server out of rotation because it fails more requests than its
// peers. The real sidecar::Core runs against a fake HAProxy that distributes requests and counts errors.
//
// A run consists of several periods, each with one kind of worker failure. Some periods add other events: reloads,
// `clear counters`, sidecar restarts, failing health checks, unreachable hosts, stopping tasks and manual maintenance.
// The simulation compares HAProxy's server table with the workers' actual state.
#pragma once

#include <cstdint>
#include <string>

#include "base/time.h"

namespace shoal::test::ejection {

/// A Plant is a deliberately injected bug that the simulation must detect.
enum class Plant : std::uint8_t {
  kNone,
  kNoFloor,          // The sidecar ignores the minimum number of servers that must stay in rotation.
  kBlindToChecks,    // The sidecar does not see failed health checks.
  kBlindToErrors,    // 5xx responses are counted as successes.
  kBlindToRetries,   // Retried requests are counted as successes.
  kBlamesTheFirst,   // All errors are counted for one server.
  kForgetsAtReload,  // The sidecar restarts with each reload, and so forgets which servers it has ejected.
  kKeepsWeight,      // An ejected server keeps its weight, so it looks as if an operator had disabled it.
  kNeverEnables,     // A server that was ejected cannot be enabled.
};

/// Runs one simulation. Returns the first failure, or an empty string on success.
[[nodiscard]] std::string run(std::uint64_t seed, Plant plant = Plant::kNone);

/// Simulates five outages that each affect all four servers. The first server to fail is the last to recover. Returns
/// the longest time that a server stayed out of rotation after all had recovered.
[[nodiscard]] Duration longest_absence_after_outages(std::uint64_t seed);

struct Detection {
  Duration took{};           // The failing server stayed in rotation for this long.
  std::uint64_t errors = 0;  // Counts the errors that the failing server returned to clients.
};
/// Makes one of four servers fail `percent` % of its requests for 10 s, at a total of 40 requests per second. If
/// `has_noise` is true, the other servers fail 1% of their requests.
[[nodiscard]] Detection fail_one_of_four(std::uint64_t seed, std::uint32_t percent, bool has_noise);

}  // namespace shoal::test::ejection
