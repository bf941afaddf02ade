// For simulators that give FakeHaproxy request counters, through its `amend`. The backend "shoal" has the number 3.
#pragma once

#include <cstdint>
#include <string>
#include <string_view>

#include "support/fake_haproxy.h"

namespace shoal::test {

inline constexpr std::string_view kShowBackends = "show stat -1 2 -1";
inline constexpr std::string_view kShowServers = "show stat 3 4 -1";

/// False for those two commands, whose answers are the caller's. `streams`: all requests so far.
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
