// KeyChange runs `shoal keys install`, `use` or `remove` at a proxy that requires tokens, without putting a key into
// gossip, where a revoked member would read it. The proxy changes only its own keys. Its peers see that in its profile
// and fetch them (trust/key_follower.h), and their profiles then show who has followed.
#pragma once

#include <string>

#include "app/gossip/key_keeper.h"

namespace shoal::app {

class KeyChange {
 public:
  /// All arguments must outlive this object.
  KeyChange(reactor::Loop& loop, NodeRunner& runner, KeyManager& keys, KeyKeeper& keeper, const TrustDriver& trust);

  /// Returns false if some member can be told only by serf's query.
  [[nodiscard]] bool is_possible() const;
  /// Returns what the operator should know if serf's query is used instead, or an empty string.
  [[nodiscard]] std::string warning_about_query() const;
  /// Counts the peers that need the keys. After a restart, a proxy may have them before gossip knows them.
  [[nodiscard]] std::size_t followers() const;
  [[nodiscard]] bool is_busy() const { return done_ != nullptr; }
  /// Calls `done` later. REQUIRES: is_possible() and !is_busy().
  void begin(serf::KeyOperation operation, Bytes key, KeyManager::Done done);

 private:
  [[nodiscard]] bool has_revocations() const;
  /// Returns the members that gossip knows, and that have shown this proxy no token.
  [[nodiscard]] std::vector<std::string_view> strangers() const;
  void poll();

  reactor::Loop& loop_;
  NodeRunner& runner_;
  KeyManager& keys_;
  KeyKeeper& keeper_;
  const TrustDriver& trust_;
  serf::KeyOperation operation_ = serf::KeyOperation::kInstall;
  std::string own_error_;
  Instant until_{};
  KeyManager::Done done_;
  reactor::Timer timer_;
};

}  // namespace shoal::app
