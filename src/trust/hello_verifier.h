// Implements the messages of the handshake that opens a session, and a proxy's checks of them:
//
//   caller                                        proxy
//   hello: grant, nonce, MAC          ---->       derives the token's secret from the grant, and checks the MAC
//                                     <----       welcome: a random session id, MAC
//   first request in the session      ---->       admits the caller
//
// A hello can be replayed, so it proves nothing by itself. The proof is the first request, which needs the token's
// secret and the session id. The welcome goes only to the gossip address that the hello states, so that request also
// proves that the caller is at this address.
#pragma once

#include <cstdint>
#include <optional>
#include <string>
#include <string_view>
#include <utility>

#include "share/rule_book.h"
#include "trust/ledger.h"
#include "trust/sessions.h"
#include "trust/token.h"

namespace shoal::trust {

/// A response to a hello begins with one of these bytes. Only kWelcome is followed by a message with a MAC, so anybody
/// can forge the others.
enum class Greeting : std::uint8_t { kUnknownSecret, kWelcome, kTokensAreOff };
[[nodiscard]] std::string greeting_text(Greeting greeting);

/// `address` is the caller's gossip address. It is empty for a guest, which may be behind NAT.
[[nodiscard]] std::string seal_hello(const Credential& own, const announce::Hello& hello, std::string_view name,
                                     const Endpoint& address);
[[nodiscard]] std::string seal_welcome(const Credential& callers, std::uint64_t nonce,
                                       const announce::Welcome& welcome);
[[nodiscard]] std::optional<announce::Welcome> open_welcome(const Credential& own, std::uint64_t nonce, Bytes sealed);

/// HelloVerifier makes the checks that need the root secrets.
class HelloVerifier {
 public:
  struct Caller {
    Credential credential;
    announce::Hello hello;
  };

  /// REQUIRES: `roots` is not empty, and `ledger` outlives this object.
  HelloVerifier(RootSecrets roots, const Ledger& ledger) : roots_(std::move(roots)), ledger_(ledger) {}

  /// Returns nullopt unless the hello was made with a token of one of the root secrets.
  [[nodiscard]] std::optional<Caller> open_hello(Bytes sealed, std::string_view name, const Endpoint& address) const;
  /// Returns why the token is no longer good, or an empty string. A task that holds a ticket outlives the expiry.
  [[nodiscard]] std::string refusal_of(const Grant& grant, bool has_ticket, std::int64_t unix_seconds) const;

  [[nodiscard]] std::string ticket_for(const Identity& task) const;
  [[nodiscard]] bool is_ticket_for(const Identity& task, std::string_view ticket) const;

  /// Tasks keep the rules for shares, and hand them to new proxies. A rule's seal shows that a proxy has accepted it.
  [[nodiscard]] wire::Mac seal_of(const share::VersionedRule& rule) const;
  [[nodiscard]] bool is_sealed(const share::VersionedRule& rule) const;
  /// Tasks likewise keep the list of HAProxies that may be serving. Its seal is a word of decimal digits.
  [[nodiscard]] std::string seal_of_list(std::string_view list) const;
  [[nodiscard]] bool is_sealed_list(std::string_view list, std::string_view seal) const;

 private:
  RootSecrets roots_;
  const Ledger& ledger_;
};

}  // namespace shoal::trust
