#include "sidecar/runtime/pause_holds.h"

#include <algorithm>

namespace shoal::sidecar {
namespace {

// The hold's rule accepts 1,000 requests per backend. A pause ends at kWaitingMost, which leaves room for 2,000
// requests a second during one interval and the switch to another version.
constexpr Duration kWaitingPollGap = 100ms;
constexpr std::uint64_t kWaitingMost = 700;
// Each renewal extends the hold by 5 s.
constexpr Duration kPauseRenewalGap = 1s;

}  // namespace

void PauseHolds::add_commands(Instant now) {
  if (now < next_deadline()) return;
  poll_at_ = now + kWaitingPollGap;
  const IndexSet& waiting = pauses_.waiting();
  for (std::size_t i = waiting.size(); i > 0; --i) {
    const std::uint32_t backend = waiting[i - 1];
    if (!table_.any_of_backend(backend, [](std::uint32_t) { return true; })) {
      pauses_.forget(backend);
      continue;
    }
    const haproxy::BackendName& name = table_.backend_name(backend);
    Watch& watch = watches_[backend];
    if (now >= watch.renew_at && variables_.exist() && variables_.extend_hold(name))
      watch.renew_at = now + kPauseRenewalGap;
    const std::uint32_t id = backends_.id_of(name.view());
    if (id == 0) continue;
    static_cast<void>(
        session_.add({.kind = haproxy::CommandKind::kShowQueues, .tag = backend | kTagBit, .backend_id = id}));
  }
}

void PauseHolds::on_reply(Instant now, std::uint32_t tag, std::string_view reply) {
  const std::uint32_t backend = tag & ~kTagBit;
  haproxy::CountRow all;
  std::uint64_t at_servers = 0;
  std::uint64_t errors_of_servers = 0;
  std::uint32_t servers = 0;
  haproxy::CountReader reader(reply);
  for (haproxy::CountRow row; reader.next(row);) {
    if (row.is_backend()) {
      all = row;
      continue;
    }
    at_servers += row.in_flight;
    errors_of_servers += row.totals.status_5xx;
    ++servers;
  }
  const std::uint64_t own_errors = all.totals.status_5xx - std::min(all.totals.status_5xx, errors_of_servers);
  Watch& watch = watches_[backend];
  // HAProxy can give up on requests for reasons that the sidecar cannot see, such as an old hold.lua. Deleting a server
  // also raises `own_errors`, and so does the timeout of a request that a server has got before the pause.
  const bool is_comparable =
      now - watch.read_at < kPauseRenewalGap && servers == watch.servers && watch.at_servers == 0;
  const bool has_failures = is_comparable && own_errors > watch.own_errors && all.active_servers == 0;
  watch = {watch.renew_at, now, servers, own_errors, at_servers};

  // hold.lua lets no request wait while three quarters of `maxconn` are in use.
  const haproxy::Info& info = session_.info();
  const bool is_crowded = info.maxconn > 0 && 3 * info.connections.value_or(0) > 2 * info.maxconn;
  const bool has_waiting = all.in_flight > at_servers;
  if (has_failures || (has_waiting && (is_crowded || all.in_flight >= kWaitingMost))) pauses_.give_up(backend);
}

}  // namespace shoal::sidecar
