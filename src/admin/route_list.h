// What `shoal routes` tells. The names of the JSON are these fields' names, and stay.
#pragma once

#include <cstdint>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "admin/states.h"

namespace shoal::admin {

struct RouteRow {
  std::string route;
  std::string backend;
  bool strip_prefix = false;
  std::string source;  // tasks, settings
  OpenEnum<RouteState> state;
  std::uint32_t tasks = 0;                               // Of its backend.
  std::optional<std::int64_t> certificate_expires_ms{};  // Unix time.
};

/// GET /v1/routes
struct RouteList {
  std::vector<RouteRow> routes;
};

/// POST /v1/routes/remove
struct RouteRemoval {
  std::string route;
};

template <typename V>
void visit(V& v, RouteRow& x) {
  v("route", x.route);
  v("backend", x.backend);
  v("strip_prefix", x.strip_prefix);
  v("source", x.source);
  v("state", x.state);
  v("tasks", x.tasks);
  v("certificate_expires_ms", x.certificate_expires_ms);
}

[[nodiscard]] std::string to_json(const RouteList& list);
/// False when the text is no such list; then `out` may hold anything.
[[nodiscard]] bool from_json(std::string_view text, RouteList& out);
[[nodiscard]] std::string to_json(const RouteRemoval& request);
/// Gives what is wrong, or nothing.
[[nodiscard]] std::string read_request(std::string_view text, RouteRemoval& out);

}  // namespace shoal::admin
