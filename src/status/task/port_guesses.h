// Describes what a task has guessed about its worker's port with worker.socket = "auto", what each guess costs, and
// which settings make it unnecessary.
#pragma once

#include <cstdint>
#include <vector>

#include "admin/status.h"
#include "base/log.h"
#include "task/port_choice.h"

namespace shoal::status {

/// SecondStartCause says why a task has started its worker a second time.
enum class SecondStartCause : std::uint8_t { kNone, kPortWasHeld, kNoReuseAddress, kOfferMisused, kSignalsParent };

struct PortFacts {
  std::uint16_t port = 0;
  task::PortSource source = task::PortSource::kNone;
  SecondStartCause second_start = SecondStartCause::kNone;
  bool stops_first = false;             // True if a renewal stops the old worker before it starts the new one.
  bool is_in_port_variable = false;     // True if the user has set the worker's variable PORT to `port`.
  std::vector<std::uint16_t> rivals{};  // Each of these ports of the worker could be the right one as well.
  bool is_withheld = false;             // True if the task serves none of these ports.
  std::uint16_t rejected_port = 0;      // The task has served on this port before it found a better one.
};

[[nodiscard]] std::vector<admin::Guess> guesses_of(const PortFacts& facts);
/// `is_withheld` is true if the task stays out of rotation because of the doubt.
[[nodiscard]] admin::Guess ambiguous_guess(std::uint16_t port, const std::vector<std::uint16_t>& rivals,
                                           bool is_withheld);
void say_port_is_in_doubt(Log& log, std::uint16_t port, const std::vector<std::uint16_t>& rivals, bool is_withheld);
void say_second_start(Log& log, SecondStartCause cause);

}  // namespace shoal::status
