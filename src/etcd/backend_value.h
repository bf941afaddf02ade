// What stands under a key: "10.0.3.7:41233", as controllers and backends have long written it, or JSON with more in it:
//
//   {"address": "10.0.3.7:41233", "backend": "web", "weight": 100, "state": "ready", "tags": {"version": "v2"}}
//
// Unknown members of the object are left alone. `state` is "ready" or "draining". Other programs have "tags"
// of other shapes, so whatever is no tag there is left alone too.
//
// A backup has "backup": true, and the state "backup" for "ready": older sidecars refuse that, and so cannot make an
// active server of it. Either is enough when it is read.
#pragma once

#include <cstddef>
#include <cstdint>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "base/containers.h"
#include "base/endpoint.h"
#include "base/warm_up.h"
#include "route/route.h"

namespace shoal::etcd {

/// Names and values; each name once.
using Tags = std::vector<std::pair<std::string, std::string>>;
inline constexpr std::size_t kTagsMax = 128;  // More than fit into gossip's 512 bytes. The rest are not read.

struct BackendValue {
  Endpoint place;
  FixedString<64> pool;  // Empty: the reader's default.
  std::uint16_t weight = 100;
  bool draining = false;
  Tags tags;
  bool is_backup = false;
  bool is_alternative = false;  // Its backend is among the task's health.any_of.
  route::Declaration routes{};  // "routes": ["app.example.com/api"], "strip_prefix": true, "route_options": "a=1 b=2"
  bool speaks_http2 = false;    // "protocol": "h2"
  WarmUp warm_up{};             // "warm_up_seconds": 30, "worker_id": 7
};

/// It has only the characters of HAProxy's names.
[[nodiscard]] bool is_backend_name(std::string_view text);
/// Gives what is wrong, in words that say what to write instead; empty when all is well.
[[nodiscard]] std::string read_backend_value(std::string_view text, BackendValue& out);
[[nodiscard]] std::string address_text(const BackendValue& value);
[[nodiscard]] std::string json_text(const BackendValue& value);

}  // namespace shoal::etcd
