// OrderBook is the content of orders.json in acme.dir, which survives restarts and which proxies can share. It records
// recent orders, because certificate authorities limit both orders and failures, and it records where each certificate
// came from. OrderPlanner makes the decisions.
#pragma once

#include <cstdint>
#include <map>
#include <string>
#include <string_view>
#include <vector>

#include "base/time.h"
#include "certificates/acme/order_failure.h"

namespace shoal::certificates {

/// All times are in milliseconds since the Unix epoch.
struct OrderBook {
  /// An authority that says it is unavailable for longer is asked again after this time. A mistaken header must not
  /// cost a six-day certificate its renewal, for which there are three days.
  static constexpr Duration kLongestClosure = 12h;

  /// An Attempt describes the last order for one name.
  struct Attempt {
    std::int64_t at_ms = 0;
    std::int64_t retry_at_ms = 0;
    std::uint32_t count = 0;  // This counts the failed or unfinished orders in a row, omitting general causes.
    OrderFailure failure{};   // This belongs to the last order that has finished.
    std::vector<std::int64_t> failed_ms{};  // These are the times of the last hour's failed validations.
    // Authorities limit how often they repeat a certificate before its time. Each repeat uses up part of an allowance,
    // which is whole again at this time.
    std::int64_t repaid_at_ms = 0;
    std::int64_t first_ms = 0;  // This is when the authority issued its first certificate for the name, if recently.
    std::int64_t limited_until_ms = 0;  // The authority has asked for no order before then. SIGHUP does not end this.
    friend bool operator==(const Attempt&, const Attempt&) = default;
  };

  /// An Origin records which authority issued a certificate in acme.dir, and what has been learnt about it since.
  struct Origin {
    std::int64_t not_after_ms = 0;  // If the certificate expires at another time, it is not the one described here.
    std::string server{};           // This is the authority's directory, or empty if that is not known.
    std::int64_t settings_ms = 0;   // The proxy that ordered the certificate had read its settings at this time.
    std::int64_t asked_ms = 0;      // This is when the authority was last asked for advice.
    Advice advice = Advice::kNone;
    bool was_accepted = false;   // True once a handshake has shown that clients accept the certificate.
    bool is_second_try = false;  // True if it has replaced a certificate that clients refused.
    friend bool operator==(const Origin&, const Origin&) = default;
  };

  /// Entries that cannot be parsed are skipped.
  [[nodiscard]] static OrderBook from_json(std::string_view text);
  [[nodiscard]] std::string to_json() const;

  /// Returns an empty Attempt if the book has none for the name.
  [[nodiscard]] const Attempt& attempt_of(std::string_view name) const;
  /// Returns null unless the book describes the name's certificate that expires at `not_after_ms`.
  [[nodiscard]] const Origin* origin_of(std::string_view name, std::int64_t not_after_ms) const;
  /// Drops what is too old to matter. If the clock has been set back, this also drops what lies in the future.
  void forget_around(std::int64_t now_ms);

  friend bool operator==(const OrderBook&, const OrderBook&) = default;

  std::string server;                   // The attempts went to this authority.
  std::int64_t settings = 0;            // This is a hash of the other settings that they were made with.
  std::vector<std::int64_t> recent_ms;  // These are the start times of the last hour's orders, oldest first.
  // Each failed retry uses up part of an allowance that all names share. It is whole again at this time.
  std::int64_t retries_repaid_at_ms = 0;
  std::int64_t closed_until_ms = 0;  // The authority has said that it is unavailable until then.
  std::map<std::string, Attempt, std::less<>> attempts;
  std::map<std::string, Origin, std::less<>> origins;
};

}  // namespace shoal::certificates
