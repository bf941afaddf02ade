#include "status/sidecar/dropped_logs.h"

#include <doctest/doctest.h>

#include <string>
#include <vector>

#include "support/captured_log.h"
#include "support/texts.h"

namespace shoal::status::dropped_logs_test {

TEST_CASE("Dropped lines add up across HAProxy's processes, are logged once a minute, and are shown for an hour") {
  test::CapturedLog captured;
  DroppedLogs dropped;
  const auto log_after = [&](Duration at, std::size_t proxy, std::uint64_t pid, std::uint64_t lines) {
    haproxy::Info info;
    info.pid = pid;
    info.dropped_logs = lines;
    dropped.observe(Instant{} + at, proxy, info, captured.log);
    return captured.take();
  };
  const auto finding_at = [&](Duration at) {
    std::vector<admin::Finding> found;
    dropped.find_trouble(Instant{} + at, found);
    return found.empty() ? "" : found.front().seen;
  };
  CHECK((log_after(1s, 0, 10, 0).empty() && finding_at(1s).empty()));
  CHECK(test::contains(log_after(2s, 0, 10, 5), R"("lines":5,)"));
  CHECK(log_after(3s, 0, 10, 7).empty());
  CHECK(log_after(4s, 0, 11, 3).empty());
  CHECK(log_after(5s, 1, 20, 1).empty());
  CHECK(test::contains(log_after(62s, 0, 11, 3), R"("lines":6,)"));
  CHECK(log_after(10min, 0, 11, 3).empty());
  CHECK(test::contains(finding_at(1h), "dropped 11 "));
  CHECK(finding_at(61min).empty());
  CHECK_FALSE(log_after(2h, 0, 11, 4).empty());
  CHECK(test::contains(finding_at(2h), "dropped 1 "));
}

}  // namespace shoal::status::dropped_logs_test
