// LastTry decides which backends can use kLastTryRule. That haproxy.cfg rule stops retries once a request has reached
// two servers, so that a request that crashes its server cannot crash them all.
#pragma once

#include <map>
#include <string>
#include <string_view>
#include <vector>

#include "haproxy/advice/config_review.h"

namespace shoal::haproxy {

/// Returns true for the `tcp-response content` rules that make up the last try, in its present or an earlier form.
[[nodiscard]] bool is_last_try_rule(const ConfigLine& line);

/// The constructor scans every section once and caches the result, because thousands of backends may share a frontend.
class LastTry {
 public:
  explicit LastTry(const ConfigReview& review);

  /// If the backend or one of its frontends uses an HAProxy filter, returns the filter's keyword, such as
  /// `compression`. Otherwise returns an empty string.
  [[nodiscard]] std::string_view filter_of(const ReviewedBackend& backend) const;
  /// Returns the reason why the backend cannot use the rule, such as "without Lua", or an empty string if it can.
  [[nodiscard]] std::string obstacle_in(const ReviewedBackend& backend) const;

 private:
  [[nodiscard]] std::string_view first_filter(const std::vector<const ConfigSection*>& sections) const;

  const ConfigReview& review_;
  std::map<const ConfigSection*, std::string_view> filters_;
  // A frontend with a dynamic `use_backend` can reach every backend. If such a frontend uses a filter, this holds the
  // filter's keyword.
  std::string_view filter_for_all_;
};

}  // namespace shoal::haproxy
