// Counts holds the request statistics for one side of a rollout: the tasks of either the new or the old version.
#pragma once

#include <algorithm>
#include <array>
#include <cstdint>

namespace shoal::share {

struct Counts {
  // Counts finished attempts (tries of a request). Each is in at most one of `failures`, `aborts` and `status_4xx`.
  std::uint64_t requests = 0;
  std::uint64_t failures = 0;  // Counts errors and retries.
  // Counts requests that the client abandoned and, in TCP mode, connections to a server that stopped sending.
  std::uint64_t aborts = 0;
  std::uint64_t status_4xx = 0;
  std::uint64_t status_3xx = 0;
  std::uint64_t timed = 0;    // Counts the responses that contribute to `time_ms`.
  std::uint64_t time_ms = 0;  // Sums the times until the response headers arrived.
  std::uint64_t crashes = 0;
  std::uint64_t ejections = 0;
  // Counts the `ejections` (temporary removals from rotation) that a cold start may explain, namely a server's first
  // ejection if it was for slowness.
  std::uint64_t cold_ejections = 0;

  static constexpr auto fields() {
    return std::array{&Counts::requests,   &Counts::failures,      &Counts::aborts,  &Counts::status_4xx,
                      &Counts::status_3xx, &Counts::timed,         &Counts::time_ms, &Counts::crashes,
                      &Counts::ejections,  &Counts::cold_ejections};
  }
  Counts& operator+=(const Counts& other) {
    for (const auto field : fields()) this->*field += other.*field;
    return *this;
  }
  /// Returns the increase since `earlier`, or all zeros if any counter has decreased.
  [[nodiscard]] Counts since(const Counts& earlier) const {
    Counts out;
    for (const auto field : fields()) {
      if (this->*field < earlier.*field) return {};
      out.*field = this->*field - earlier.*field;
    }
    return out;
  }
  [[nodiscard]] std::uint64_t response_ms() const { return (time_ms + timed / 2) / std::max<std::uint64_t>(timed, 1); }
};

struct SideCounts {
  Counts new_side;
  Counts old_side;

  SideCounts& operator+=(const SideCounts& other) {
    new_side += other.new_side;
    old_side += other.old_side;
    return *this;
  }
};

}  // namespace shoal::share
