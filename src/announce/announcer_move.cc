// Implements the part of Announcer that tracks a move, in which a task changes its port and each sidecar switches its
// HAProxies to the new port.
#include <algorithm>

#include "announce/announcer.h"

namespace shoal::announce {
namespace {

/// The interval between polls of a sidecar is a quarter of the time since the move began, clamped to these bounds. The
/// end of a quick move is thus noticed early, and a slow move causes little traffic.
constexpr Duration kMovePollMin = 50ms;
constexpr Duration kMovePollMax = 500ms;
/// After this time, a sidecar's move counts as done whatever stage it reports, so that a stuck sidecar is not polled
/// forever. A much shorter time would end a move while long requests still use the old port.
constexpr Duration kMoveFollowedFor = 10min;
/// A move waits this long for a sidecar that has disappeared, because the sidecar may be restarting while its HAProxy
/// still uses the old port. Our systemd units restart a sidecar after 1 s, and it then needs time to rejoin. The limit
/// does not apply if no sidecar remains.
constexpr Duration kSidecarRestartsWithin = 10s;

}  // namespace

void Announcer::begin_move(Instant now, std::uint16_t port) {
  if (!was_announced_) {
    first_port_ = port;
    return;
  }
  what_.has_moved = port != first_port_;
  moved_at_ = now;
  for (Sidecar& sidecar : sidecars_) sidecar.move = MoveStage::kMoving;
}

void Announcer::follow_move(Instant now, Sidecar& sidecar, const AnnounceAnswer& answer) {
  if (answer.move == MoveStage::kUnsupported) {
    // The response has no move stage. Either the sidecar is not shoal, or it rejected the query without consulting its
    // HAProxies.
    if (answer.accepted || answer.by_operator) sidecar.move = MoveStage::kDone;
    if (answer.reason == Reason::kFix && !sidecar.had_us) sidecar.move = MoveStage::kDone;
    return;
  }
  if (moved_at_ == kNever) return;
  const Duration age = now - moved_at_;
  // Do not wait for a sidecar that cannot use the new port if it never had the old port in rotation either.
  const bool is_unaffected = answer.move == MoveStage::kBlocked && !sidecar.had_us;
  sidecar.move = is_unaffected || age >= kMoveFollowedFor ? MoveStage::kDone : answer.move;
  if (sidecar.move == MoveStage::kDone) return;
  sidecar.next_try = earlier(sidecar.next_try, now + rng_.jittered(std::clamp(age / 4, kMovePollMin, kMovePollMax)));
}

bool Announcer::has_lost_all_sidecars() const {
  const auto had_us = [](const Sidecar& sidecar) { return sidecar.had_us; };
  return sidecars_here() == 0 && (lost_one_ || std::any_of(sidecars_.begin(), sidecars_.end(), had_us));
}

Instant Announcer::move_waits_until(const Sidecar& sidecar) {
  const bool is_missed = !is_here(sidecar.status) && sidecar.had_us && sidecar.move < MoveStage::kDraining;
  return is_missed ? sidecar.status_since + kSidecarRestartsWithin : Instant{};
}

bool Announcer::can_move() const {
  return !has_lost_all_sidecars() && std::none_of(sidecars_.begin(), sidecars_.end(), [](const Sidecar& sidecar) {
    return is_here(sidecar.status) && !sidecar.is_shoal;
  });
}

MoveProgress Announcer::move_progress() const {
  MoveProgress progress;
  for (const Sidecar& sidecar : sidecars_) {
    if (sidecar.move == MoveStage::kDone) continue;
    if (is_here(sidecar.status)) {
      const bool is_silent = sidecar.answered == Answered::kNothing;
      progress.add({sidecar.move, is_silent ? "a sidecar has not answered" : sidecar.reason_text.view()});
    } else if (const Instant until = move_waits_until(sidecar);
               now_ < until || (until != Instant{} && sidecars_here() == 0)) {
      progress.add({MoveStage::kMoving, "a sidecar has gone, and its HAProxy may still use the old port"});
    }
  }
  return progress;
}

}  // namespace shoal::announce
