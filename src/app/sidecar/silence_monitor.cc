#include "app/sidecar/silence_monitor.h"

#include <utility>

#include "app/haproxy/connect_result.h"
#include "reactor/net/peer_connections.h"

namespace shoal::app {
namespace {

/// While tick() monitors the tasks' idle connections to the sidecar ("lifelines"), it runs at least every kTickGapMax,
/// which matches their once-a-second TCP keep-alive. If something else wakes the event loop kTickGapMin or more after
/// the last tick, the next tick runs early, which saves a wake-up of its own.
constexpr Duration kTickGapMin = 300ms;
constexpr Duration kTickGapMax = 1s;
// A connection counts as quiet after this long without a packet from the host. This exceeds srvtcpka-idle (2 s) in the
// shipped haproxy.cfg, so a live host has answered a TCP keep-alive within this time.
constexpr Duration kConnectionQuietFor = 2500ms;
// The warning that requests cannot be aborted is rate-limited, because every unresponsive task would repeat it.
constexpr Duration kWarnAgainAfter = 1min;
constexpr std::string_view kFixWithoutAborts =
    "let HAProxy give up after 4 s: `tcp-ut 4s` on slots or in mode reload, else no connection reuse; or grant "
    "CAP_NET_ADMIN. See docs/reference/silent-hosts.md";

}  // namespace

SilenceMonitor::SilenceMonitor(reactor::Loop& loop, Log& log, sidecar::Sidecar& sidecar, reactor::HangUps& lifelines,
                               std::function<void()> act)
    : loop_(loop),
      log_(log),
      registry_(sidecar.core().registry()),
      hosts_(sidecar.silent_hosts()),
      lifelines_(lifelines),
      act_(std::move(act)),
      probes_(
          loop,
          [this](std::uint64_t token, const Endpoint& to, reactor::ProbeResult result) {
            const auto record = static_cast<std::uint32_t>(token);
            const bool was_silent = registry_[record].silence.is_silent();
            hosts_.on_probe_result(loop_.now(), record, to, connect_result(result));
            if (was_silent) act_();
            arm();
          },
          sidecar::SilentHosts::kProbesOpenMax),
      timer_(loop, [this] { tick(); }) {}

void SilenceMonitor::poll() {
  if (loop_.now() >= ticked_at_ + kTickGapMin) tick();
}

void SilenceMonitor::arm() {
  const bool has_lifelines_to_read = lifelines_.size() > 0 && hosts_.reads_lifelines(lifelines_.size());
  timer_.at(earlier(hosts_.next_deadline(), has_lifelines_to_read ? ticked_at_ + kTickGapMax : kNever));
}

void SilenceMonitor::tick() {
  const Instant now = ticked_at_ = loop_.now();
  if (hosts_.reads_lifelines(lifelines_.size())) {
    lifelines_.each_quiet(now, [&](reactor::HangUps::Id id, std::uint32_t owner, Instant quiet_since) {
      if (registry_[owner].lifeline == id) hosts_.on_lifeline(loop_.now(), owner, quiet_since);
    });
  }
  sidecar::SilentHosts::Effects out;
  const bool has_changed = hosts_.on_tick(now, out);
  for (const sidecar::SilentHosts::Probe& probe : out.probes) {
    SHOAL_ASSERT(probes_.start(probe.record, probe.to, now + probe.timeout));
  }
  for (const std::uint32_t record : out.surveys) abort_requests(record);
  if (has_changed || !out.surveys.empty()) act_();
  arm();
}

void SilenceMonitor::abort_requests(std::uint32_t record) {
  const sidecar::TaskRecord& task = registry_[record];
  const reactor::PeerConnections found = reactor::connections_to(task.endpoint(), kConnectionQuietFor, false);
  const sidecar::SilentHosts::Survey survey{found.all, found.answering, found.stuck};
  if (!hosts_.on_survey(record, survey)) return;
  const AddressText address = to_text(task.endpoint());
  const Field node{"node", task.node}, addr{"addr", address};
  const bool by_kernel =
      found.all > 0 && reactor::connections_to(task.endpoint(), kConnectionQuietFor, true).aborted > 0;
  if (by_kernel || hosts_.shut_down_sessions(record, survey)) {
    return log_.info("aborting the requests that wait for a silent host",
                     {node, addr, {"by", by_kernel ? "kernel" : "HAProxy"}});
  }
  if (warned_at_ != kNever && loop_.now() < warned_at_ + kWarnAgainAfter) return;
  warned_at_ = loop_.now();
  log_.warn("requests may wait for a silent host until HAProxy gives up", {node, addr, {"fix", kFixWithoutAborts}});
}

}  // namespace shoal::app
