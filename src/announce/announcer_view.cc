// Implements the Announcer methods that summarize the sidecars' responses for health checks and status reports.
#include <algorithm>

#include "announce/announcer.h"

namespace shoal::announce {

void Announcer::confirm(Instant now, Instant since, AnnouncerOutbox& out) {
  tick(now, out);
  if (statement_ != Statement::kReady) return;
  for (Sidecar& sidecar : sidecars_) {
    // An unanswered query is already being retried with backoff, so do not send another.
    const bool is_asked = sidecar.unanswered > 0;
    const bool has_said = sidecar.answered_at != kNever && sidecar.answered_at >= since;
    if (is_here(sidecar.status) && !is_asked && !has_said) ask(now, sidecar, out);
  }
}

bool Announcer::is_confirmed(Instant since) const {
  if (statement_ != Statement::kReady) return true;
  return std::all_of(sidecars_.begin(), sidecars_.end(), [&](const Sidecar& s) {
    return !is_here(s.status) || (s.answered_at != kNever && s.answered_at >= since);
  });
}

std::uint32_t Announcer::proxies_in_rotation(Instant since) const {
  if (statement_ == Statement::kDeparting) return 0;
  std::uint32_t count = 0;
  for (const Sidecar& s : sidecars_) {
    if (is_here(s.status) && s.answered_at != kNever && s.answered_at >= since) count += s.proxies_in_rotation;
  }
  return count;
}

Others Announcer::others() const {
  Others result = Others::kServe;
  for (const Sidecar& sidecar : sidecars_) {
    if (!was_announced_ || !is_here(sidecar.status) || !sidecar.is_shoal) continue;
    if (result != Others::kNone && sidecar.others != Others::kServe) result = sidecar.others;
  }
  return result;
}

bool Announcer::holds_requests() const {
  const auto holds = [](const Sidecar& sidecar) { return sidecar.holds || !is_here(sidecar.status); };
  return sidecars_here() > 0 && std::all_of(sidecars_.begin(), sidecars_.end(), holds);
}

Announcer::SidecarView Announcer::view_of(const Sidecar& sidecar) {
  SidecarView view;
  view.name = sidecar.name;
  view.gossip = sidecar.gossip;
  view.status = sidecar.status;
  view.answered = sidecar.answered;
  view.reason = sidecar.reason;
  view.by_operator = sidecar.by_operator;
  view.idle = sidecar.idle;
  view.reason_text = sidecar.reason_text;
  view.server = sidecar.server;
  view.proxies_up = sidecar.proxies_up;
  view.proxies_total = sidecar.proxies_total;
  view.proxies_in_rotation = sidecar.proxies_in_rotation;
  view.in_flight = sidecar.in_flight.value_or(0);
  view.answered_at = sidecar.answered_at;
  view.unanswered = sidecar.unanswered;
  view.watch = sidecar.watch;
  return view;
}

}  // namespace shoal::announce
