// Reads the stick table in which the HAProxy of `shoal proxy` counts the requests that it fails before they reach their
// backend. HAProxy's own statistics cannot tell whose requests those were. `show table` prints:
//
//   # table: shoal_closed, type: string, size:2048, used:1
//   0x55d0c8a3f0a0: key=shop use=0 exp=0 http_req_cnt=17
#pragma once

#include <cstdint>
#include <string_view>

#include "base/words.h"
#include "haproxy/words.h"

namespace shoal::haproxy {

/// A stick table has the name of the backend that declares it.
inline constexpr std::string_view kFailureTable = "shoal_closed";

/// Calls `visit(backend, count)` for each entry in the reply to `show table`.
template <typename Visit>
void each_failure_count(std::string_view reply, Visit&& visit) {
  while (!reply.empty()) {
    std::string_view backend;
    for (std::string_view line = take_until(reply, '\n'); !line.empty();) {
      std::string_view value = take_until(line, ' ');
      const std::string_view name = take_until(value, '=');
      if (name == "key") backend = value;
      std::uint32_t count = 0;
      if (name == "http_req_cnt" && !backend.empty() && parse_number(value, count)) visit(backend, count);
    }
  }
}

}  // namespace shoal::haproxy
