// ProtectionChanges remembers how the routes' `auth`, `allow` and `max_body` have changed since the last command that
// set a backend's rule, so that the command can tell its user.
#pragma once

#include <cstdint>
#include <functional>
#include <map>
#include <string>
#include <string_view>

#include "admin/shares.h"
#include "route/route.h"

namespace shoal::status {

/// Returns true if `after` has a smaller `max_body` than `before`.
[[nodiscard]] bool limits_more(const route::Options& after, const route::Options& before);

class ProtectionChanges {
 public:
  /// Records that HAProxy has a new protection or limit for the route. `revision` is that of the backend's rule.
  void add(const std::string& backend, std::uint64_t revision, const std::string& route, const route::Options& before,
           const route::Options& after);
  /// Fills in the fields `loosened`, `tightened` and `limited`.
  void amend(std::uint64_t revision, admin::BackendShares& shares) const;

 private:
  struct Change {
    route::Options before;
    route::Options after;
  };
  struct OfRule {
    std::uint64_t revision = 0;
    std::map<std::string, Change> by_route{};
    bool has_more = false;
  };

  std::map<std::string, OfRule, std::less<>> by_backend_;
};

}  // namespace shoal::status
