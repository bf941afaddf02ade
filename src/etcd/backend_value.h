// Parses and formats the value of the etcd key that registers a server. The value is either a plain address such as
// "10.0.3.7:41233", which third-party tools also use, or a JSON object:
//
//   {"address": "10.0.3.7:41233", "backend": "web", "weight": 100, "state": "ready", "tags": {"version": "v2"}}
//
// `state` is "ready", "draining", "backup" or "guarded". Unknown fields are ignored. Malformed "tags" are ignored too,
// because other programs use that field with other types.
//
// For a backup server we write "backup": true, and also the state "backup" instead of "ready". A reader that does not
// know backups rejects that state. When parsing, either field marks a backup.
//
// Likewise, a server that speaks TLS or whose routes are protected has the state "guarded", because a reader
// might ignore its "protocol" and "route_options". When parsing, those two fields count whatever the state is.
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

/// Tags holds name-value pairs with unique names.
using Tags = std::vector<std::pair<std::string, std::string>>;
// Tags beyond this number are ignored. The limit is generous compared with gossip, where all of a task's tags must fit
// into 512 bytes.
inline constexpr std::size_t kTagsMax = 128;

struct BackendValue {
  Endpoint place;
  FixedString<64> pool;  // This is the backend's name, or empty for the sidecar's default backend.
  std::uint16_t weight = 100;
  bool draining = false;
  Tags tags;
  bool is_backup = false;
  // This is true if the task lists the backend in its setting health.any_of. Passing HAProxy's health check in one of
  // the listed backends is enough for the task.
  bool is_alternative = false;
  // In JSON this is written as "routes": ["app.example.com/api"], "strip_prefix": true, "route_options": "a=1 b=2".
  route::Declaration routes{};
  bool speaks_http2 = false;         // In JSON this is written as "protocol": "h2".
  WarmUp warm_up{};                  // In JSON this is written as "warm_up_seconds": 30, "worker_id": 7.
  bool speaks_tls = false;           // In JSON this is written as "protocol": "https".
  bool has_routes_on_trial = false;  // In JSON this is written as "routes_on_trial": true.

  [[nodiscard]] bool is_guarded() const { return speaks_tls || routes.is_protected(); }
};

/// Returns true if `text` contains only characters that HAProxy allows in names.
[[nodiscard]] bool is_backend_name(std::string_view text);
/// Parses a plain address or a JSON object. Returns an error message for the user, or "" on success.
[[nodiscard]] std::string read_backend_value(std::string_view text, BackendValue& out);
[[nodiscard]] std::string address_text(const BackendValue& value);
[[nodiscard]] std::string json_text(const BackendValue& value);

}  // namespace shoal::etcd
