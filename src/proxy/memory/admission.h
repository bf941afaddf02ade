// Decides how many open requests each backend may have, and writes the rules with which HAProxy enforces that.
//
// HAProxy answers 503 if a backend's load would exceed its base plus the room:
// - The load is the number of open requests. A websocket that the worker has accepted is mostly idle, and counts a
//   sixteenth. Since HAProxy 3.4, so does an event stream.
// - The base is the load that the backend has had for some seconds, so that its cost is part of the measured memory.
//   The sidecar stores it in a stick table. It stays as it is while memory is short.
// - The room is the number of the most expensive requests that still fit (budget.h). The sidecar sets it in a variable.
//
// A request without a large body is cheap until its response comes. It therefore gets more than twice the room, and is
// admitted a second time if its response is large. The large responses of a backend have their own load and base.
//
// For example, with a budget of 512 MB a backend can take a burst of 1,200 downloads. If their clients stall, the room
// shrinks to 85, which stops that backend and lets the others go on. With cheap long polls, the room stays large, and
// the backend can take as many again a few seconds later.
#pragma once

#include <cstdint>
#include <deque>
#include <map>
#include <string>
#include <string_view>
#include <vector>

#include "base/time.h"
#include "proxy/config_lines.h"
#include "proxy/memory/budget.h"

namespace shoal::proxy {

/// Returns a condition that is true if a backend has more open requests than it may always have, however short memory
/// is. The admission rules apply only then.
[[nodiscard]] std::string is_busy(const MemoryBudget& budget);
/// Writes the budget's lines for the section `global`.
void write_memory_limits(const MemoryBudget& budget, ConfigLines& out);
/// Writes the lines for the section `global` that keep the kernel's buffers for a stalled transfer small. They would
/// otherwise grow to 10 MB, sooner than the sidecar could measure that.
void write_socket_limits(ConfigLines& out);
/// Writes the rules for each service's backend. `counter` is a sticky counter that the user's lines leave free, such as
/// "sc2". If it is empty, each request counts as one of the most expensive.
void write_admission_rules(const MemoryBudget& budget, std::string_view counter, ConfigLines& out);
void write_admission_table(ConfigLines& out);

struct BackendLoad {
  std::uint64_t requests = 0;
  std::uint64_t streams = 0;  // So many of the requests are websockets or event streams.
  std::uint64_t base = 0;
};
/// The key is the name of a backend. For its large responses, the name is followed by "/large".
using BackendLoads = std::map<std::string, BackendLoad, std::less<>>;

/// The replies to these two runtime commands are the arguments of parse_backend_loads().
inline constexpr std::string_view kShowBackends = "show stat -1 2 -1";
inline constexpr std::string_view kShowBases = "show table shoal_load";
/// Leaves out the proxy's own backends, and those that have neither a base nor enough requests to need one.
[[nodiscard]] BackendLoads parse_backend_loads(std::string_view backends, std::string_view bases);

/// The reply to this command changes each second in which HAProxy refuses a request.
inline constexpr std::string_view kShowRefusal = "get var proc.shoal_refusal";
/// Returns the backend of the last refused request, or an empty string if there was none.
[[nodiscard]] std::string_view refusing_backend(std::string_view refusal);

/// Admission steers one HAProxy process.
class Admission {
 public:
  /// Returns the commands for HAProxy's runtime socket.
  [[nodiscard]] std::vector<std::string> step(Instant now, const MemoryBudget& budget, std::uint64_t used_bytes,
                                              const BackendLoads& loads);
  /// Call this if a step's commands may not have arrived.
  void forget_room() { room_ = 0; }

 private:
  struct Reading {
    Instant at;
    std::uint64_t used_bytes = 0;
    BackendLoads loads;
  };
  [[nodiscard]] std::uint64_t settled_requests(Instant now, std::string_view backend) const;

  std::deque<Reading> readings_;
  std::uint64_t room_ = 0;  // This is the last value that was sent to HAProxy.
};

}  // namespace shoal::proxy
