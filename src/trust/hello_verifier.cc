#include "trust/hello_verifier.h"

#include <algorithm>

#include "base/utc.h"
#include "trust/unit_grants.h"

namespace shoal::trust {
namespace {

constexpr std::size_t kHandshakeMacBytes = std::tuple_size_v<wire::Mac>;

wire::Mac hello_mac(const Credential& callers, Bytes hello, std::string_view name, const Endpoint& address) {
  const AddressText place = address.port == 0 ? AddressText() : to_text(address);
  return wire::mac(callers.secret, {as_bytes("hello"), as_bytes(name), place.bytes(), hello});
}

wire::Mac welcome_mac(const Credential& callers, std::uint64_t nonce, Bytes welcome) {
  return wire::mac(callers.secret, {as_bytes("welcome"), big_endian(nonce), welcome});
}

wire::Mac ticket_mac(std::string_view root, const Identity& task) {
  return wire::mac(as_bytes(root), {as_bytes("ticket"), as_bytes(task.grant.encoded), big_endian(task.run),
                                    as_bytes(task.name), to_text(task.address).bytes()});
}

wire::Mac rule_mac(std::string_view root, const share::VersionedRule& rule) {
  return wire::mac(as_bytes(root),
                   {as_bytes("rule"), rule.backend.bytes(), big_endian(rule.version), rule.text.bytes()});
}

std::string list_seal(std::string_view root, std::string_view list) {
  const wire::Mac mac = wire::mac(as_bytes(root), {as_bytes("haproxies"), as_bytes(list)});
  return std::to_string(ByteReader(mac).u64());
}

}  // namespace

std::string greeting_text(Greeting greeting) { return {static_cast<char>(greeting)}; }

std::string seal_hello(const Credential& own, const announce::Hello& hello, std::string_view name,
                       const Endpoint& address) {
  std::string out = announce::encoded(hello);
  return out.append(as_text(hello_mac(own, as_bytes(out), name, address)));
}

std::string seal_welcome(const Credential& callers, std::uint64_t nonce, const announce::Welcome& welcome) {
  const std::string message = announce::encoded(welcome);
  return greeting_text(Greeting::kWelcome)
      .append(message)
      .append(as_text(welcome_mac(callers, nonce, as_bytes(message))));
}

std::optional<announce::Welcome> open_welcome(const Credential& own, std::uint64_t nonce, Bytes sealed) {
  if (sealed.size() < 1 + kHandshakeMacBytes || static_cast<Greeting>(sealed[0]) != Greeting::kWelcome) {
    return std::nullopt;
  }
  const Bytes message = sealed.subspan(1, sealed.size() - 1 - kHandshakeMacBytes);
  if (!wire::is_same_mac(welcome_mac(own, nonce, message), sealed.last(kHandshakeMacBytes))) return std::nullopt;
  return announce::decode_welcome(message);
}

std::optional<HelloVerifier::Caller> HelloVerifier::open_hello(Bytes sealed, std::string_view name,
                                                               const Endpoint& address) const {
  if (sealed.size() < kHandshakeMacBytes) return std::nullopt;
  const Bytes message = sealed.first(sealed.size() - kHandshakeMacBytes);
  const std::optional<announce::Hello> hello = announce::decode_hello(message);
  if (!hello) return std::nullopt;
  const std::optional<Grant> grant = announce::decode_grant(as_bytes(hello->grant));
  if (!grant) return std::nullopt;
  for (const std::string& root : roots_) {
    const Credential credential = credential_for(root, *grant);
    if (wire::is_same_mac(hello_mac(credential, message, name, address), sealed.last(kHandshakeMacBytes))) {
      return Caller{credential, *hello};
    }
  }
  return std::nullopt;
}

std::string HelloVerifier::refusal_of(const Grant& grant, bool has_ticket, std::int64_t unix_seconds) const {
  if (is_proxy(grant)) return {};
  const auto because = [&grant](const std::string& what) { return "the token " + id_text(grant.id) + " " + what; };
  if (grant.kind == Grant::Kind::kUnknown) return because("needs a newer proxy; update shoal there");
  const bool is_revoked = ledger_.is_revoked(grant.id);
  if (is_of_unit(grant) && (is_revoked || ledger_.is_replaced(grant))) {
    return because(is_revoked ? "is revoked" : "was replaced") + "; for a new one, delete the unit's file in " +
           std::string(kUnitsDirectory) + ", and restart the unit";
  }
  if (is_revoked) return because("is revoked; get a new one from `shoal token`");
  if (has_ticket || !has_expired(grant, unix_seconds)) return {};
  return because("has expired at " + std::string(utc_text(grant.expires_seconds, '-', ' ').view()) +
                 " UTC; get a new one from `shoal token`");
}

std::string HelloVerifier::ticket_for(const Identity& task) const {
  return std::string(as_text(ticket_mac(roots_.front(), task)));
}

bool HelloVerifier::is_ticket_for(const Identity& task, std::string_view ticket) const {
  return std::any_of(roots_.begin(), roots_.end(), [&](const std::string& root) {
    return wire::is_same_mac(ticket_mac(root, task), as_bytes(ticket));
  });
}

wire::Mac HelloVerifier::seal_of(const share::VersionedRule& rule) const { return rule_mac(roots_.front(), rule); }

bool HelloVerifier::is_sealed(const share::VersionedRule& rule) const {
  return std::any_of(roots_.begin(), roots_.end(), [&](const std::string& root) {
    return wire::is_same_mac(rule_mac(root, rule), rule.seal.view());
  });
}

std::string HelloVerifier::seal_of_list(std::string_view list) const { return list_seal(roots_.front(), list); }

bool HelloVerifier::is_sealed_list(std::string_view list, std::string_view seal) const {
  return std::any_of(roots_.begin(), roots_.end(), [&](const std::string& root) {
    const std::string expected = list_seal(root, list);
    return wire::is_same_mac(wire::mac(as_bytes(root), {as_bytes(expected)}),
                             wire::mac(as_bytes(root), {as_bytes(seal)}));
  });
}

}  // namespace shoal::trust
