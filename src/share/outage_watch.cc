#include "share/outage_watch.h"

namespace shoal::share {
namespace {

// A single task often fails for a second or two. An outage lasts for three looks.
constexpr Duration kOutageMin = 2s;
// This covers a first ejection, or the health checks of a task that recovers some seconds after the others.
constexpr Duration kOutageRecovery = 15s;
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

bool OutageWatch::Crashes::is_down(const SideLook& side) const {
  // Tasks that have exited with their workers are in no count. They differ from stopped ones only by their crashes.
  const bool have_all_exited = side.working() == 0 && recent_until_ != Instant{};
  return side.failing > side.working() || 2 * recent_ > side.working() + side.failing || have_all_exited;
}

void OutageWatch::on_look(Instant now, const RolloutLook& look, const SideCounts& ended, const Judge& judge,
                          bool is_accused) {
  // Every sidecar counts the same crashes.
  const auto sidecars = static_cast<double>(look.sidecars.size());
  new_crashes_.add(now, static_cast<double>(ended.new_side.crashes) / sidecars,
                   look.sidecars[0].new_side.working() > 0);
  old_crashes_.add(now, static_cast<double>(ended.old_side.crashes) / sidecars,
                   look.sidecars[0].old_side.working() > 0);
  // If only one sidecar sees the old tasks fail, the fault is that sidecar's.
  bool is_old_down = true;
  bool is_new_down = false;
  for (const SidecarLook& sidecar : look.sidecars) {
    is_old_down = is_old_down && old_crashes_.is_down(sidecar.old_side);
    is_new_down = is_new_down || sidecar.new_side.working() == 0 || new_crashes_.is_down(sidecar.new_side);
  }
  // Unhealthy old tasks do not excuse the new side's errors while other old ones are healthy and answer everything.
  const bool does_old_answer =
      look.sidecars[0].old_side.working() > 0 && ended.old_side.requests > 0 && ended.old_side.failures == 0;
  if (does_old_answer && judge.do_new_requests_fail()) is_old_down = false;
  const bool does_old_fail = is_old_down || judge.do_old_requests_fail();
  const bool does_new_fail = is_new_down || is_accused || judge.do_new_requests_fail();
  both_fail_since_ = does_old_fail && does_new_fail ? earlier(both_fail_since_, now) : kNever;
  if (do_both_fail() && now - both_fail_since_ >= kOutageMin) excused_until_ = now + kOutageRecovery;
}

}  // namespace shoal::share
