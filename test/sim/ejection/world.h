// The sidecar's whole core, a HAProxy that hands out requests and counts them, and workers that fail.
//
// A run is some periods, each with one kind of failure, and in some of them reloads, `clear counters`, restarts of the
// sidecar, failing checks, silent hosts, stops and an operator. The checks judge by HAProxy's table and by what is
// true.
#pragma once

#include <cstdint>
#include <string>

#include "base/time.h"

namespace shoal::test::ejection {

enum class Plant : std::uint8_t {
  kNone,
  kNoFloor,          // The sidecar has another floor than the checks.
  kBlindToChecks,    // It does not learn that a server is down.
  kBlindToErrors,    // 5xx are counted as good responses.
  kBlindToRetries,   //
  kBlamesTheFirst,   // All errors are counted for one server.
  kForgetsAtReload,  // The sidecar restarts with each reload.
  kKeepsWeight,      // A server in maintenance keeps its weight.
  kNeverEnables,     // A server that was ejected cannot be enabled.
};

/// Empty, or the first rule that was broken.
[[nodiscard]] std::string run(std::uint64_t seed, Plant plant = Plant::kNone);

/// Four servers share five outages, in which the first to fail is the last to recover. Returns the longest time for
/// which one stayed out of rotation after all had recovered.
[[nodiscard]] Duration longest_absence_after_outages(std::uint64_t seed);

struct Detection {
  Duration took{};           // Until it was out.
  std::uint64_t errors = 0;  // That clients got in all ten seconds.
};
/// At 40 requests a second with 1 % or no errors, one of four servers fails this share of its requests for ten seconds.
[[nodiscard]] Detection fail_one_of_four(std::uint64_t seed, std::uint32_t percent, bool has_noise);

}  // namespace shoal::test::ejection
