// CertificateNeeds says whether and when a name needs a new certificate from the ACME authority. It compares what the
// proxy has with what it should have, so it does not matter how a certificate was lost or became unfit. It knows
// nothing of rate limits and retries, which OrderPlanner adds.
#pragma once

#include <cstdint>
#include <limits>
#include <map>
#include <set>
#include <string>
#include <string_view>

#include "certificates/acme/order_book.h"
#include "certificates/certificate.h"

namespace shoal::certificates {

inline constexpr std::int64_t kNeverMs = std::numeric_limits<std::int64_t>::max();

/// Holdings lists the names that a proxy needs certificates for, and the certificates that it has.
struct Holdings {
  /// Reception says what the last handshake has shown about a certificate.
  enum class Reception : std::uint8_t { kUnknown, kAccepted, kRefused };
  struct Stored {
    Certificate certificate;
    Reception reception = Reception::kUnknown;
  };

  /// Returns null if acme.dir has no usable certificate for the name.
  [[nodiscard]] const Stored* find(std::string_view name) const;

  std::set<std::string, std::less<>> wanted;          // These are host names, wildcards and IP addresses.
  std::map<std::string, Stored, std::less<>> stored;  // These are the usable certificates in acme.dir, by name.
  std::set<std::string, std::less<>> damaged;         // These names have a file there that cannot be used.
  // This maps each name in the operator's own certificates to the time at which the last of them is due for renewal.
  std::map<std::string, std::int64_t, std::less<>> supplied;
};

enum class Reason : std::uint8_t {
  kMissing,
  kDue,
  kAdvised,         // The authority has asked for an early renewal, for example because it revokes the certificate.
  kOtherAuthority,  // The certificate did not come from acme.server.
  kRefused,         // Clients used to accept the certificate, and now refuse it.
  kRequested,       // An operator has asked for the renewal.
};
/// Returns the reason as a clause for the log.
[[nodiscard]] std::string_view to_text(Reason reason);

struct Need {
  Reason reason = Reason::kMissing;
  std::int64_t at_ms = 0;
};

/// A CertificateNeeds is a short-lived view. Its arguments must outlive it.
class CertificateNeeds {
 public:
  /// The proxy orders from `server`, and has read its settings at `settings_ms`.
  CertificateNeeds(const Holdings& holdings, const OrderBook& book, std::string_view server, std::int64_t settings_ms)
      : holdings_(holdings), book_(book), server_(server), settings_ms_(settings_ms) {}

  /// Returns when the name's certificate in acme.dir must be replaced, whether or not others cover the name.
  [[nodiscard]] Need of_stored(std::string_view name) const;
  /// Returns the time until which `name` needs no order, because a wildcard or an operator's certificate covers it.
  [[nodiscard]] std::int64_t covered_until_ms(std::string_view name) const;
  /// Returns true if the host leaves its order to a wildcard that is wanted too.
  [[nodiscard]] bool leaves_it_to_wildcard(std::string_view host, std::int64_t now_ms) const;
  /// Returns when to ask the authority for its advice about the name's certificate, or kNeverMs.
  [[nodiscard]] std::int64_t ask_at_ms(std::string_view name, std::int64_t now_ms) const;
  /// Returns true if the name's certificate in acme.dir is known to come from acme.server.
  [[nodiscard]] bool is_from_server(std::string_view name) const;

 private:
  [[nodiscard]] const OrderBook::Origin* origin_of(std::string_view name) const;
  [[nodiscard]] std::int64_t supplied_until_ms(std::string_view name) const;

  const Holdings& holdings_;
  const OrderBook& book_;
  std::string_view server_;
  std::int64_t settings_ms_;
};

}  // namespace shoal::certificates
