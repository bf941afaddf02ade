// The floor as `decide` applies it to one lost server, from what its probes have found.
#include <doctest/doctest.h>

#include <vector>

#include "sidecar/policy/decide.h"
#include "sidecar/rotation/suspect_probes.h"

namespace floor_test {

using namespace shoal;
using namespace shoal::sidecar;

namespace {

const Instant kNow = Instant{} + 1h;

ProbeHistory answered(ConnectResult result, Duration ago = 0s) {
  ProbeHistory answer;
  answer.add(kNow - ago, result);
  return answer;
}

/// The other servers in rotation, and those of them that are not silent.
struct Others {
  std::uint32_t staying;
  std::uint32_t answering;
};

/// In a backend of twice `least` servers.
Hold rule(Instant now, Suspicion suspicion, const ProbeHistory& history, Others others, std::uint32_t least) {
  std::vector<Candidate> servers(2 * least, {.suspicion = Suspicion::kLost, .probe = Probe::kSilent, .weight = 1});
  for (std::uint32_t i = 0; i < others.staying; ++i) servers[i].position = Position::kServing;
  for (std::uint32_t i = 0; i < others.answering; ++i) servers[i].suspicion = Suspicion::kNone;
  Server server;
  server.probe = history;
  servers.back() = {
      .suspicion = suspicion, .probe = SuspectProbes::result(now, server), .position = Position::kServing, .weight = 1};
  std::vector<Decision> decisions(servers.size());
  share::WeightPlan plan;
  decide({}, servers, decisions, plan);
  return decisions.back().hold;
}

constexpr auto kConnected = ConnectResult::kConnected;
constexpr auto kRefused = ConnectResult::kRefused;
constexpr auto kTimedOut = ConnectResult::kTimedOut;
constexpr auto kUnreachable = ConnectResult::kUnreachable;

}  // namespace

TEST_CASE("The least that stays is the share rounded up, and never less than one") {
  CHECK(floor_of(12, 50) == 6);
  CHECK(floor_of(3, 50) == 2);
  CHECK(floor_of(2, 50) == 1);
  CHECK(floor_of(1, 50) == 1);
  CHECK(floor_of(0, 50) == 1);
  CHECK(floor_of(12, 0) == 1);
  CHECK(floor_of(12, 100) == 12);
  CHECK(floor_of(100, 1) == 1);
  CHECK(floor_of(101, 1) == 2);
}

TEST_CASE("What each answer is weighed against") {
  struct Row {
    const char* what;
    Suspicion suspicion;
    ConnectResult result;
    Others others;
    Hold expected;
  };
  const Row rows[] = {
      {"refused leaves whatever stays", Suspicion::kLost, kRefused, {0, 0}, Hold::kReleased},
      {"timed out with room", Suspicion::kLost, kTimedOut, {6, 0}, Hold::kReleased},
      {"timed out without room", Suspicion::kLost, kTimedOut, {5, 5}, Hold::kHeld},
      {"unreachable is silence", Suspicion::kLost, kUnreachable, {5, 5}, Hold::kHeld},
      {"connected with room", Suspicion::kLost, kConnected, {6, 6}, Hold::kReleased},
      {"connected, what stays does not answer", Suspicion::kLost, kConnected, {11, 5}, Hold::kHeld},
      {"its member is back: only a refusal counts", Suspicion::kSlight, kConnected, {9, 9}, Hold::kWaiting},
      {"its member is back, and silent", Suspicion::kSlight, kTimedOut, {9, 9}, Hold::kWaiting},
      {"its member is back, nobody listens", Suspicion::kSlight, kRefused, {0, 0}, Hold::kReleased},
      {"nothing to ask", Suspicion::kNone, kConnected, {0, 0}, Hold::kNone},
  };
  for (const Row& row : rows) {
    CAPTURE(row.what);
    CHECK(static_cast<int>(rule(kNow, row.suspicion, answered(row.result), row.others, 6)) ==
          static_cast<int>(row.expected));
  }
}

TEST_CASE("Without a fresh answer nothing is decided") {
  CHECK(rule(kNow, Suspicion::kLost, ProbeHistory{}, {9, 9}, 6) == Hold::kWaiting);
  CHECK(rule(kNow, Suspicion::kLost, answered(kConnected, SuspectProbes::kValidFor), {9, 9}, 6) == Hold::kReleased);
  CHECK(rule(kNow, Suspicion::kLost, answered(kConnected, SuspectProbes::kValidFor + 1ms), {9, 9}, 6) ==
        Hold::kWaiting);
}

TEST_CASE("Five minutes of time-outs end a hold; one other answer in between begins them anew") {
  ProbeHistory answer;
  answer.add(kNow - 5min, kTimedOut);
  answer.add(kNow - 1ms, kUnreachable);
  CHECK(rule(kNow, Suspicion::kLost, answer, {0, 0}, 1) == Hold::kHeld);  // Silence that was seen.
  answer.add(kNow, kUnreachable);
  CHECK(rule(kNow, Suspicion::kLost, answer, {0, 0}, 1) == Hold::kReleased);
  answer.add(kNow + 2ms, kConnected);
  answer.add(kNow + 3ms, kTimedOut);
  CHECK(rule(kNow + 3ms, Suspicion::kLost, answer, {0, 0}, 1) == Hold::kHeld);
  // One that connects is kept without limit.
  answer = ProbeHistory{};
  answer.add(kNow - 24h, kConnected);
  answer.add(kNow, kConnected);
  CHECK(rule(kNow, Suspicion::kLost, answer, {0, 0}, 1) == Hold::kHeld);
}

TEST_CASE("A quick probe is never later than the usual one") {
  CHECK(SuspectProbes::quick_interval(1, 5s) == 250ms);
  CHECK(SuspectProbes::quick_interval(100, 5s) == 1s);
  CHECK(SuspectProbes::quick_interval(10'000, 5s) == 5s);
  CHECK(SuspectProbes::quick_interval(1, 100ms) == 100ms);
}

}  // namespace floor_test
