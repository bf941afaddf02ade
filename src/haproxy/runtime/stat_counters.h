// Parses the server and backend counters in the reply to HAProxy's `show stat`.
#pragma once

#include <array>
#include <cstdint>
#include <string_view>

namespace shoal::haproxy {

/// These counters only increase, until a reload or `clear counters all` resets them. The comments name HAProxy's
/// columns. A response's status is counted as soon as its headers arrive.
struct Totals {
  std::uint64_t started = 0;     // `stot` counts requests (connections in TCP mode), including retries.
  std::uint64_t answered = 0;    // This is the sum of `hrsp_2xx` and `hrsp_3xx`.
  std::uint64_t status_1xx = 0;  // A protocol upgrade (101) appears in no other status counter.
  std::uint64_t status_3xx = 0;  // These responses are also included in `answered`.
  std::uint64_t status_4xx = 0;
  std::uint64_t status_5xx = 0;  // This includes `hrsp_other`, but not responses that HAProxy retried.
  std::uint64_t refused = 0;     // `econ` counts failed connects that were not retried.
  // `eresp` rises by 1 or 2 for each missing or incomplete response. HAProxy 3.x also counts some retries here.
  std::uint64_t broken = 0;
  // This is `wretr`. Each retry caused by a server's response raises the sum of `wretr` and `wredis` by 2, not by 1.
  std::uint64_t retries = 0;
  std::uint64_t redispatches = 0;   // This is `wredis`.
  std::uint64_t server_aborts = 0;  // `srv_abrt` counts responses that broke off or timed out after the headers.
  // `cli_abrt` rises by 1 or 2 for each abort. HAProxy 3.0 also counts server timeouts after the headers here.
  std::uint64_t client_aborts = 0;
  std::uint64_t balanced = 0;   // `lbtot` counts requests routed by `balance`, not by cookie or stick table.
  std::uint64_t bytes_out = 0;  // This is `bout`.

  [[nodiscard]] std::uint64_t heads() const { return answered + status_4xx + status_5xx; }
};

/// Holds one row of `show stat`. The string views point into the reply.
struct CountRow {
  std::string_view backend;
  std::string_view server;
  std::uint64_t in_flight = 0;  // This includes queued requests.
  std::uint64_t queued = 0;
  Totals totals;
  std::uint32_t id = 0;
  /// This is HAProxy's moving average of the time to the response headers, or of the connection's duration in TCP mode.
  std::uint32_t response_ms = 0;
  bool is_http = false;
  std::uint64_t status_other = 0;    // `hrsp_other` is also included in `totals.status_5xx`.
  std::uint32_t active_servers = 0;  // `act` counts a backend's non-backup servers that are up, with weight > 0.

  [[nodiscard]] bool is_backend() const { return server == "BACKEND"; }
};

/// Iterates over the rows of a reply. Columns are located by name, because they differ between HAProxy versions.
class CountReader {
 public:
  explicit CountReader(std::string_view reply);
  [[nodiscard]] bool is_table() const { return is_table_; }
  /// Reads the next row, or returns false at the end. Rows that lack `qcur`, `scur` or `stot` are skipped. A missing
  /// `lbtot` defaults to `stot`, and other missing counters to 0.
  [[nodiscard]] bool next(CountRow& row);

 private:
  std::string_view rest_;
  // Maps each CSV column to its field index plus 1, or to 0 if the column is ignored.
  std::array<std::uint8_t, 128> field_of_column_{};
  std::size_t columns_ = 0;  // Only this many leading columns need to be parsed.
  bool is_table_ = false;
};

}  // namespace shoal::haproxy
