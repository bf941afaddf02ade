#include "route/variant_order.h"

#include <algorithm>

#include "route/rows.h"

namespace shoal::route {
namespace {

bool gives_way(const Routes::value_type& row, const Routes::value_type& other) {
  return other.second.unnamed_since_ms < row.second.unnamed_since_ms && other.second.backend != row.second.backend &&
         other.first != without_conditions(other.first);
}

void sort_by_conditions(RouteRefs& rows) {
  const auto weight_of = [](const auto* row) { return std::pair(is_exact(row->first), headers_of(row->first).size()); };
  std::stable_sort(rows.begin(), rows.end(), [&](const auto* a, const auto* b) { return weight_of(a) > weight_of(b); });
}

/// Appends `row` to `out`, after the rows to which it gives way. Those are strictly older, so the recursion ends.
// NOLINTNEXTLINE(misc-no-recursion)
void append_after_elders(const Routes::value_type* row, const RouteRefs& rows, RouteRefs& out) {
  if (std::find(out.begin(), out.end(), row) != out.end()) return;
  for (const Routes::value_type* other : rows) {
    if (gives_way(*row, *other)) append_after_elders(other, rows, out);
  }
  out.push_back(row);
}

}  // namespace

bool narrows_variant(std::string_view route, std::string_view other) {
  const std::string_view plain = without_conditions(other);
  if (other == route || other == plain || plain != without_conditions(route)) return false;
  if (is_exact(other) && without_headers(other) != without_headers(route)) return false;
  return needs_only(headers_of(route), other);
}

bool precedes_exact_route(const Routes& routes, std::string_view route) {
  const auto row = is_exact(route) || header_conditions(route).empty() ? routes.end() : routes.find(route);
  if (row == routes.end()) return false;
  bool precedes = false;
  for (const char* const slash : {"", "/"}) {
    const auto exact = routes.find(std::string(without_conditions(route)).append(slash).append(kExactMark));
    if (exact == routes.end()) continue;
    if (exact->second.backend == row->second.backend) return false;
    precedes = precedes || gives_way(*exact, *row);
  }
  return precedes;
}

RouteRefs header_variants_of(const Routes& routes, std::string_view place) {
  RouteRefs out;
  for (const Routes::value_type& row : rows_starting_with(routes, std::string(place) + "[")) {
    if (without_headers(row.first) == place) out.push_back(&row);
  }
  return out;
}

RouteRefs in_order_of_trial(const Routes& routes, RouteRefs rows) {
  if (rows.empty()) return rows;
  const RouteRefs own = rows;
  if (is_exact(own[0]->first)) {
    for (const Routes::value_type* wider : header_variants_of(routes, without_conditions(own[0]->first))) {
      // A header must not become a way around the protection of the same backend's exact route.
      const auto protects = [wider](const auto* row) {
        return row->second.backend == wider->second.backend && row->second.options.is_protected();
      };
      if (std::none_of(own.begin(), own.end(), protects)) rows.push_back(wider);
    }
  }
  sort_by_conditions(rows);
  RouteRefs out;
  // HAProxy comes to the wider routes anyway if nothing here matches.
  for (std::size_t i = 0; i < own.size(); ++i) append_after_elders(rows[i], rows, out);
  return out;
}

}  // namespace shoal::route
