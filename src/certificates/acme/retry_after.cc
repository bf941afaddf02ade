#include "certificates/acme/retry_after.h"

#include <algorithm>
#include <charconv>
#include <cstdint>
#include <string>
#include <utility>

#include "base/duration.h"
#include "base/words.h"

namespace shoal::certificates {
namespace {

// Without Retry-After, lego doubles its sleep from one second up to this time.
constexpr Duration kLongestOwnSleep = 30s;
// Each part of a duration is cut to this, which keeps the sum within a Duration.
constexpr std::uint64_t kSleepPartMost = 100'000;

/// Reads a duration as Go prints it, such as "1h2m3.5s". A fraction of a second is rounded up. Returns 0 for a duration
/// below one second, and for any other text.
Duration go_duration_in(std::string_view text) {
  Duration sum{};
  for (const auto& [letter, unit] : {std::pair<char, Duration>('h', 1h), {'m', 1min}, {'s', 1s}}) {
    std::uint64_t count = 0;
    const auto [end, error] = std::from_chars(text.data(), text.data() + text.size(), count);
    if (error != std::errc()) return {};
    std::string_view rest = text.substr(static_cast<std::size_t>(end - text.data()));
    if (letter == 's' && rest.starts_with('.')) {
      rest.remove_prefix(std::min(rest.find_first_not_of("0123456789", 1), rest.size()));
      ++count;
    }
    if (!rest.starts_with(letter)) continue;
    sum += static_cast<std::int64_t>(std::min(count, kSleepPartMost)) * unit;
    text = rest.substr(1);
  }
  return text.empty() ? sum : Duration{};
}

/// Returns an empty string while lego is still writing the line.
std::string_view last_whole_line(std::string_view output) {
  if (!output.ends_with('\n')) return {};
  output.remove_suffix(1);
  return output.substr(output.rfind('\n') + 1);
}

}  // namespace

bool sleeps_after_post(std::string_view output, std::string_view status) {
  const std::string mark = " msg=Retry. error=\"acme: error: " + std::string(status);
  return last_whole_line(output).find(mark) != std::string_view::npos;
}

std::optional<RequestedWait> requested_wait_in(std::string_view output) {
  const std::string_view line = last_whole_line(output);
  for (const bool is_rate_limit : {true, false}) {
    if (sleeps_after_post(output, is_rate_limit ? "429" : "503")) {
      std::string_view text = line.substr(line.rfind('=') + 1);
      // A date in the header leaves nanoseconds, as in 59m58s250ms17ns.
      if (text.ends_with("ns")) text = text.substr(0, text.find_last_not_of("0123456789", text.size() - 3) + 1);
      const Duration time = duration_from_text(text).value_or(Duration{});
      if (time > kLongestOwnSleep) return RequestedWait{is_rate_limit, time};
    }
    const std::string_view status = is_rate_limit ? " (status: 429)" : " (status: 503)";
    const std::size_t at = line.rfind(status);
    if (at == std::string_view::npos) continue;
    for (const std::string_view mark : {": retrying in ", "\" timeout="}) {
      std::string_view rest = line.substr(at + status.size());
      if (!rest.starts_with(mark)) continue;
      rest.remove_prefix(mark.size());
      const Duration time = go_duration_in(take_word(rest));
      if (time > kLongestOwnSleep) return RequestedWait{is_rate_limit, time};
    }
  }
  return std::nullopt;
}

}  // namespace shoal::certificates
