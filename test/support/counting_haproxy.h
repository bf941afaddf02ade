// Helps simulators add request counters to FakeHaproxy's responses through its `amend` hook. The backend "shoal" is
// given the numeric id 3, which kShowServers uses.
#pragma once

#include <cstdint>
#include <string>
#include <string_view>

#include "support/fake_haproxy.h"

namespace shoal::test {

inline constexpr std::string_view kShowBackends = "show stat -1 2 -1";
inline constexpr std::string_view kShowServers = "show stat 3 4 -1";

/// Completes `answer`, FakeHaproxy's response to the command `line`. Adds `streams` to `show info` as the total number
/// of requests, and handles `show stat` with the numeric backend id. Returns false only for kShowBackends and
/// kShowServers, whose responses the caller must build.
inline bool answer_by_number(FakeHaproxy& fake, const std::string& line, std::uint64_t streams, std::string& answer) {
  if (line == kShowBackends || line == kShowServers) return false;
  if (line == "show info") answer += "ConnRate: 1\nCumReq: " + std::to_string(streams) + "\n";
  if (line.starts_with("show stat 3 4 ")) {
    const int connection = fake.open();
    answer = fake.feed(connection, "show stat shoal" + line.substr(11) + "\n").bytes;
    fake.close(connection);
  }
  return true;
}

}  // namespace shoal::test
