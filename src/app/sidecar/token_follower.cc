#include "app/sidecar/token_follower.h"

#include <utility>

#include "app/common/token_permits.h"

namespace shoal::app {

TokenFollower::TokenFollower(reactor::Loop& loop, const config::Config& config, Log& log, const TrustDriver& trust,
                             const sidecar::Core& core, Routing* routing, CutOff cut_off)
    : config_(config), ledger_(trust.ledger()), core_(core), routing_(routing), cut_off_(std::move(cut_off)) {
  if (config.proxy.is_on) sessions_ = std::make_unique<RevokedSessions>(loop, config, log);
  if (routing == nullptr) return;
  routing->route_service().set_permits([&ledger = ledger_](std::uint64_t token) { return permit_of(ledger, token); });
}

void TokenFollower::poll() {
  const bool has_news = std::exchange(revocations_seen_, ledger_.revocations()) != ledger_.revocations();
  if (has_news && routing_ != nullptr) tell_router();
  // A HAProxy's servers are known only once its table has been read.
  std::size_t tables = 0;
  for (std::size_t proxy = 0; proxy < core_.proxies(); ++proxy) tables += core_.instance(proxy).has_read() ? 1 : 0;
  if (std::exchange(tables_seen_, tables) < tables || has_news) cut_off_revoked();
}

void TokenFollower::tell_router() {
  routing_->router().set_revoked(revoked_tokens(ledger_, config_.trust));
  // A token that was replaced long ago says nothing about the routes that its successor has set up.
  for (const auto& [id, entry] : ledger_.entries()) {
    if (entry.revoked_seconds >= started_seconds_) routing_->router().suspect(permit_of(ledger_, id));
  }
}

void TokenFollower::cut_off_revoked() {
  for (std::size_t proxy = 0; proxy < core_.proxies(); ++proxy) {
    const sidecar::ServerTable& table = core_.instance(proxy).table();
    for (std::uint32_t row = 0; row < table.size(); ++row) {
      if (!table[row].used || !ledger_.is_revoked(table[row].token)) continue;
      if (sessions_ != nullptr) sessions_->cut_off(table[row].backend.view(), table[row].name.view());
      cut_off_(proxy, row);
    }
  }
  // A task from the state file may have a server only in an old process.
  for (std::uint32_t index = 0; sessions_ != nullptr && index < core_.registry().size(); ++index) {
    const sidecar::TaskRecord& task = core_.registry()[index];
    if (task.has_server() && ledger_.is_revoked(task.token)) {
      sessions_->cut_off(task.announcement->pool.view(), task.server.view());
    }
  }
}

}  // namespace shoal::app
