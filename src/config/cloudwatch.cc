#include "config/cloudwatch.h"

#include "config/setters.h"

namespace shoal::config {

std::string check_cloudwatch_namespace(std::string_view text) {
  constexpr std::size_t kBytesMax = 255;
  constexpr std::string_view kAllowed = "abcdefghijklmnopqrstuvwxyzABCDEFGHIJKLMNOPQRSTUVWXYZ0123456789.-_/#: ";
  if (text.size() > kBytesMax) return "has " + std::to_string(text.size()) + " characters; CloudWatch allows 255";
  if (text.find_first_not_of(kAllowed) != std::string_view::npos || text.starts_with(':') || text.starts_with(' '))
    return "is not a CloudWatch namespace; use letters, digits and . - _ / #, as in shoal/production";
  if (text.starts_with("AWS/")) return "begins with AWS/, which is for Amazon's own services; write shoal/production";
  return {};
}

std::string set_cloudwatch_interval(const Setting& setting, const Words& words, const Destination& to) {
  std::string wrong = set_duration<&Config::metrics, &Metrics::cloudwatch_interval>(setting, words, to);
  if (!wrong.empty()) return wrong;
  const Duration interval = to.config.metrics.cloudwatch_interval;
  if (interval % 1s == Duration{} && 1min % interval == Duration{}) return {};
  return "does not divide a minute into whole seconds, so CloudWatch's sums would vary; write 60s, 30s, 10s or 1s";
}

}  // namespace shoal::config
