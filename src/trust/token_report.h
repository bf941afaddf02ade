// Describes tokens and their troubles for `shoal token list`, `shoal doctor` and the metrics.
#pragma once

#include <cstdint>
#include <string>
#include <vector>

#include "admin/exposition.h"
#include "admin/findings.h"
#include "admin/servers.h"
#include "admin/tokens.h"
#include "trust/guard.h"
#include "trust/history.h"

namespace shoal::trust {

[[nodiscard]] admin::TokenRow describe_token(const Grant& grant, const Ledger& ledger, std::int64_t unix_seconds);

class TokenReport {
 public:
  /// The arguments must outlive this object.
  TokenReport(const Guard& guard, const Ledger& ledger, std::int64_t unix_seconds)
      : guard_(guard), ledger_(ledger), unix_seconds_(unix_seconds) {}

  [[nodiscard]] admin::TokenList list() const;
  /// Adds a row for each task that its token keeps out of its backend, so that a deployment can see why.
  void add_refused_servers(std::vector<admin::Server>& out) const;
  /// Warns of the tokens whose seeds lead to too few proxies. `seeds` is that of the proxy's History.
  void add_seed_findings(const std::map<TokenId, SeedDigests>& seeds, std::vector<admin::Finding>& out) const;
  void add_findings(std::vector<admin::Finding>& out) const;
  /// If this node has no session with any proxy and knows a reason, this returns it.
  [[nodiscard]] std::string why_without_proxy() const;
  void measure(admin::Exposition& out) const;

 private:
  [[nodiscard]] std::vector<admin::TokenRow> rows() const;
  void add_expiry_finding(const admin::TokenRow& token, std::vector<admin::Finding>& out) const;
  void add_refusal_findings(std::vector<admin::Finding>& out) const;

  const Guard& guard_;
  const Ledger& ledger_;
  std::int64_t unix_seconds_;
};

}  // namespace shoal::trust
