// The sidecar's core on fixed seeds, and the proof that the checkers find what is planted. A failure prints the line
// that repeats it.
#include "sim/sidecar_swarm.h"

#include <doctest/doctest.h>

#include <cstdio>

#include "sim/sidecar_digests.h"
#include "support/source_path.h"

namespace shoal::test::sidecar_swarm_test {
namespace {

void check(std::uint64_t first, std::uint64_t last) {
  std::uint64_t accepted = 0, drained = 0;
  for (std::uint64_t seed = first; seed <= last; ++seed) {
    CAPTURE("again: sim-sidecar swarm --seeds " + std::to_string(seed));
    CAPTURE(to_text(sidecar_swarm_options(seed)));
    const SidecarOutcome outcome = run_sidecar_swarm(seed);
    CHECK(outcome.failure == "");
    accepted += outcome.accepted;
    drained += outcome.drained;
  }
  // The runs are about something.
  CHECK(accepted > 5 * (last - first));
  CHECK(drained > last - first);
}

TEST_CASE("sidecar seeds, first hundred") { check(1, 100); }
TEST_CASE("sidecar seeds, second hundred") { check(101, 200); }
TEST_CASE("sidecar seeds, third hundred") { check(201, 300); }
TEST_CASE("sidecar seeds, fourth hundred") { check(301, 400); }

TEST_CASE("sidecar seeds that failed when they were first run") {
  // clang-format off
  constexpr std::uint64_t kSeeds[] = {
      // Faults of the core.
      9546, 34982,         // A new start was kept out by the mark on a slot at its node's last address.
      2452, 26320, 61435,  // A task that moved while no sidecar ran was drained before its first slot.
      65953,               // The floor held a failed task's server at the place of one that departed.
      22521,               // A refill whose result was not read yet undid an operator's new mark.
      56827,               // A refill restored the slot of a drained task whose node had started again meanwhile.
      11268, 18741,        // The floor held a failed task's slot where an unready task listened.
      116, 127,            // The same for a server, where that task had announced first.
      38492,               // A slot that a refill had just enabled left without a probe when its lifeline ended.
      // Faults of the simulator.
      2589, 2692,          // The death of a task that had begun where another listened was expected to be seen.
      3088,                // A server that an operator held was counted for the floor.
      5413,                // A server at another task's endpoint was looked for in the next process.
      13406,               // Time went back.
      17132, 45470,        // The next start did not answer the solicit after the last one's lifeline had ended.
      16537,               // A line to a process that had ended was judged by the next one's table.
      74640,               // A line was judged by what the sidecar learned after it.
      9869, 37736, 81156,  // A slot that its task had left was taken for that of the next task at its place,
      47141,               // a slot for that of a task that had passed through its place,
      32604,               // and a failed task's slot for that of the next task at its place.
      3759,                // An old process whose table the sidecar had never read.
      31802, 69459,        // A slot at a task's place was not taken for that task's.
      4006,                // The mark on a slot that its task had left was expected to stay.
      15881,               // HAProxy's table never showed a check as passed.
      25140,               // Restoring a drain on a slot without weight was taken for a removal.
      71273,               // A line to one HAProxy was judged by the time of a batch to the other.
      94248,               // The mark on a failed task's slot was taken for that of the next task at its address.
      7760, 25924, 29602,  // The task that had displaced a server had moved on when that was taken out.
      42290,               // A failed check that the sidecar had seen before a reload was not counted.
      14839, 35437,        // Of two tasks at one place, a restarted sidecar had heard of the earlier one last.
      76354, 90366,        // The socket's level rose between the enabling of a server and its weight.
      15617, 76319,        // The slot of the last or the next task at a place was taken for the drained one's.
      28064,               // A request to the template's address was counted for the slot's next address.
      99927,               // A mark was expected to outlast the task that had taken its slot over.
      81362,               // A displaced server of a process that had ended was judged by its task's new address.
      57113,               // A task that had responded was expected to give way to an unready one.
      31325,               // The polls of a server that the floor had released were counted as idle talk.
      50102, 71940, 82980, // A server that accepts connections was expected to go before its task was forgotten.
      36935,               // A server served on beside its successor, which an operator had closed.
      18290, 40100, 40637, // A drain by hand was expected to stay open while its task was unproven.
      21072,               // A drain was closed just after the operator had undone it.
      26946,               // A free slot was expected to stay closed for its next task.
      47460,               // The slot of a start that was replaced was taken for another task's.
      52941,               // The model denied the first command that takes a server out, and took the second.
      66749,               // The floor held an unready task's server at the address that the task had left.
      67370,               // A drain overlooked the requests that came through its predecessor's slot.
      9571,                // The checker forgot an earlier sidecar that had answered the task, but not accepted it.
      45426,               // The checker missed a failed check of a server that was down already.
      94212,               // The checker took a drain by hand for settled, although `shoal maint` was yet to close it.
      70146,               // The checker took the undoing of a restored drain for taking the server out.
      80824,               // The end of a lifeline closed a server whose drain HAProxy had refused to end.
  };
  // clang-format on
  for (const std::uint64_t seed : kSeeds) {
    CAPTURE("again: sim-sidecar swarm --seeds " + std::to_string(seed));
    CHECK(run_sidecar_swarm(seed).failure == "");
  }
}

TEST_CASE("the sidecar's swarm draws every fault and every HAProxy within its first hundred seeds") {
  std::array<int, static_cast<std::size_t>(SidecarFault::kCount)> drawn{};
  std::array<int, kHaproxyVersions.size()> versions{};
  int two = 0;
  for (std::uint64_t seed = 1; seed <= 100; ++seed) {
    const SidecarSwarmOptions options = sidecar_swarm_options(seed);
    for (std::size_t i = 0; i < drawn.size(); ++i) drawn[i] += options.weights[i] > 0 ? 1 : 0;
    two += options.world.hosts.size() == 2 ? 1 : 0;
    ++versions[static_cast<std::size_t>(options.world.hosts[0].version)];
  }
  for (std::size_t i = 0; i < drawn.size(); ++i) {
    CAPTURE(to_text(static_cast<SidecarFault>(i)));
    CHECK(drawn[i] > 0);
  }
  CHECK(two > 0);
  for (const int drawn_versions : versions) CHECK(drawn_versions > 10);
}

TEST_CASE("canary: the sidecar's swarm finds every planted fault, and by the checker that is there for it") {
  for (const SidecarPlant& plant : sidecar_plants()) {
    CAPTURE(plant.name);
    bool was_found = false;
    for (std::uint64_t seed = 1; seed <= 600 && !was_found; ++seed) {
      was_found = found(plant, run_sidecar_swarm(seed, &plant).failure);
    }
    CHECK(was_found);
  }
}

TEST_CASE("equal seeds give equal runs of the sidecar, also beside other runs, and other seeds other runs") {
  const SidecarOutcome first = run_sidecar_swarm(5);
  CHECK(run_sidecar_swarm(6).digest != first.digest);
  CHECK(run_sidecar_swarm(5).digest == first.digest);
}

TEST_CASE("the sidecar's digests are those that are written down, whatever compiler built this") {
  std::string written;
  if (std::FILE* file = std::fopen(source_path("test/sim/sidecar_digests.txt").c_str(), "rb")) {
    char memory[4096];
    for (std::size_t n = 0; (n = std::fread(memory, 1, sizeof memory, file)) > 0;) written.append(memory, n);
    static_cast<void>(std::fclose(file));
  }
  CHECK_MESSAGE(sidecar_digests() == written, "renew them by: sim-sidecar digests > test/sim/sidecar_digests.txt");
}

}  // namespace
}  // namespace shoal::test::sidecar_swarm_test
