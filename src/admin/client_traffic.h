// Defines the response to GET /v1/traffic. The field names are also the JSON keys, which must not change.
#pragma once

#include <cstdint>
#include <string>
#include <vector>

namespace shoal::admin {

/// ClientTraffic counts the requests for one backend in the last `window_ms`, summed over all HAProxies. Unlike a
/// server's Traffic, it counts a retried request once, and includes the 5xx answers of HAProxy itself.
struct ClientTraffic {
  std::string backend;
  std::uint32_t window_ms = 0;
  std::uint32_t requests = 0;  // This includes `errors`.
  std::uint32_t errors = 0;
  // These two histories have one entry per 10 s for the last few minutes, oldest first.
  std::vector<std::uint32_t> past_requests{};
  std::vector<std::uint32_t> past_failures{};
};

[[nodiscard]] std::string to_json(const std::vector<ClientTraffic>& backends);

}  // namespace shoal::admin
