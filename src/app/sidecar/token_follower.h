// TokenFollower applies tokens and their revocations to the parts of a sidecar that requires tokens: its servers, their
// connections, and its routes.
#pragma once

#include <cstddef>
#include <cstdint>
#include <functional>
#include <memory>
#include <optional>

#include "app/gossip/trust_driver.h"
#include "app/proxy/haproxy/revoked_sessions.h"
#include "app/proxy/routing.h"
#include "reactor/system.h"
#include "sidecar/core.h"

namespace shoal::app {

class TokenFollower {
 public:
  /// Tells sidecar::Core to end the connections of the server in this row of that HAProxy's table.
  using CutOff = std::function<void(std::size_t proxy, std::uint32_t row)>;

  /// `routing` is null if the sidecar has no routes. All arguments must outlive this object.
  TokenFollower(reactor::Loop& loop, const config::Config& config, Log& log, const TrustDriver& trust,
                const sidecar::Core& core, Routing* routing, CutOff cut_off);

  /// Call this at the end of each event loop iteration, before the routing's poll().
  void poll();

 private:
  void tell_router();
  void cut_off_revoked();

  const config::Config& config_;
  const trust::Ledger& ledger_;
  const sidecar::Core& core_;
  Routing* const routing_;
  CutOff cut_off_;
  const std::int64_t started_seconds_ = reactor::wall_clock_ms() / 1000;
  std::unique_ptr<RevokedSessions> sessions_;  // This is null except in `shoal proxy`.
  std::optional<std::uint64_t> revocations_seen_;
  std::size_t tables_seen_ = 0;  // This many HAProxies' tables had been read at the last poll().
};

}  // namespace shoal::app
