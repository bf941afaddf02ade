#include "share/outage_watch.h"

namespace shoal::share {
namespace {

// Both the new and the old tasks must fail for this long (three polls) to count as an outage, because a single task
// often fails for a second or two.
constexpr Duration kOutageMin = 2s;
// The new tasks are not judged for this long after an outage. That outlasts a failing server's first removal from
// rotation (about 10 s), and allows for a task that passes its health checks some seconds later than the rest.
constexpr Duration kOutageRecovery = 15s;
// Crashes within this time are added up, because an outage reaches the tasks some seconds apart. A much longer time
// would make unrelated crashes look like an outage.
constexpr Duration kCrashesTogetherWithin = 15s;

}  // namespace

void OutageWatch::Crashes::add(Instant now, double count, bool has_working_task) {
  if (now >= recent_until_) {
    recent_ = 0;
    if (has_working_task) recent_until_ = {};
    if (count > 0) recent_until_ = now + kCrashesTogetherWithin;
  }
  recent_ += count;
}

bool OutageWatch::Crashes::is_down(const SideSnapshot& side) const {
  // A task that exits when its worker crashes is counted neither as working nor as failing, just like a task that was
  // stopped on purpose. So a version without tasks is down only if a crash was recorded (`recent_until_` is set).
  const bool have_all_exited = side.working() == 0 && recent_until_ != Instant{};
  return side.failing > side.working() || 2 * recent_ > side.working() + side.failing || have_all_exited;
}

void OutageWatch::on_snapshot(Instant now, const RolloutSnapshot& snapshot, const SideCounts& ended, const Judge& judge,
                              bool is_accused) {
  // Every sidecar reports the same crashes, so divide the sum by the number of sidecars.
  const auto sidecars = static_cast<double>(snapshot.sidecars.size());
  new_crashes_.add(now, static_cast<double>(ended.new_side.crashes) / sidecars,
                   snapshot.sidecars[0].new_side.working() > 0);
  old_crashes_.add(now, static_cast<double>(ended.old_side.crashes) / sidecars,
                   snapshot.sidecars[0].old_side.working() > 0);
  // The old tasks count as down only if all sidecars agree. Otherwise the problem is local to a sidecar.
  bool is_old_down = true;
  bool is_new_down = false;
  for (const SidecarSnapshot& sidecar : snapshot.sidecars) {
    is_old_down = is_old_down && old_crashes_.is_down(sidecar.old_side);
    is_new_down = is_new_down || sidecar.new_side.working() == 0 || new_crashes_.is_down(sidecar.new_side);
  }
  // If the remaining healthy old tasks serve every request while the new tasks return errors, this is not a shared
  // outage, however many old tasks are unhealthy.
  const bool does_old_answer =
      snapshot.sidecars[0].old_side.working() > 0 && ended.old_side.requests > 0 && ended.old_side.failures == 0;
  if (does_old_answer && judge.do_new_requests_fail()) is_old_down = false;
  const bool does_old_fail = is_old_down || judge.do_old_requests_fail();
  const bool does_new_fail = is_new_down || is_accused || judge.do_new_requests_fail();
  both_fail_since_ = does_old_fail && does_new_fail ? earlier(both_fail_since_, now) : kNever;
  if (do_both_fail() && now - both_fail_since_ >= kOutageMin) excused_until_ = now + kOutageRecovery;
}

}  // namespace shoal::share
