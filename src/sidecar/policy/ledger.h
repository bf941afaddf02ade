// Ledger turns successive readings of one server's HAProxy counters into a count of how its attempts ended, with each
// attempt counted exactly once. It does no I/O.
//
// HAProxy counts some outcomes twice and others not at all, and its versions differ (see stat_counters.h). Only two
// counters are exact: the attempts started, and the responses whose headers arrived. From these, Ledger derives how
// many attempts ended and how many of them got no response. It uses the other counters only to attribute a cause.
#pragma once

#include <array>
#include <cstdint>

#include "haproxy/runtime/stat_counters.h"

namespace shoal::sidecar {

/// A Tally counts finished attempts. An attempt is one try of a request, or a connection in TCP mode.
struct Tally {
  std::uint32_t requests = 0;  // This is the total. Each attempt is also in at most one of the four fields below.
  std::uint32_t errors = 0;    // The client got a 5xx status, or no complete response.
  std::uint32_t retries = 0;   // The attempt failed on this server, and HAProxy retried it.
  std::uint32_t aborts = 0;    // The client gave up or, in TCP mode, the server stopped sending.
  std::uint32_t status_4xx = 0;

  [[nodiscard]] std::uint32_t failures() const { return errors + retries; }
  Tally& operator+=(const Tally& other);
};

/// Lists the kinds of bad outcome, most severe first.
inline constexpr std::array kBadEndings = {&Tally::retries, &Tally::errors, &Tally::aborts, &Tally::status_4xx};

/// A LedgerEntry describes what happened between two readings.
struct LedgerEntry : Tally {
  std::uint32_t started = 0;
  std::uint32_t balanced = 0;  // Counts the started attempts that the `balance` algorithm sent to this server.
  // Counts the finished attempts that came from sticky clients. If it is unclear which attempts those were, the failed
  // attempts are assumed to be the sticky ones.
  std::uint32_t bound = 0;
  std::uint32_t timed = 0;    // Counts the responses whose headers arrived.
  std::uint32_t mean_ms = 0;  // This is the mean time until the response headers arrived.
  std::uint32_t status_3xx = 0;
  bool has_answered = false;
};

class Ledger {
 public:
  /// Resets the ledger, with `row` as the baseline for later readings.
  void set_base(const haproxy::CountRow& row);
  [[nodiscard]] LedgerEntry add(const haproxy::CountRow& row);

  [[nodiscard]] std::uint64_t started() const { return totals_.started; }
  /// Returns the number of attempts in flight that have no response yet.
  [[nodiscard]] std::uint32_t waiting() const { return headless_ - tunnels_; }

 private:
  [[nodiscard]] Tally explain_http(const haproxy::Totals& more, std::uint32_t ended);
  [[nodiscard]] Tally explain_tcp(const haproxy::Totals& more, std::uint32_t ended);
  [[nodiscard]] std::uint32_t mean_time(const haproxy::CountRow& row);

  haproxy::Totals totals_;
  std::uint32_t open_ = 0;
  std::uint32_t bound_ = 0;     // Counts the open attempts from sticky clients.
  std::uint32_t headless_ = 0;  // Counts the open attempts without final response headers.
  std::uint32_t tunnels_ = 0;   // Estimates how many of `headless_` are upgraded connections, such as WebSockets.
  // This many of `headless_` may in fact have failed already. The counters show how many attempts are open but not
  // which, so an attempt that is still sending its response body can be mistaken for one that awaits its headers.
  std::uint32_t maybe_broken_ = 0;
  Tally early_;  // Holds bad outcomes that HAProxy counted while their attempts were still open.
  // Counts the TCP connections that have ended since the server last sent a byte. A long run suggests a hang.
  std::uint32_t mute_ = 0;
  // This is the highest `mute_` that proved harmless, because the server sent data again afterwards.
  std::uint32_t mute_max_ = 0;
  double average_ms_ = 0;  // Estimates HAProxy's exact average response time, which HAProxy reports rounded up.
};

}  // namespace shoal::sidecar
