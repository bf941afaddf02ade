#include "base/duration.h"

#include <algorithm>
#include <array>
#include <charconv>
#include <cstdint>

#include "base/ascii.h"

namespace shoal {
namespace {

constexpr std::int64_t kMillisecond = 1'000'000;
// The limit of 25 years keeps sums of nanoseconds far from overflow.
constexpr std::int64_t kMost = 100LL * 366 * 24 * 3'600'000 * kMillisecond / 4;

struct Unit {
  std::int64_t ns;
  std::array<std::string_view, 7> names;  // The names are in lower case, with the shortest first.
};
constexpr std::array<Unit, 5> kUnits = {
    {{24LL * 3'600'000 * kMillisecond, {"d", "day", "days"}},
     {3'600'000 * kMillisecond, {"h", "hr", "hrs", "hour", "hours"}},
     {60'000 * kMillisecond, {"m", "min", "mins", "minute", "minutes"}},
     {1'000 * kMillisecond, {"s", "sec", "secs", "second", "seconds"}},
     {kMillisecond, {"ms", "msec", "msecs", "millis", "millisecond", "milliseconds"}}}};

std::string_view take(std::string_view& text, std::string_view letters) {
  const std::string_view taken = text.substr(0, text.find_first_not_of(letters));
  text.remove_prefix(taken.size());
  return taken;
}

/// Consumes a number such as "90", "1.5" or "1,5" from the front of `text`, and returns it multiplied by 100.
std::optional<std::int64_t> take_hundredths(std::string_view& text) {
  constexpr std::string_view kDecimalDigits = "0123456789";
  const std::string_view whole = take(text, kDecimalDigits);
  std::int64_t number = 0;
  if (std::from_chars(whole.data(), whole.data() + whole.size(), number).ec != std::errc{} || number > kMost / 100)
    return std::nullopt;
  number *= 100;
  if (text.empty() || (text[0] != '.' && text[0] != ',')) return number;
  text.remove_prefix(1);
  const std::string_view part = take(text, kDecimalDigits);
  // We allow at most two decimals, because the separator in "1.500" could be a thousands separator.
  if (part.empty() || part.size() > 2) return std::nullopt;
  const std::int64_t tenths = part[0] - '0';
  return number + tenths * 10 + (part.size() == 2 ? part[1] - '0' : 0);
}

}  // namespace

std::optional<Duration> duration_from_text(std::string_view text) {
  if (text == "0") return Duration{};
  std::int64_t total = 0;
  // Units must appear in descending order, so that typos like "1m5h" and "5s5s" are rejected.
  std::size_t next_unit = 0;
  if (text.empty()) return std::nullopt;
  while (!text.empty()) {
    const auto hundredths = take_hundredths(text);
    if (!hundredths) return std::nullopt;
    (void)take(text, " ");
    std::string name(take(text, "abcdefghijklmnopqrstuvwxyzABCDEFGHIJKLMNOPQRSTUVWXYZ"));
    std::transform(name.begin(), name.end(), name.begin(), ascii_lower);
    (void)take(text, " ");
    const auto is_it = [&name](const Unit& unit) {
      return !name.empty() && std::find(unit.names.begin(), unit.names.end(), name) != unit.names.end();
    };
    while (next_unit < kUnits.size() && !is_it(kUnits[next_unit])) ++next_unit;
    if (next_unit == kUnits.size() || *hundredths > kMost / (kUnits[next_unit].ns / 100)) return std::nullopt;
    total += *hundredths * (kUnits[next_unit].ns / 100);
    ++next_unit;
  }
  if (total > kMost || total % kMillisecond != 0) return std::nullopt;
  return Duration(total);
}

std::string duration_text(Duration duration) {
  std::int64_t ms = to_ms(duration);
  if (ms <= 0) return "0s";
  std::string out;
  const auto part = [&](std::int64_t unit_ms, std::string_view name) {
    if (ms >= unit_ms) out += std::to_string(ms / unit_ms) + std::string(name);
    ms %= unit_ms;
  };
  part(3'600'000, "h");
  part(60'000, "m");
  part(1'000, "s");
  part(1, "ms");
  return out;
}

}  // namespace shoal
