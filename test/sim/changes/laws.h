// Simulates one change of version, and checks these laws:
//
// 1. The old version goes only when the new one has done about as well, on the evidence that can be had.
// 2. A version that fails what the old one serves ends without requests.
// 3. A good version is never rejected for a fault that the old one shares.
// 4. A rejected deployment never comes back by itself.
// 5. The exit code and the report agree with what HAProxy does.
#pragma once

#include <cstdint>
#include <string>

namespace shoal::test::changes {

struct Run {
  std::string breach;   // This begins with "law N", or is empty.
  std::string summary;  // This line has the scenario and the command's result.
  std::string story;
};

[[nodiscard]] Run run(std::uint64_t seed);

}  // namespace shoal::test::changes
