#include "task/port_choice.h"

#include <doctest/doctest.h>

#include <string>

#include "base/rng.h"

namespace port_choice_test {

using namespace shoal;
using namespace shoal::task;
using Kind = PortVerdict::Kind;

namespace {

constexpr std::uint16_t kOffered = 40001;

OpenPort open_at(std::uint16_t port, PortHint hint = PortHint::kNone) {
  return {.at = {IpAddress::v4(0, 0, 0, 0), port}, .hint = hint, .is_ephemeral = port >= 32768};
}

/// Reports the open ports in `look` to a PortChoice once a second, for up to a minute. `load` is the CPU time that the
/// worker uses per second. Returns "PORT at SECOND" if a port is chosen, or else the reason why none was.
std::string outcome(PortScan look, PortSource previous = PortSource::kNone, Duration load = {},
                    const SidePorts& side_ports = {}) {
  PortChoice choice({.offered = kOffered, .previous = previous, .previous_port = 3000, .side_ports = side_ports},
                    Instant{});
  PortVerdict verdict;
  for (int second = 0; second < 60; ++second, look.processor_time += load) {
    verdict = choice.on_look(Instant{} + second * 1s, look);
    if (verdict.kind >= Kind::kOffered) return std::to_string(verdict.port.at.port) + " at " + std::to_string(second);
  }
  return verdict.kind == Kind::kSeveral ? "several" : verdict.kind == Kind::kUnreachable ? "unreachable" : "none";
}

}  // namespace

TEST_CASE("the offered port wins over others, but the passed socket gets a head start") {
  PortScan look{{open_at(3000), open_at(kOffered)}};
  CHECK(outcome(look) == "40001 at 1");
  CHECK(outcome(look, PortSource::kOffered) == "40001 at 0");
  CHECK(outcome(look, PortSource::kPassed) == "40001 at 5");
  look.ports[1].has_socket = false;
  CHECK(outcome(look) == "40001 at 0");
  look.ports[1].is_reachable = false;
  CHECK(outcome(look) == "unreachable");
}

TEST_CASE("a port of the worker's own is taken only if it is the single candidate") {
  CHECK(outcome({{open_at(9229, PortHint::kNoService), open_at(3000), open_at(45000)}}) == "3000 at 5");
  CHECK(outcome({{open_at(45000)}}) == "none");
  CHECK(outcome({{open_at(50051, PortHint::kNamed)}}) == "50051 at 5");
  CHECK(outcome({{open_at(3000), open_at(3001)}}) == "several");
  CHECK(outcome({{open_at(3000), open_at(3001, PortHint::kInPort), open_at(3002)}}) == "3001 at 1");
}

TEST_CASE("a sign that a better port may follow makes the wait long") {
  CHECK(outcome({{open_at(3000)}}, PortSource::kNone, 200ms) == "3000 at 45");
  CHECK(outcome({{open_at(3000)}}, PortSource::kNone, 20ms) == "3000 at 5");
  CHECK(outcome({{open_at(3000, PortHint::kSidePort)}}) == "3000 at 45");
  CHECK(outcome({.ports = {open_at(3000)}, .has_touched_socket = true}) == "3000 at 45");
}

TEST_CASE("a port that was found to be worse is never chosen again, unless PORT names it") {
  SidePorts known;
  known.reject(9000);
  CHECK(outcome({{open_at(9000)}}, PortSource::kOwn, {}, known) == "none");
  CHECK(outcome({{open_at(9000), open_at(3001)}}, PortSource::kOwn, {}, known) == "3001 at 5");
  CHECK(outcome({{open_at(9000, PortHint::kInPort)}}, PortSource::kOwn, {}, known) == "9000 at 1");
}

TEST_CASE("a new worker is expected where the previous one served") {
  CHECK(outcome({{open_at(3001), open_at(3000)}}, PortSource::kOwn) == "3000 at 0");
  CHECK(outcome({{open_at(3001)}}, PortSource::kOwn) == "3001 at 5");
  CHECK(outcome({{open_at(3001)}}, PortSource::kOffered) == "none");
  CHECK(outcome({{open_at(3001)}}, PortSource::kPassed) == "none");
}

TEST_CASE("a port that was open beside an earlier worker's main port makes the wait long") {
  SidePorts side_ports;
  side_ports.add({{open_at(3000), open_at(9000)}}, 3000);
  CHECK(outcome({{open_at(9000)}}, PortSource::kOwn, {}, side_ports) == "9000 at 45");
  CHECK(outcome({{open_at(3001)}}, PortSource::kOwn, {}, side_ports) == "3001 at 5");
  side_ports.add({{open_at(9000)}}, 9000);
  CHECK(outcome({{open_at(9000)}}, PortSource::kOwn, {}, side_ports) == "9000 at 5");
}

TEST_CASE("arguments and variables say what a port is for") {
  CHECK(hint_about(9229, "node server.js") == PortHint::kNoService);
  CHECK(hint_about(5005, "java -agentlib:jdwp=server=y,address=*:5005") == PortHint::kNoService);
  CHECK(hint_about(9100, "app --metrics-port 9100") == PortHint::kSidePort);
  CHECK(hint_about(8000, "django-admin runserver 8000") == PortHint::kNamed);
  CHECK(hint_about(3000, "node --inspect --port=3000") == PortHint::kNamed);
  CHECK(hint_about(3000, "ADMIN_URL=http://localhost:3000 PORT=3000") == PortHint::kInPort);
}

TEST_CASE("a port is found among any words, but not as a part of a longer number") {
  Rng rng(1);
  constexpr std::string_view kBytes(
      "ab-=: \0\xff"
      "12",
      10);
  for (int round = 0; round < 1000; ++round) {
    std::string noise;
    for (auto size = rng.below(20); size > 0; --size) noise += kBytes[rng.below(kBytes.size())];
    CHECK(hint_about(3000, std::string(noise).append(":3000/").append(noise)) == PortHint::kNamed);
    CHECK(hint_about(3000, std::string(noise).append("30001").append(noise)) == PortHint::kNone);
  }
}

}  // namespace port_choice_test
