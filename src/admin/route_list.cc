#include "admin/route_list.h"

#include "admin/json_fields.h"

namespace shoal::admin {

template <typename V>
void visit(V& v, RouteRemoval& x) {
  v("route", x.route);
}

std::optional<std::string_view> RouteRow::option(std::string_view name) const {
  for (const std::string_view word : options) {
    if (word.starts_with(name) && word.substr(name.size()).starts_with('=')) return word.substr(name.size() + 1);
  }
  return std::nullopt;
}

void RouteRow::hide_secrets() {
  const bool is_protected = fault || option("auth") || option("allow");
  for (std::string& word : options) {
    const auto hide_after = [&word](std::string_view marks, std::string_view replacement) {
      const std::size_t mark = word.find_first_of(marks);
      if (mark < word.size() - 1) word.replace(mark + 1, std::string::npos, replacement);
    };
    if (word.starts_with("request_header=")) hide_after(":", " (hidden)");
    // What remains is still a valid value, from which `shoal explain` reads the status and the target.
    if (is_protected && word.starts_with("respond=") && !word.starts_with("respond=204")) hide_after(" ", "(hidden)");
    if (is_protected && word.starts_with("redirect=")) hide_after("?#", "(hidden)");
  }
}

std::string to_json(const RouteList& list) { return rows_json("routes", list.routes); }

bool from_json(std::string_view text, RouteList& out) { return read_rows_json(text, "routes", out.routes); }

std::string to_json(const RouteLookup& lookup) { return object_json(lookup); }

bool from_json(std::string_view text, RouteLookup& out) { return read_object_json(text, out); }

std::string to_json(const RouteRemoval& request) { return object_json(request); }

std::string read_request(std::string_view text, RouteRemoval& out) {
  return read_object_json(text, out) && !out.route.empty() ? "" : R"(the request is not {"route": "HOST/PATH"})";
}

}  // namespace shoal::admin
