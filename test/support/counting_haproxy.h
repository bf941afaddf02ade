// Helps simulators add request counters to FakeHaproxy's responses through its `amend` hook. In the commands below, 3
// is the numeric id of the backend "shoal".
#pragma once

#include <cstdint>
#include <string>
#include <string_view>

#include "support/fake_haproxy.h"

namespace shoal::test {

inline constexpr std::string_view kShowBackends = "show stat -1 2 -1";
inline constexpr std::string_view kShowServers = "show stat 3 4 -1";

/// Completes `answer`, the fake's response to the command `line`, and returns true. For kShowBackends and kShowServers
/// it returns false instead, and the caller must build the response. `streams` is the total number of requests so far.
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
