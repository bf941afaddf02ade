#include "sim/renewals/authority.h"

#include <algorithm>

namespace shoal::test::renewals {
namespace {

constexpr Duration kWeek = 7 * 24h;

std::ptrdiff_t count_within(const std::vector<std::int64_t>& times, std::int64_t now_ms, Duration window) {
  return times.end() - std::upper_bound(times.begin(), times.end(), now_ms - to_ms(window));
}

}  // namespace

std::string Authority::limit_for(std::int64_t now_ms, const std::string& name, bool is_exempt) const {
  const auto failures = failures_ms_.find(name);
  if (failures != failures_ms_.end() && count_within(failures->second, now_ms, 1h) >= 5) return "5 failures an hour";
  if (is_exempt) return {};
  if (count_within(orders_ms_, now_ms, 3h) >= 300) return "300 orders in three hours";
  const auto issued = issued_ms_.find(name);
  if (issued == issued_ms_.end()) return count_within(new_names_ms_, now_ms, kWeek) >= 50 ? "50 new names a week" : "";
  return count_within(issued->second, now_ms, kWeek) >= 5 ? "5 equal certificates a week" : "";
}

certificates::OrderOutcome Authority::order(std::int64_t now_ms, const std::string& name,
                                            const certificates::Certificate* replaced,
                                            certificates::Certificate& issued) {
  if (is_down) return {.failure = {certificates::Cause::kUnreachable, "connection refused"}};
  if (const std::string limit = limit_for(now_ms, name, replaced != nullptr && has_revoked(*replaced));
      !limit.empty()) {
    if (reached_limit.empty()) reached_limit = name + " has reached the limit of " + limit;
    return {.failure = {certificates::Cause::kRateLimit, limit}};
  }
  orders_ms_.push_back(now_ms);
  if (unreachable_names.contains(name)) {
    failures_ms_[name].push_back(now_ms);
    return {.failure = {certificates::Cause::kNoConnection, "connection refused"}, .has_ordered = true};
  }
  if (!issued_ms_.contains(name)) new_names_ms_.push_back(now_ms);
  issued_ms_[name].push_back(now_ms);
  ++certificates;
  issued = {{name}, now_ms - to_ms(1h), now_ms - to_ms(1h) + to_ms(life)};
  return {.is_issued = true, .has_ordered = true};
}

certificates::Advice Authority::advice(std::int64_t now_ms, const certificates::Certificate& certificate,
                                       Rng& rng) const {
  if (is_down) return certificates::Advice::kNone;
  // The window spans 2% of the lifetime, around the usual time of renewal. lego picks a random moment in it.
  const std::int64_t life_ms = certificate.not_after_ms - certificate.not_before_ms;
  const std::int64_t middle_ms = certificate.not_after_ms - life_ms / (life_ms < to_ms(10 * 24h) ? 2 : 3);
  const auto offset_ms = static_cast<std::int64_t>(rng.below(static_cast<std::uint64_t>(life_ms / 50)));
  const bool is_time = has_revoked(certificate) || now_ms >= middle_ms - life_ms / 100 + offset_ms;
  return is_time ? certificates::Advice::kRenew : certificates::Advice::kWait;
}

}  // namespace shoal::test::renewals
