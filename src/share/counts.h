// What became of the requests to the tasks of one side.
#pragma once

#include <algorithm>
#include <array>
#include <cstdint>

namespace shoal::share {

struct Counts {
  std::uint64_t requests = 0;  // Attempts that have ended. Each is in at most one of the next three.
  std::uint64_t failures = 0;  // Errors and retries.
  std::uint64_t aborts = 0;    // The client gave up; in TCP mode also: the server has stopped sending anything.
  std::uint64_t status_4xx = 0;
  std::uint64_t status_3xx = 0;
  std::uint64_t timed = 0;    // Responses,
  std::uint64_t time_ms = 0;  // and the sum of the times until their heads.
  std::uint64_t crashes = 0;
  std::uint64_t ejections = 0;
  std::uint64_t cold_ejections = 0;  // Of those, a server's first for being slow, which a cold start may explain.

  static constexpr auto fields() {
    return std::array{&Counts::requests,   &Counts::failures,      &Counts::aborts,  &Counts::status_4xx,
                      &Counts::status_3xx, &Counts::timed,         &Counts::time_ms, &Counts::crashes,
                      &Counts::ejections,  &Counts::cold_ejections};
  }
  Counts& operator+=(const Counts& other) {
    for (const auto field : fields()) this->*field += other.*field;
    return *this;
  }
  /// Nothing if a counter has fallen.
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
