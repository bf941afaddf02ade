// StrippedPaths knows which prefix the tasks of one backend want removed from the paths of their routes. A route in the
// settings that says nothing about strip_prefix follows them, so that a line which only adds a header or a password
// does not change the paths that the worker sees.
#pragma once

#include <functional>
#include <map>
#include <string>
#include <string_view>

#include "route/claims.h"

namespace shoal::route {

class StrippedPaths {
 public:
  /// If several calls have the same route, the first one decides.
  void add(const Claims& claims);
  /// Returns `options`, changed so that `route` strips what the best matching route of the tasks strips.
  [[nodiscard]] Options applied_to(std::string_view route, const Options& options) const;

 private:
  std::map<std::string, std::string, std::less<>> by_route_;  // A route that strips nothing has an empty value.
};

/// Returns true if the options of a route in the settings turn strip_prefix on or off.
[[nodiscard]] bool decides_stripping(const Options& fixed);

}  // namespace shoal::route
