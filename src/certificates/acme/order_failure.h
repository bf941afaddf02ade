// Describes why an ACME order has failed. The cause decides whether the attempt counts against the authority's rate
// limits, how soon it is repeated, and which advice the operator gets.
#pragma once

#include <cstdint>
#include <string>
#include <string_view>

#include "base/time.h"

namespace shoal::certificates {

enum class Cause : std::uint8_t {
  kOther,

  // These causes would make the order for any other name fail too.
  kLego,             // lego cannot be run, or does not understand its flags.
  kStorage,          // lego's files cannot be read or written.
  kUnreachable,      // The authority does not answer.
  kServerUntrusted,  // The authority's own TLS certificate does not verify.
  kNoDirectory,      // acme.server answers, but not as an ACME directory.
  kServerError,      // The authority reports a fault of its own.
  kAccount,          // The stored account is damaged, or the authority does not accept it.
  kContact,          // The authority does not accept the email address.
  kBinding,          // The external account binding is missing or wrong.
  kDnsUnknown,       // lego does not have the DNS provider.
  kDnsSetup,         // The DNS provider's variables are missing or wrong.

  // These causes concern one name, and stop the order before the authority validates the name.
  kRateLimit,
  kNameRejected,
  kDnsProvider,     // The DNS provider did not create the record.
  kDnsPropagation,  // lego did not see the record.

  // The authority has tried to validate the name, and has failed.
  kNameUnknown,
  kNoConnection,
  kWrongAnswer,  // The answer to the HTTP challenge came from something other than a proxy with this acme.dir.
  kWrongRecord,
  kCaa,
};

/// Returns true if the cause is not tied to the name that was ordered.
[[nodiscard]] constexpr bool is_general(Cause cause) { return cause >= Cause::kLego && cause <= Cause::kDnsSetup; }
/// Returns true if the authority may have counted the failure against its limit of failed validations.
[[nodiscard]] constexpr bool may_have_failed_validation(Cause cause) {
  return cause == Cause::kOther || cause >= Cause::kNameUnknown;
}

/// Returns the word that stands for the cause in files, in the log and in JSON.
[[nodiscard]] std::string_view to_text(Cause cause);
/// Returns Cause::kOther for an unknown word.
[[nodiscard]] Cause cause_named(std::string_view word);

struct OrderFailure {
  Cause cause = Cause::kOther;
  std::string text;  // This is one line that is safe to show. It is empty if nothing has failed.
  friend bool operator==(const OrderFailure&, const OrderFailure&) = default;
};

/// Advice says what the authority has suggested about the time of a renewal (ARI, RFC 9773).
enum class Advice : std::uint8_t { kNone, kWait, kRenew };

/// Holds the result of an order, or of a request for the authority's advice.
struct OrderOutcome {
  bool is_issued = false;
  OrderFailure failure{};
  bool has_ordered = false;      // True if the authority may have counted a new order.
  std::int64_t retry_at_ms = 0;  // After a rate limit, this is the Unix time that the authority has named, if any.
  Duration retry_after{};        // The authority has asked for this wait in the header Retry-After, if lego shows it.
  Advice advice = Advice::kNone;
  bool can_ask = true;           // False if the installed lego is too old to ask for advice.
  bool is_lost = false;          // True if the authority has issued a certificate that could not be stored.
  bool has_new_account = false;  // True if a new account has taken the place of one that did not work.

  [[nodiscard]] bool has_failed() const { return !failure.text.empty(); }
};

}  // namespace shoal::certificates
