// OrderBook decides when a TLS certificate may be ordered, because certificate authorities rate-limit both orders and
// failures. Before each attempt, the caller saves the book to a file that survives restarts and that proxies can share.
#pragma once

#include <cstddef>
#include <cstdint>
#include <map>
#include <string>
#include <string_view>
#include <vector>

#include "base/rng.h"

namespace shoal::proxy {

class OrderBook {
 public:
  static constexpr std::size_t kOrdersPerHour = 90;  // Let's Encrypt allows 300 in three hours.

  struct Attempt {
    std::int64_t at_ms = 0;  // Times are in milliseconds since the Unix epoch.
    std::int64_t retry_at_ms = 0;
    std::uint32_t count = 0;  // This counts the attempts since the host began to need a new certificate.
    std::string error;        // This is the error of the last finished attempt, or empty if it succeeded.
    friend bool operator==(const Attempt&, const Attempt&) = default;
  };

  /// Entries that cannot be parsed are skipped.
  [[nodiscard]] static OrderBook from_json(std::string_view text);
  [[nodiscard]] std::string to_json() const;

  // In the functions below, `due_ms` is when the host's certificate became due for renewal, or 0 if the host has no
  // certificate. Attempts before that time are ignored, because they were made to obtain the current certificate.
  [[nodiscard]] const Attempt* last_attempt(std::string_view host, std::int64_t due_ms) const;
  [[nodiscard]] std::int64_t may_order_at_ms(std::string_view host, std::int64_t due_ms) const;
  void on_begin(std::int64_t now_ms, const std::string& host, std::int64_t due_ms, Rng& rng);
  /// `error` is empty after a success.
  void on_end(std::int64_t now_ms, const std::string& host, std::string error);
  /// Cancels the back-off of all failed orders. Call this when the operator may have fixed the cause.
  void end_waits(std::int64_t now_ms);

  friend bool operator==(const OrderBook&, const OrderBook&) = default;

 private:
  std::map<std::string, Attempt, std::less<>> attempts_;
  std::vector<std::int64_t> recent_ms_;  // These are the start times of recent orders, oldest first.
};

/// Extracts a one-line error message from the output of lego, the ACME client.
[[nodiscard]] std::string lego_error(std::string_view output);

}  // namespace shoal::proxy
