#include "app/common/token_permits.h"

#include "app/common/trust_settings.h"
#include "reactor/fs/file.h"
#include "reactor/system.h"

namespace shoal::app {

route::RevokedTokens revoked_tokens(const trust::Ledger& ledger, const config::Trust& settings) {
  route::RevokedTokens out;
  for (const trust::TokenId id : settings.revoked) out[id] = permit_of(ledger, id).backends;
  for (const auto& [id, entry] : ledger.entries()) {
    if (entry.revoked_seconds != 0) out[id] = permit_of(ledger, id).backends;
  }
  return out;
}

route::RevokedTokens saved_revoked_tokens(const config::Trust& settings) {
  if (!settings.is_enforced()) return {};
  trust::Ledger ledger;
  // LedgerFile reads the same file, and reports its faults.
  const Result<std::string> bytes = reactor::read_file(ledger_path(settings), trust::Ledger::kFileBytesMax);
  if (bytes.ok()) static_cast<void>(ledger.load(bytes.value(), reactor::wall_clock_ms() / 1000));
  return revoked_tokens(ledger, settings);
}

}  // namespace shoal::app
