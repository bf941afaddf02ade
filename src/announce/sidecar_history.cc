#include "announce/sidecar_history.h"

#include <algorithm>

#include "base/hash.h"

namespace shoal::announce {

SidecarHistory::Sidecar* SidecarHistory::find(const Endpoint& gossip) {
  for (Sidecar& sidecar : sidecars_) {
    if (sidecar.gossip == gossip) return &sidecar;
  }
  return nullptr;
}

void SidecarHistory::on_announced_to(std::string_view name, const Endpoint& gossip) {
  if (find(gossip) != nullptr) return;
  if (sidecars_.full()) {
    const auto lost = std::find_if(sidecars_.begin(), sidecars_.end(), [](const Sidecar& s) { return !s.is_here; });
    if (lost == sidecars_.end()) return;
    std::rotate(lost, lost + 1, sidecars_.end());
    sidecars_.swap_erase(sidecars_.size() - 1);
  }
  Sidecar& sidecar = sidecars_.emplace_back();
  sidecar.gossip = gossip;
  sidecar.name = hash64(as_bytes(name));
}

void SidecarHistory::on_member(std::string_view name, const Endpoint& gossip, bool is_here) {
  const std::uint64_t hash = hash64(as_bytes(name));
  for (Sidecar& sidecar : sidecars_) {
    if (is_here && sidecar.gossip == gossip) {
      sidecar.name = hash;
      sidecar.is_here = true;
    } else if (sidecar.name == hash) {
      sidecar.is_here = false;
    }
  }
}

void SidecarHistory::on_answer(const Endpoint& gossip, const ProcessWatch& watch) {
  Sidecar* const sidecar = find(gossip);
  if (sidecar == nullptr) return;
  const bool is_new_watch = sidecar->has_answered && watch.id != 0 && watch.id != sidecar->watch.id;
  sidecar->has_answered = true;
  if (is_new_watch && watch.processes != sidecar->watch.processes) {
    // HAProxy was replaced while the sidecar was not monitoring it, so the old process may have requests that nobody
    // counts. Distrust the sidecar's counts until it responds with a `watch.id` of 0, which it does after ten minutes.
    sidecar->is_unsure = true;
  } else if (watch.processes != 0 || watch.id != 0) {
    sidecar->is_unsure = false;
    sidecar->watch = watch;
  }
  const auto is_succeeded = [&](const Sidecar& s) {
    return !s.is_here && s.gossip != gossip && same_host(s.gossip.addr, gossip.addr) && watch.processes != 0 &&
           s.watch.processes == watch.processes;
  };
  const auto kept = std::remove_if(sidecars_.begin(), sidecars_.end(), is_succeeded) - sidecars_.begin();
  while (sidecars_.size() > static_cast<std::size_t>(kept)) sidecars_.swap_erase(sidecars_.size() - 1);
}

bool SidecarHistory::has_lost() const {
  return std::any_of(sidecars_.begin(), sidecars_.end(), [](const Sidecar& s) { return !s.is_here; });
}

bool SidecarHistory::is_unsure() const {
  return std::any_of(sidecars_.begin(), sidecars_.end(), [](const Sidecar& s) { return s.is_here && s.is_unsure; });
}

bool SidecarHistory::covers(const IpAddress& peer) const {
  bool is_covered = false;
  for (const Sidecar& sidecar : sidecars_) {
    if (!same_host(sidecar.gossip.addr, peer)) continue;
    if (!sidecar.is_here || sidecar.is_unsure) return false;
    is_covered = true;
  }
  return is_covered;
}

}  // namespace shoal::announce
