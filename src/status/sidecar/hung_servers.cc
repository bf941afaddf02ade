// The probe misses a hang that spares `GET /`, a hang that begins only after a TLS handshake, and a server to which
// shoal cannot connect.
#include "status/sidecar/hung_servers.h"

#include <algorithm>

namespace shoal::status {
namespace {

// Most long polls end within this time, and so never cause a probe.
constexpr Duration kHangSuspectedAfter = 30s;
// A hung server is probed again soon, so that its alert ends soon after it has recovered, even without clients.
constexpr Duration kHungProbePause = 5s;
constexpr Duration kLiveProbePause = 1min;

bool is_hang_suspected(Instant now, const sidecar::ServerView& server) {
  const Instant since = server.row->traffic().mute_since();
  return server.observed.in_rotation() && since != kNever && now - since >= kHangSuspectedAfter;
}

template <typename Suspects>
auto* suspect_at(Suspects& suspects, const Endpoint& place) {
  const auto is_there = [&place](const auto& one) { return one.place == place; };
  const auto found = std::find_if(suspects.begin(), suspects.end(), is_there);
  return found == suspects.end() ? nullptr : &*found;
}

}  // namespace

void HungServers::observe(Instant now, const sidecar::Core& core) {
  core.each_server([&](const sidecar::ServerView& server) {
    if (!is_hang_suspected(now, server)) return;
    Suspect* suspect = suspect_at(suspects_, server.place);
    if (suspect == nullptr) suspect = &suspects_.emplace_back(Suspect{server.place, now});
    suspect->asked_at = std::max(suspect->asked_at, server.row->traffic().started_at());
    suspect->is_seen = true;
  });
  std::erase_if(suspects_, [](const Suspect& one) { return !one.is_seen; });
  for (Suspect& one : suspects_) one.is_seen = false;
}

std::optional<Endpoint> HungServers::take_probe(Instant now) {
  Suspect* next = nullptr;
  for (Suspect& one : suspects_) {
    const bool is_due = one.due_at <= now && one.asked_at >= one.reacted_at;
    if (is_due && (next == nullptr || one.due_at < next->due_at)) next = &one;
  }
  if (next == nullptr) return std::nullopt;
  next->due_at = kNever;
  return next->place;
}

void HungServers::on_probed(Instant now, const Endpoint& place, Outcome outcome) {
  Suspect* const suspect = suspect_at(suspects_, place);
  if (suspect == nullptr) return;
  // A failed connection proves nothing: a firewall may keep the sidecar out, or a hung server's queue may be full.
  if (outcome != Outcome::kNotConnected) suspect->is_hung = outcome == Outcome::kIgnored;
  if (outcome == Outcome::kReacted) suspect->reacted_at = now;
  suspect->due_at = now + (suspect->is_hung ? kHungProbePause : kLiveProbePause);
}

bool HungServers::is_hung(const sidecar::ServerView& server) const {
  return server.observed.in_rotation() && server.row->traffic().mute_since() != kNever && is_hung_at(server.place);
}

bool HungServers::is_hung_at(const Endpoint& place) const {
  const Suspect* const suspect = suspect_at(suspects_, place);
  return suspect != nullptr && suspect->is_hung;
}

std::size_t HungServers::count() const {
  const auto is_hung = [](const Suspect& one) { return one.is_hung; };
  return static_cast<std::size_t>(std::count_if(suspects_.begin(), suspects_.end(), is_hung));
}

}  // namespace shoal::status
