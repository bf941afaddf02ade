#include "task/stop_detector.h"

#include <doctest/doctest.h>

#include <vector>

namespace shoal::task::stop_detector_test {
namespace {

using Processes = std::vector<WorkerProcess>;
constexpr Instant kBegin{};
constexpr Instant kLater = kBegin + StopDetector::kGrace;

TEST_CASE("a worker whose processes are all stopped is stopped after the grace, and no longer once one runs") {
  StopDetector detector;
  detector.on_processes(kBegin, Processes{{10, 1, 7, true}, {11, 10, 8, true}});
  CHECK_FALSE(detector.needs_probes());
  detector.on_probes(kBegin + 1s, 0);
  CHECK(detector.stopped_services() == 0);
  detector.on_probes(kLater, 0);
  CHECK(detector.stopped_services() == StopDetector::kAllServices);
  CHECK(detector.stopped_pid() == 10);
  detector.on_processes(kLater, Processes{{10, 1, 7, false}, {11, 10, 8, false}});
  CHECK(detector.stopped_services() == 0);
  CHECK_FALSE(detector.is_undecided());
}

TEST_CASE("short pauses do not add up") {
  StopDetector detector;
  for (Instant now = kBegin; now < kBegin + 10s; now += 2s) {
    detector.on_processes(now, Processes{{10, 1, 7, true}});
    detector.on_probes(now + 1s, 0);
    CHECK(detector.stopped_services() == 0);
    detector.on_processes(now + 1s, Processes{{10, 1, 7, false}});
  }
}

TEST_CASE("a stop at the terminal has no grace") {
  StopDetector detector;
  detector.on_processes(kBegin, Processes{{10, 1, 7, true}});
  detector.skip_grace(kBegin);
  detector.on_probes(kBegin, 0);
  CHECK(detector.stopped_services() != 0);
}

TEST_CASE("of a pre-fork server one child that runs is watched, whichever others are stopped") {
  for (std::int32_t running = 11; running < 60; ++running) {
    Processes processes{{10, 1, 7, false}};
    for (std::int32_t pid = 11; pid < 60; ++pid) processes.push_back({pid, 10, 7, pid != running});
    StopDetector detector;
    detector.on_processes(kBegin, processes);
    CHECK_FALSE(detector.is_undecided());
    REQUIRE(detector.watched().size() == 2);
    CHECK(detector.watched()[1].pid == running);
  }
}

TEST_CASE("where only some processes are stopped, the services count at which nobody accepts") {
  StopDetector detector;
  detector.on_processes(kBegin, Processes{{10, 1, 7, false}, {11, 10, 8, true}});
  CHECK(detector.needs_probes());
  detector.on_probes(kBegin + 1s, 3);
  CHECK(detector.stopped_services() == 0);
  detector.on_probes(kLater, 2);
  CHECK(detector.stopped_services() == 2);
  detector.on_probes(kLater + 1s, 0);
  CHECK(detector.stopped_services() == 0);
  CHECK_FALSE(detector.is_undecided());
  detector.on_probes(kLater + 2s, 1);
  CHECK(detector.stopped_services() == 0);
}

TEST_CASE("no more than a few processes are watched, and a worker without any is not stopped") {
  Processes processes;
  for (std::int32_t pid = 10; pid < 100; ++pid) processes.push_back({pid, 1, static_cast<std::uint64_t>(pid), false});
  StopDetector detector;
  detector.on_processes(kBegin, processes);
  CHECK(detector.watched().size() == StopDetector::kWatchedMax);
  detector.on_processes(kBegin, {});
  CHECK_FALSE(detector.is_undecided());
}

}  // namespace
}  // namespace shoal::task::stop_detector_test
