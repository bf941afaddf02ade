// From successive readings of one server's counters to how its attempts ended, each counted once. Pure.
//
// HAProxy counts some endings twice and some not at all, and its versions differ (stat_counters.h). Two numbers are
// exact: the attempts that began, and the response heads. So those say how many attempts ended, and how many of them
// without a head; the other counters only say why.
#pragma once

#include <array>
#include <cstdint>

#include "haproxy/runtime/stat_counters.h"

namespace shoal::sidecar {

/// Attempts that have ended: requests, or connections in TCP mode.
struct Tally {
  std::uint32_t requests = 0;  // Each is in at most one of the next four.
  std::uint32_t errors = 0;    // The client got a 5xx, or no whole response.
  std::uint32_t retries = 0;   // It failed here, and HAProxy tried again.
  std::uint32_t aborts = 0;    // The client gave up; in TCP mode also: the server has stopped sending anything.
  std::uint32_t status_4xx = 0;

  [[nodiscard]] std::uint32_t failures() const { return errors + retries; }
  Tally& operator+=(const Tally& other);
};

/// The kinds of bad endings, the gravest first.
inline constexpr std::array kBadEndings = {&Tally::retries, &Tally::errors, &Tally::aborts, &Tally::status_4xx};

/// Between two readings.
struct LedgerEntry : Tally {
  std::uint32_t started = 0;
  std::uint32_t balanced = 0;  // Of those, how many `balance` has sent here.
  std::uint32_t bound = 0;     // Of `requests`, by a cookie or a stick table. In doubt, the failures are.
  std::uint32_t timed = 0;     // Response heads,
  std::uint32_t mean_ms = 0;   // and how long they took.
  std::uint32_t status_3xx = 0;
  bool has_answered = false;
};

class Ledger {
 public:
  /// Nothing before this reading counts.
  void set_base(const haproxy::CountRow& row);
  [[nodiscard]] LedgerEntry add(const haproxy::CountRow& row);

  [[nodiscard]] std::uint64_t started() const { return totals_.started; }
  /// Attempts in flight that have had no response yet.
  [[nodiscard]] std::uint32_t waiting() const { return headless_ - tunnels_; }

 private:
  [[nodiscard]] Tally explain_http(const haproxy::Totals& more, std::uint32_t ended);
  [[nodiscard]] Tally explain_tcp(const haproxy::Totals& more, std::uint32_t ended);
  [[nodiscard]] std::uint32_t mean_time(const haproxy::CountRow& row);

  haproxy::Totals totals_;
  std::uint32_t open_ = 0;
  std::uint32_t bound_ = 0;         // Of those.
  std::uint32_t headless_ = 0;      // Likewise.
  std::uint32_t tunnels_ = 0;       // Of those, upgraded as far as can be told.
  std::uint32_t maybe_broken_ = 0;  // Or broken already, while open responses hide that they have ended.
  Tally early_;                     // Bad endings that were counted before their attempts have ended.
  std::uint32_t mute_ = 0;          // Connections that have ended since the server's last byte,
  std::uint32_t mute_max_ = 0;      // and the most that a byte has followed.
  double average_ms_ = 0;           // HAProxy's, which it shows rounded up.
};

}  // namespace shoal::sidecar
