#include "task/last_resort.h"

#include <doctest/doctest.h>

#include <string>

namespace shoal::task::last_resort_test {
namespace {

/// Simulates a task that drains with a 20 s deadline. It has a request in flight, and is its backend's last server.
struct Draining {
  explicit Draining(bool is_stop) { core.begin(now, now + 20s, is_stop); }

  /// Runs until `end`, and returns the states that the task announced, each preceded by its time in milliseconds.
  /// Announcing "unready" leaves the task in rotation here, because sidecars keep a backend's last server.
  std::string until(Duration end) {
    constexpr const char* kWords[] = {"ready", "unready", "withdraw", "depart"};
    std::string said;
    for (; now < Instant{} + end; now += 50ms) {
      const auto statement = core.poll(now, facts);
      if (!statement) continue;
      said += (said.empty() ? "" : ", ") + std::to_string(to_ms(now - Instant{})) + " " +
              kWords[static_cast<int>(*statement)];
      facts.is_accepted = !facts.has_sidecars || *statement != LastResort::Statement::kUnready;
      facts.long_requests_ended = false;
    }
    return said;
  }

  Instant now{};
  LastResort core;
  LastResort::Facts facts{.is_last_server = true, .has_requests = true, .has_sidecars = true};
};

TEST_CASE("the last task serves until the last moment of its drain") {
  CHECK(Draining(true).until(30s) == "1000 ready, 1050 unready, 19750 depart");
  CHECK(Draining(false).until(30s) == "1000 ready, 1050 unready, 19000 withdraw");
}

TEST_CASE("a task that is not needed, or has no request, does not return") {
  for (const bool is_stop : {true, false}) {
    for (const auto fact : {&LastResort::Facts::is_last_server, &LastResort::Facts::has_requests}) {
      Draining task(is_stop);
      task.facts.*fact = false;
      CHECK(task.until(30s) == (is_stop ? "1000 depart" : ""));
    }
  }
}

TEST_CASE("a relieved task withdraws, and returns if its relief goes away") {
  Draining task(true);
  task.until(2s);
  task.facts.is_accepted = true;
  task.facts.is_last_server = false;
  CHECK(task.until(10s) == "2000 withdraw");
  task.facts.is_last_server = true;
  CHECK(task.until(11s) == "10000 ready, 10050 unready");
}

TEST_CASE("a wrong guess that the long requests have ended pauses the task, but not close to the end") {
  Draining task(true);
  task.until(2s);
  task.facts.long_requests_ended = true;
  CHECK(task.until(17s) == "2000 withdraw, 5000 ready, 5050 unready");
  task.facts.long_requests_ended = true;
  CHECK(task.until(30s) == "19750 depart");
}

TEST_CASE("the task leaves earlier for slow requests, but not for long polls") {
  for (const Duration slowest : {2s, 10s}) {
    Draining task(true);
    task.until(2s);
    task.facts.slowest_request = slowest;
    CHECK(task.until(30s) == (slowest == 2s ? "18450 depart" : "19750 depart"));
  }
}

TEST_CASE("with etcd alone, the readers get time to take the task out") {
  Draining task(true);
  task.facts.has_sidecars = false;
  task.facts.uses_etcd = true;
  CHECK(task.until(30s) == "1000 ready, 1050 unready, 19000 depart");
}

TEST_CASE("a stop that ends early departs for good, once") {
  for (const Duration at : {500ms, 5000ms}) {
    Draining task(true);
    task.until(at);
    CHECK(task.core.end() == LastResort::Statement::kDepart);
    CHECK(task.until(30s).empty());
  }
}

}  // namespace
}  // namespace shoal::task::last_resort_test
