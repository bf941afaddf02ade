// Ledger holds the tokens that a proxy knows, and says which of them are revoked. A token is valid without being in the
// ledger, so the ledger only serves to list tokens and to revoke them.
//
// An entry is only ever added, revoked or given a later grant (unit_grants.h), so the ledgers of several proxies
// converge in whatever order they merge. The file and the messages between proxies use the same lines:
//
//   # shoal tokens 1
//   token CQcAAAAAAAAAEAEaA3dlYg 0            the grant in base64, and the Unix time of its revocation or 0
//   proxy 10.0.0.2:7946                       (only in the file) another proxy, to be asked after a restart
#pragma once

#include <cstddef>
#include <cstdint>
#include <map>
#include <set>
#include <string>
#include <string_view>
#include <vector>

#include "base/endpoint.h"
#include "base/result.h"
#include "route/permit.h"
#include "trust/grant.h"

namespace shoal::trust {

class Ledger {
 public:
  /// Beyond this many entries, only revocations are added, up to as many again.
  static constexpr std::size_t kTokensMax = 10'000;
  static constexpr std::size_t kFileBytesMax = 2 * kTokensMax * 640;

  struct Entry {
    Grant grant;
    std::int64_t revoked_seconds = 0;
    std::uint64_t change = 0;  // This was the value of changes() after the entry's last change.
  };
  struct Page {
    announce::LedgerPage message;
    std::uint64_t last_change = 0;
  };

  /// Adds a token or its later grant, and revokes it if `revoked_seconds` is not 0. Returns false if the ledger has no
  /// room.
  bool put(const Grant& grant, std::int64_t revoked_seconds = 0);
  /// Sets the ids that the setting trust.revoked names. They are neither saved nor sent to other proxies.
  void set_barred(std::set<TokenId> ids);
  [[nodiscard]] bool is_revoked(TokenId id) const;
  /// Returns true if this is the grant of a unit that has since used a later one.
  [[nodiscard]] bool is_replaced(const Grant& grant) const;
  [[nodiscard]] bool has_revoked_tokens() const;
  [[nodiscard]] const Entry* find(TokenId id) const;
  [[nodiscard]] const std::map<TokenId, Entry>& entries() const { return entries_; }
  [[nodiscard]] std::uint64_t changes() const { return changes_; }
  /// Returns a counter that grows whenever is_revoked() may have changed for some token.
  [[nodiscard]] std::uint64_t revocations() const { return revocations_; }

  /// Returns the oldest entries that have changed after `change`, as many as fit into a message.
  [[nodiscard]] Page page_after(std::uint64_t change) const;
  /// Merges lines, and returns how many of them cannot be read. It leaves out tokens that are long out of use.
  std::size_t merge(std::string_view lines, std::int64_t unix_seconds);

  [[nodiscard]] const std::vector<Endpoint>& proxies() const { return proxies_; }
  void remember_proxy(const Endpoint& address);
  void forget_proxy(const Endpoint& address);

  [[nodiscard]] std::string file_text() const;
  /// Returns a counter that grows whenever file_text() changes.
  [[nodiscard]] std::uint64_t file_changes() const { return changes_ + proxy_changes_; }
  /// Returns the number of damaged lines. It fails if a later version of shoal has written the file.
  [[nodiscard]] Result<std::size_t> load(std::string_view bytes, std::int64_t unix_seconds);

 private:
  [[nodiscard]] bool merge_line(std::string_view line, std::int64_t unix_seconds);

  std::map<TokenId, Entry> entries_;
  std::map<std::uint64_t, TokenId> by_change_;
  std::set<TokenId> barred_;
  std::vector<Endpoint> proxies_;  // The oldest comes first.
  std::uint64_t changes_ = 0;
  std::uint64_t revocations_ = 0;
  std::uint64_t proxy_changes_ = 0;
};

/// Returns what the token names, in the terms of the router. If the ledger lacks the token, the permit names nothing.
[[nodiscard]] route::Permit permit_of(const Ledger& ledger, TokenId token);

}  // namespace shoal::trust
