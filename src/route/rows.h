// Helps to visit only some rows of a sorted map or set of routes, which may have thousands.
#pragma once

#include <string>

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

}  // namespace shoal::route
