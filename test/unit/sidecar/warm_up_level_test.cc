#include "sidecar/policy/warm_up_level.h"

#include <doctest/doctest.h>

namespace shoal::sidecar::warm_up_level_test {

TEST_CASE("A warm-up level falls while more requests wait at the server than at its peers, and rises otherwise") {
  CHECK(next_warm_up_level(0.5, {.waiting = 8, .peers_waiting = 1}) < 0.4);
  CHECK(next_warm_up_level(0.5, {.waiting = 8, .peers_waiting = 20}) > 0.6);
  CHECK(next_warm_up_level(0.5, {.waiting = 500, .peers_waiting = 500}) >= 0.5);
  CHECK(next_warm_up_level(0.5, {.has_new_requests = true}) > 0.5);
}

TEST_CASE("The warm-up level of a server that gets no request rises only once a second, and only if it is idle") {
  CHECK(next_warm_up_level(0.25, {.unchanged_for = 800ms}) == 0.25);
  CHECK(next_warm_up_level(0.25, {.unchanged_for = 1s}) == 0.5);
  CHECK(next_warm_up_level(0.25, {.waiting = 1, .peers_waiting = 1, .unchanged_for = 1s}) == 0.25);
}

TEST_CASE("A warm-up level changes by a limited step, and stays within its bounds") {
  CHECK(next_warm_up_level(0.5, {.waiting = 1e6}) == 0.25);
  CHECK(next_warm_up_level(0.5, {.peers_waiting = 1e6}) == 0.75);
  CHECK(next_warm_up_level(kLowestWarmUpLevel, {.waiting = 1e6}) == kLowestWarmUpLevel);
  CHECK(next_warm_up_level(1, {.peers_waiting = 1e6}) == 1);
}

TEST_CASE("A cold server may have more waiting requests than its peers only if it responds soon") {
  CHECK(next_warm_up_level(0.5, {.waiting = 1, .has_new_requests = true, .traffic = {.timed = 1, .time_ms = 200}}) >
        0.5);
  CHECK(next_warm_up_level(0.5, {.waiting = 1, .has_new_requests = true, .traffic = {.timed = 1, .time_ms = 1500}}) <
        0.5);
  CHECK(next_warm_up_level(0.5, {.waiting = 2}) < 0.5);
}

TEST_CASE("A server that is no slower than its overloaded peers is not held back, even if its clients give up") {
  WarmUpReading reading{.waiting = 20, .peers_waiting = 20, .has_new_requests = true, .has_new_losses = true};
  reading.traffic = reading.peers_traffic = {.requests = 5, .timed = 5, .time_ms = 10000};
  reading.traffic.refusals = 3;
  CHECK(next_warm_up_level(0.1, reading) == 1);
  reading.peers_traffic.time_ms = 1000;
  CHECK(next_warm_up_level(0.1, reading) < 0.2);
}

TEST_CASE("Errors and refusals lower a warm-up level, unless the peers have them too") {
  for (const auto loss : {&TrafficSums::failures, &TrafficSums::refusals}) {
    WarmUpReading reading{.has_new_requests = true,
                          .has_new_losses = true,
                          .traffic = {.requests = 10},
                          .peers_traffic = {.requests = 100}};
    reading.traffic.*loss = 2;
    CHECK(next_warm_up_level(0.5, reading) < 0.4);
    reading.has_new_losses = false;
    CHECK(next_warm_up_level(0.5, reading) < 0.55);
    reading.has_new_losses = true;
    reading.peers_traffic.*loss = 20;
    CHECK(next_warm_up_level(0.5, reading) > 0.6);
  }
}

}  // namespace shoal::sidecar::warm_up_level_test
