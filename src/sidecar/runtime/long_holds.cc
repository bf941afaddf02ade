#include "sidecar/runtime/long_holds.h"

namespace shoal::sidecar {
namespace {

constexpr Duration kLongHoldRenewalGap = 1s;

bool is_expected_back(const TaskRecord& task) {
  if (!task.is_returning || !task.servable || task.wish != announce::Wish::kNone) return false;
  return task.by_key || (task.is_present() && !task.announcement.is_outdated() && !task.silence.is_silent());
}

}  // namespace

void LongHolds::renew(Instant now) {
  if (now < next_deadline()) return;
  renew_at_ = now + kLongHoldRenewalGap;
  records_.erase_if([this](std::uint32_t index) { return !is_expected_back(registry_[index]); });
  for (std::size_t i = 0; i < records_.size(); ++i) {
    const auto backend = haproxy::BackendName::parse(registry_[records_[i]].announcement->pool);
    if (backend && !variables_.extend_hold(*backend)) return;
  }
}

}  // namespace shoal::sidecar
