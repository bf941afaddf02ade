// Reads the output of the ACME client lego. Its exit status says only that something has failed, so the cause has to be
// found in its log lines. test/vectors/lego has the output of each supported version for each cause.
#pragma once

#include <cstdint>
#include <span>
#include <string>
#include <string_view>

#include "certificates/acme/order_failure.h"

namespace shoal::certificates {

enum class LegoEnd : std::uint8_t { kSuccess, kFailure, kTimeout };

/// Returns what a run of lego has done. `is_issued` is left false, because only lego's files can show that.
[[nodiscard]] OrderOutcome read_lego_output(std::string_view output, LegoEnd end);

/// Returns true if the authority has accepted lego's order.
[[nodiscard]] bool has_placed_order(std::string_view output);

/// Returns true if a running lego has met a rate limit. lego 4.35 and later then sleep until the limit ends, which may
/// take days.
[[nodiscard]] bool is_waiting_out_rate_limit(std::string_view output);

/// Replaces each of `secrets` in `output`, because some DNS providers put their credentials into error messages.
[[nodiscard]] std::string without_secrets(std::string output, std::span<const std::string> secrets);

}  // namespace shoal::certificates
