// The seeds of the sidecar's swarm that have once found a fault. The tests run each of them.
#pragma once

#include <cstdint>

namespace shoal::test {

/// These seeds found their faults in runs without rules and backups, so the swarm never draws either for them.
// clang-format off
inline constexpr std::uint64_t kPlainSeeds[] = {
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

/// These seeds found their faults in runs with rules or backups.
// clang-format off
inline constexpr std::uint64_t kStandbySeeds[] = {
    // Faults of the core.
    146, 638,    // A rule that was set in a sidecar's first seconds took a running version for a new one.
    382, 1017,   // Beside a static server, an unready slot waited for a backup's slot that never got a weight.
    1008, 1057,  // While a better backup took over, a worse one got the requests between two commands.
    2214, 2771,  // The closed server of a task that had moved kept other versions out of an empty backend.
    3716, 4784,  // An outage counted as shared beside a healthy backup of the chosen version, which never took over.
    10618,       // Beside a static server, a rolled-back slot waited for a backup's slot that never got a weight.
    10075, 10345,  // Under move-clients a standby server stayed down in maintenance, where no check runs.
    12768,       // A rollback that a new sidecar had found was forgotten when the rule changed at once.
    14139,       // A new sidecar took a standby version that served in place of an absent one for a spill-over.
    15817,       // A reload restored a backup that was about to leave before the active servers.
    // Faults of the simulator.
    547, 653,    // An active slot was not expected to stand by before it took over from a backup.
    618,         // A server that had left standby was not counted for the floor.
    2719,        // A restored backup was not expected to wait for a new active server.
    4224,        // A share of 100% that later shares had left nothing was taken for a rollback.
    10209,       // A server that was removed for silence was not counted for the floor.
    13116,       // A server that was down was taken for the last that serves.
    17627,       // A task that had moved was expected to serve while its slot still had requests.
};
// clang-format on

}  // namespace shoal::test
