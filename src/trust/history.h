// History is what a proxy has known about its secrets, its keys and its tokens' seeds. With it, the proxy notices at a
// start that it has lost or been given something else. Its file holds only digests:
//
//   # shoal history 1
//   secret 8103942177265110413          one line for each secret of the last start
//   keys 3 2871150462                   the epoch and the digest of the gossip keys, if there were any
//   revocations                         this line says that the file `tokens` has had a revoked token
//   seeds 3f9a1c07b2e4 17761 40233985   a token whose seeds are all proxies' addresses, with the digest of each
#pragma once

#include <cstdint>
#include <map>
#include <optional>
#include <set>
#include <string>
#include <string_view>
#include <vector>

#include "base/endpoint.h"
#include "trust/token.h"

namespace shoal::trust {

/// These are the digests of a token's seeds. A token with a host name or with more seeds has none.
using SeedDigests = std::vector<std::uint32_t>;

[[nodiscard]] std::uint32_t digest_of_seed(const Endpoint& address);
[[nodiscard]] SeedDigests digests_of_seeds(const std::vector<std::string>& seeds);

struct History {
  static constexpr std::size_t kFileBytesMax = std::size_t{2} << 20;

  std::set<std::uint64_t> secrets{};
  std::optional<announce::KeysMark> keys{};
  bool has_revocations = false;
  std::map<TokenId, SeedDigests> seeds{};

  /// Skips the lines that it cannot read, because a proxy can serve without them.
  [[nodiscard]] static History from_file(std::string_view text);
  [[nodiscard]] std::string file_text() const;

  void set_secrets(const RootSecrets& roots);
  /// Returns true if the last start had secrets, and none of them is among `roots`.
  [[nodiscard]] bool has_only_other_secrets(const RootSecrets& roots) const;
};

}  // namespace shoal::trust
