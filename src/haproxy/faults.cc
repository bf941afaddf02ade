#include "haproxy/faults.h"

#include <algorithm>
#include <array>
#include <charconv>
#include <cstdint>
#include <optional>

namespace shoal::haproxy {
namespace {

using Release = std::array<std::uint16_t, 3>;

struct Fault {
  std::string_view algorithm;
  Release from;
  Release fixed;  // This is the first release without the bug.
  std::string_view text;
};

constexpr std::string_view kLoops =
    "with `balance leastconn` HAProxy 3.2.0 and 3.2.1 can loop for ever; write `balance roundrobin`, or update it";
constexpr std::string_view kAborts =
    "with `balance leastconn` HAProxy 3.2.6 to 3.2.18 and 3.3.0 to 3.3.9 crashes when servers return; write "
    "`balance roundrobin`, or update it";

// The version ranges come from HAProxy's changelogs. The quotations in this file are the subjects of the HAProxy
// commits that complete each fix.
constexpr std::array kFaults = {
    // The fix is "BUG/MAJOR: fwlc: Count an avoided server as unusable."
    Fault{"leastconn", {3, 2, 0}, {3, 2, 2}, kLoops},
    // The fix is "BUG/MEDIUM: servers: Only requeue servers if they are up".
    Fault{"leastconn", {3, 2, 6}, {3, 2, 19}, kAborts},
    Fault{"leastconn", {3, 3, 0}, {3, 3, 10}, kAborts},
};

/// Parses MAJOR.MINOR.PATCH and ignores any suffix, as in "3.2.26-1". Returns nullopt for a development version such as
/// "3.3-dev4".
std::optional<Release> parse_release(std::string_view text) {
  Release out{};
  for (std::size_t i = 0; i < out.size(); ++i) {
    if (i > 0 && (text.empty() || text.front() != '.')) return std::nullopt;
    if (i > 0) text.remove_prefix(1);
    const auto [end, error] = std::from_chars(text.data(), text.data() + text.size(), out[i]);
    if (error != std::errc{}) return std::nullopt;
    text.remove_prefix(static_cast<std::size_t>(end - text.data()));
  }
  return out;
}

}  // namespace

std::string_view fault_of_balance(std::string_view version, std::string_view algorithm) {
  const auto release = parse_release(version);
  if (!release) return {};
  const auto* const found = std::find_if(kFaults.begin(), kFaults.end(), [&](const Fault& fault) {
    return fault.algorithm == algorithm && *release >= fault.from && *release < fault.fixed;
  });
  return found == kFaults.end() ? std::string_view() : found->text;
}

// The fix is "BUG/MAJOR: lb-chash: fix key calculation when using default hash-key id". Late releases of 3.0 and 3.1
// also have the fix, but this check does not exempt them.
bool hashes_ids_twice(std::string_view version) {
  const auto release = parse_release(version);
  return release && *release >= Release{3, 0, 0} && *release < Release{3, 2, 7};
}

// The fix is "BUG/MINOR: backend: make be_usable_srv() consistent when stopping", from April 2023.
bool counts_no_servers_while_stopping(std::string_view version) {
  const std::optional<Release> release = parse_release(version);
  return release && (*release <= Release{2, 6, 12} || (*release >= Release{2, 7, 0} && *release <= Release{2, 7, 6}));
}

}  // namespace shoal::haproxy
