// Decides what the proxy ends when refusing new requests does not keep its memory within the budget.
#pragma once

#include <cstdint>
#include <span>
#include <string>
#include <string_view>
#include <vector>

#include "proxy/memory/budget.h"

namespace shoal::proxy {

/// Returns how many old HAProxy processes have to end. `old_bytes` has their resident memory, the oldest first.
///
/// They end if memory is critical, or if those besides the largest hold more than half of the budget, which would leave
/// no room for a burst of requests. While a backend is refusing requests, they may hold only a quarter. A process that
/// alone holds more than half has very many connections, such as 10,000 websockets. It ends only at 95% of the budget,
/// or if memory is short and a backend is refusing requests.
[[nodiscard]] std::size_t old_processes_to_end(const MemoryBudget& budget, std::uint64_t used_bytes,
                                               std::span<const std::uint64_t> old_bytes, bool is_refusing);

struct StalledTransfers {
  std::string backend;
  std::vector<std::string> sessions;  // These are the ids that `shutdown session` takes.
};
/// Chooses some of the requests whose data waits for a client or worker, from the backend that has most of them.
/// `sessions` is the reply to `show sess`. Idle websockets and requests that wait for an answer are never chosen.
[[nodiscard]] StalledTransfers transfers_to_end(std::string_view sessions);

}  // namespace shoal::proxy
