// Helps to visit only some rows of a sorted map or set of routes, which may have thousands.
#pragma once

#include <algorithm>
#include <string>
#include <vector>

namespace shoal::route {

template <typename Iterator>
struct RowRange {
  Iterator first;
  Iterator last;

  [[nodiscard]] Iterator begin() const { return first; }
  [[nodiscard]] Iterator end() const { return last; }
};

/// Returns the rows whose key begins with `start`. REQUIRES: the keys are printable ASCII, as routes are.
template <typename Rows>
[[nodiscard]] RowRange<typename Rows::const_iterator> rows_starting_with(const Rows& rows, const std::string& start) {
  return {rows.lower_bound(start), rows.lower_bound(start + '\x7f')};
}

/// Returns the rows of the routes that have exactly this host.
template <typename Rows>
[[nodiscard]] std::vector<const typename Rows::value_type*> rows_of_host(const Rows& rows, const std::string& host) {
  std::vector<const typename Rows::value_type*> out;
  if (const auto whole = rows.find(host); whole != rows.end()) out.push_back(&*whole);
  for (const char mark : {'/', '['}) {
    for (const auto& row : rows_starting_with(rows, host + mark)) out.push_back(&row);
  }
  return out;
}

/// Returns the rows that `other` lacks, or has with another value. It passes once over each map, without searching.
template <typename Rows, typename Other>
[[nodiscard]] std::vector<const typename Rows::value_type*> rows_not_in(const Rows& rows, const Other& other) {
  std::vector<const typename Rows::value_type*> out;
  auto twin = other.begin();
  for (const auto& row : rows) {
    int order = 1;
    while (twin != other.end() && (order = twin->first.compare(row.first)) < 0) ++twin;
    if (order != 0 || twin->second != row.second) out.push_back(&row);
    if (order == 0) ++twin;
  }
  return out;
}

template <typename Rows>
[[nodiscard]] bool has_protected_route(const Rows& rows) {
  return std::any_of(rows.begin(), rows.end(), [](const auto& row) { return row.second.options.is_protected(); });
}

}  // namespace shoal::route
