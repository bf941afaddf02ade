// CookieSecret is the secret in the keys of HAProxy's dynamic cookies (haproxy/cookie_key.h). Proxies and sidecars
// derive it from something that they already share, so they agree without talking to each other:
//
//   1. the secret that makes tokens, which no task has, and which outlasts a change of the gossip key;
//   2. otherwise the primary gossip key, which is all that a proxy knows if it starts after such a change;
//   3. otherwise random bytes, which a file keeps for the next start.
#pragma once

#include <cstdint>
#include <string>
#include <vector>

#include "config/config.h"
#include "wire/keyring.h"

namespace shoal::app {

class CookieSecret {
 public:
  /// Blocks while it reads or creates files.
  explicit CookieSecret(const config::Config& config);

  /// Returns true if the secret has changed, because `keys` has a new primary key.
  [[nodiscard]] bool follow(const wire::Keyring& keys);
  [[nodiscard]] const std::string& text() const { return text_; }

 private:
  void derive_from_gossip_key(Bytes key);

  std::vector<std::uint8_t> gossip_key_;  // This is empty unless the secret comes from the gossip key.
  std::string text_;
};

}  // namespace shoal::app
