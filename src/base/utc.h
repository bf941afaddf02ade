// Converts timestamps in UTC. This avoids strftime, which would link time zone support into the binary.
#pragma once

#include <chrono>
#include <cstdint>
#include <cstdio>
#include <optional>

#include "base/containers.h"

namespace shoal {

/// Returns the Unix time in seconds, or nullopt if there is no such day.
inline std::optional<std::int64_t> unix_seconds_of(int year, int month, int day, int hour, int minute, int second) {
  const std::chrono::year_month_day date = std::chrono::year(year) / month / day;
  if (!date.ok()) return std::nullopt;
  const std::int64_t days = std::chrono::sys_days(date).time_since_epoch().count();
  return ((days * 24 + hour) * 60 + minute) * 60 + second;
}

/// Returns a timestamp such as "2026-12-24T10:59:50". In this example `in_date` is '-' and `behind_date` is 'T'.
inline FixedString<19> utc_text(std::int64_t unix_seconds, char in_date, char behind_date) {
  const std::chrono::sys_seconds at{std::chrono::seconds(unix_seconds)};
  const auto day = std::chrono::floor<std::chrono::days>(at);
  const std::chrono::year_month_day date(day);
  const std::chrono::hh_mm_ss clock{at - day};
  char text[64];
  const int size =
      std::snprintf(text, sizeof text, "%04d%c%02u%c%02u%c%02d:%02d:%02d", static_cast<int>(date.year()), in_date,
                    static_cast<unsigned>(date.month()), in_date, static_cast<unsigned>(date.day()), behind_date,
                    static_cast<int>(clock.hours().count()), static_cast<int>(clock.minutes().count()),
                    static_cast<int>(clock.seconds().count()));
  return FixedString<19>(std::string_view(text, size == 19 ? 19 : 0));
}

}  // namespace shoal
