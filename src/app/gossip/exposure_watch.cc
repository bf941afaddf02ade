#include "app/gossip/exposure_watch.h"

#include <utility>
#include <vector>

#include "app/common/host_settings.h"
#include "config/private_ranges.h"
#include "gossip/exposure.h"

namespace shoal::app {
namespace {

/// The host's addresses are checked periodically, because a public address can be added at any time, and a gossip
/// socket bound to the wildcard address is then exposed. The interval is long because the check only produces a
/// warning.
constexpr Duration kHostCheckInterval = 5min;
/// Rate-limits the warning, so that a flapping member with a public address cannot flood the log.
constexpr Duration kExposureWarningPause = 1min;

}  // namespace

ExposureWatch::ExposureWatch(reactor::Loop& loop, const config::Config& config, Log& log, const Endpoint& advertised)
    : loop_(loop), config_(config), log_(log), advertised_(advertised), timer_(loop, [this] { check(); }) {}

void ExposureWatch::start() {
  // Gossip encryption cannot be turned on or off at runtime, so checking for a key once is enough.
  is_watching_ = !config_.gossip.has_key();
  if (!is_watching_) return;
  if (config_.node.local && config_.gossip.public_needs_key) {
    log_.info("gossip stays on this machine", {{"hint",
                                                "other machines can join only with a gossip key, and without "
                                                "node.local"}});
  }
  check();
}

void ExposureWatch::on_members_changed(const serf::Node& node) {
  if (!is_watching_) return;
  IpAddress found;
  for (const serf::Slot slot : node.members().slots()) {
    const serf::Member& member = node.members()[slot];
    if (member.status != serf::Status::kAlive || !config::is_public(member.endpoint().addr)) continue;
    found = member.endpoint().addr;
    break;
  }
  if (std::exchange(public_member_, found).empty() != found.empty()) check();
}

std::optional<admin::Finding> ExposureWatch::verdict() const {
  if (!is_watching_) return std::nullopt;
  const bool is_wildcard = config_.gossip.bind.addr.is_unspecified();
  const std::vector<IpAddress> addresses = is_wildcard ? host_addresses() : std::vector<IpAddress>();
  return gossip::judge_exposure(config_.gossip, {addresses, advertised_.addr, public_member_});
}

void ExposureWatch::check() {
  timer_.at(config_.gossip.bind.addr.is_unspecified() ? loop_.now() + kHostCheckInterval : kNever, 10s);
  const std::optional<admin::Finding> found = verdict();
  const auto severity = found ? std::optional(found->severity.value()) : std::nullopt;
  if (severity == logged_severity_) return;
  if (found && severity == admin::kError) {
    if (loop_.now() < warn_again_at_) return timer_.at(warn_again_at_);
    warn_again_at_ = loop_.now() + kExposureWarningPause;
    log_.warn("gossip is open to strangers",
              {{"reason", found->seen}, {"impact", found->matters}, {"fix", found->fix}});
  } else if (found) {
    log_.info("gossip is open to the private network", {{"reason", found->seen}, {"fix", found->fix}});
  }
  logged_severity_ = severity;
}

}  // namespace shoal::app
