// Makes and parses tokens. A token is one line of text with all that a task or a command needs to join:
//
//   shoal1_CisJ...      the grant, its secret, the gossip key and the seeds, followed by a checksum
//
// The token's secret is the HMAC of its grant under the root secret, which only proxies have. So a proxy can work out
// the secret of any grant that it is shown, and need not have seen the token before. The holder of a token cannot
// change the grant, because that would need another secret.
#pragma once

#include <cstddef>
#include <string>
#include <string_view>
#include <vector>

#include "base/result.h"
#include "base/token_text.h"
#include "trust/grant.h"
#include "wire/hmac.h"

namespace shoal::trust {

/// A longer node name would leave a sealed message too little room in serf's 1,024 bytes.
inline constexpr std::size_t kNodeNameSizeMax = 100;

/// These are a cluster's root secrets. The first one makes tokens, and all of them are accepted.
using RootSecrets = std::vector<std::string>;

/// A Credential is what a process needs to open a session with a proxy.
struct Credential {
  Grant grant;
  wire::Digest secret{};
};

/// A Way says how to reach a cluster's gossip.
struct Way {
  std::vector<std::string> seeds;
  std::string gossip_key{};  // These are raw bytes. The key is empty if gossip is not encrypted.
  std::string label{};
  std::string profile{};
};

struct Token {
  Credential credential;
  Way way;
};

[[nodiscard]] Credential credential_for(std::string_view root, Grant grant);
/// Returns the gossip key that a proxy uses if it is given none. Proxies that share a secret thereby share the key.
[[nodiscard]] std::string gossip_key_of(std::string_view root);

/// Returns the token's text. The error says what is too long.
[[nodiscard]] Result<std::string> make_token(std::string_view root, const Grant& grant, const Way& way);
/// `text` may have other text before and after the token, and line breaks within it. The error is the rest of a message
/// that begins with the name of a setting. It does not quote the token. Of several tokens, the first one outside of a
/// comment counts.
[[nodiscard]] Result<Token> parse_token(std::string_view text);
[[nodiscard]] bool has_second_token(std::string_view text);

}  // namespace shoal::trust
