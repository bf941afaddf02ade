#include "sidecar/stop.h"

#include <array>

namespace shoal::sidecar {

struct Stop::Table {
  using Row = std::array<Cell, static_cast<std::size_t>(Event::kCount)>;
  static constexpr Cell kLeaves{State::kLeaving, Act::kLeave};
  static constexpr Cell kEnds{State::kEnded, Act::kEnd};
  static constexpr Cell kStays{State::kCount, Act::kNothing};
  // The table has a row for each State and a column for each Event, in the order of the enums. The events are a request
  // to stop the sidecar, a request to stop it at once, the exit of the last HAProxy ("alone"), the shutdown timeout,
  // and the sidecar having left the gossip cluster.
  // clang-format off
  static constexpr std::array<Row, static_cast<std::size_t>(State::kCount)> kCells = {{
    //           asked                               at once  alone    time is up  left
    /* Running */ {{{State::kServing, Act::kServeOn}, kLeaves, kStays,  kStays,     kEnds}},
    /* Serving */ {{kLeaves,                          kLeaves, kLeaves, kLeaves,    kEnds}},
    /* Leaving */ {{kEnds,                            kEnds,   kStays,  kEnds,      kEnds}},
    /* Ended   */ {{kStays,                           kStays,  kStays,  kStays,     kStays}},
  }};
  // clang-format on
};

Stop::Act Stop::happen(Event event) {
  const Cell cell = Table::kCells[static_cast<std::size_t>(state_)][static_cast<std::size_t>(event)];
  if (cell.next != State::kCount) state_ = cell.next;
  return cell.act;
}

}  // namespace shoal::sidecar
