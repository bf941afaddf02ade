// Lists the random seeds with which the sidecar's simulation once failed. They run as regression tests. The comment
// above each line of seeds describes the bug that they exposed, using these terms:
//
//   slot           A server of a `server-template`, which the sidecar assigns to a task by setting its address.
//   override       A drain or maintenance state that an operator has set directly on HAProxy's socket.
//   removal floor  The minimum fraction of a backend's servers that the sidecar keeps in rotation when tasks fail.
//   lifeline       A connection between a task and the sidecar. When it closes, the task may have died.
//   rule           A setting that gives each version a share of the traffic. A version with 0% is on standby.
//   checker        The part of the simulator that verifies the sidecar's behaviour.
#pragma once

#include <cstdint>

namespace shoal::test {

/// These seeds failed in runs without rules or backup servers, so the simulator keeps both features off for them.
// clang-format off
inline constexpr std::uint64_t kPlainSeeds[] = {
    // ---- bugs in the sidecar

    // A restarted task stayed out of rotation because of an override on the slot at its previous address.
    9546, 34982,
    // A task changed its address before a restarted sidecar discovered it. The sidecar later reported the task as
    // drained while the slot at the old address still had requests.
    2452, 26320, 61435,
    // The removal floor kept a failed task's server in rotation at the address of another task that was stopping.
    65953,
    // An operator set an override on a server that had just been restored after a reload. The sidecar assumed that
    // restoring had failed, and enabled the server again.
    22521,
    // A task was drained and then restarted. After a reload, the sidecar put the slot of the drained run back into
    // rotation.
    56827,
    // The removal floor kept a failed task's slot in rotation although another, unready task listened at its address.
    11268, 18741,
    // The removal floor kept a failed task's server in rotation at an address that an unready task had announced first.
    116, 127,
    // A slot that had just been restored was taken out without a connection probe when its task's lifeline closed.
    38492,

    // ---- bugs in the simulator, except where noted

    // The checker expected the sidecar to notice a task's death although another task still listened at the same
    // address.
    2589, 2692,
    // The checker counted a server with an override towards the removal floor.
    3088,
    // The checker expected a server to be restored after a reload although another task had its address.
    5413,
    // The simulated clock ran backwards.
    13406,
    // A restarted task did not respond to the query that the sidecar sent when the task's old lifeline closed.
    17132, 45470,
    // A command to an HAProxy process that had exited was checked against the servers of the next process.
    16537,
    // A command was checked against information that the sidecar received only after sending it.
    74640,
    // The checker attributed an abandoned slot to the next task at the same address.
    9869, 37736, 81156,
    // The checker attributed a slot to a task that had only briefly used the slot's address.
    47141,
    // The checker attributed a failed task's slot to the next task at the same address.
    32604,
    // Sidecar bug: a task was reported as drained while it still had requests in an old HAProxy process. The sidecar
    // had never read that process's servers.
    3759,
    // The checker did not attribute a slot to the task at the slot's address.
    31802, 69459,
    // The checker expected an override to stay on a slot after the slot's task had left.
    4006,
    // The simulated HAProxy never reported a health check as passed.
    15881,
    // The sidecar restored the drain state of a slot with weight 0, and the checker mistook that for a removal.
    25140,
    // A command to one HAProxy was checked using the send time of commands to another HAProxy.
    71273,
    // The checker attributed the override on a failed task's slot to the next task at the same address.
    94248,
    // A server was removed because another task took its address. The checker objected because that task had since
    // moved.
    7760, 25924, 29602,
    // The checker ignored a failed health check that the sidecar had seen before a reload.
    42290,
    // Two tasks shared an address, and the checker did not expect a restarted sidecar to discover the newer task first.
    14839, 35437,
    // The simulator raised the socket's privilege level between two commands that belong together, `enable server` and
    // the setting of its weight.
    76354, 90366,
    // The checker confused a drained task's slot with the slot of the previous or next task at the same address.
    15617, 76319,
    // A request to a slot's placeholder address was counted as a request to the address that the slot got later.
    28064,
    // A task took over a slot with an override, and the checker expected the override to remain after that task ended.
    99927,
    // A server was taken out because another task took its address. Its HAProxy process had exited, and the checker
    // wrongly used the address to which the server's own task had moved.
    81362,
    // The checker expected a task that still responded to lose its address to an unready task.
    57113,
    // The sidecar polled a server that the removal floor had stopped protecting. The checker called the polls needless.
    31325,
    // The checker expected a server that accepted connections to be deleted while the sidecar still tracked its task.
    50102, 71940, 82980,
    // Probably a sidecar bug: an old server stayed in rotation although an operator had disabled its replacement.
    36935,
    // The checker expected a manually drained server to stay enabled although its task had not confirmed its address.
    18290, 40100, 40637,
    // The checker objected when the sidecar disabled a drained server just after the operator had ended the drain.
    21072,
    // The checker expected an unused slot to stay disabled after it was assigned to a new task.
    26946,
    // The checker attributed the slot from a task's previous run to a different task.
    47460,
    // The simulated HAProxy denied the first of the two commands that take a server out, but accepted the second.
    52941,
    // Sidecar bug: the removal floor kept an unready task's server in rotation at the task's old address.
    66749,
    // Sidecar bug: a task was reported as drained while the previous task's slot at the same address still had
    // requests.
    67370,
    // A task does not rely on a restarted sidecar's "drained" response if the previous sidecar had ever responded to
    // the task. The checker assumed this only if the previous sidecar had accepted the task's announcement.
    9571,
    // The checker missed a failed health check of a server that was already down.
    45426,
    // The checker treated a server's manual drain as its final state although a `shoal maint` was still pending.
    94212,
    // The sidecar ended a drain that it had restored after a reload, and the checker mistook that for a removal.
    70146,
    // Sidecar bug: a server still had weight 0 because HAProxy had refused to end its drain. When its lifeline closed,
    // the sidecar put the server into maintenance without a connection probe.
    80824,
};
// clang-format on

/// These seeds failed in runs with rules or backup servers.
// clang-format off
inline constexpr std::uint64_t kStandbySeeds[] = {
    // ---- bugs in the sidecar

    // If a rule was set just after the sidecar started, a version that was already running was treated as new.
    146, 638,
    // In a backend with a static server, a backup's slot kept weight 0, so it never replaced an unready task's slot.
    382, 1017,
    // While the preferred backup took over, a lower-priority backup got the requests between two commands.
    1008, 1057,
    // A task changed its address, and its server was disabled. That server still prevented the sidecar from falling
    // back on other versions, so nothing served the backend.
    2214, 2771,
    // The sidecar does not fail over during an outage that affects all tasks. It assumed such an outage although a
    // backup of the serving version was healthy, so that backup never took over.
    3716, 4784,
    // In a backend with a static server, a backup's slot kept weight 0, so it never replaced a rolled-back task's slot.
    10618,
    // `--move-clients` put a standby server into maintenance. It stayed marked as down because no health check ran.
    10075, 10345,
    // A new sidecar detected a rollback, but forgot it if the rule changed immediately afterwards.
    12768,
    // A standby version served because the version that should get the traffic had no tasks. A new sidecar wrongly
    // concluded that the standby version had been brought in to relieve overloaded servers.
    14139,
    // After a reload, a backup that was about to leave was restored earlier than the active servers.
    15817,
    // The sidecar never asked a backup whether it was reachable, and so kept an unready server in its place.
    44923,
    // HAProxy accepted a step that it had refused for a long time, and the server's next step still waited for 30 s.
    32892, 33368,
    // A server left standby while HAProxy was unreachable. Its task was accepted before the next process had it.
    45964,

    // ---- bugs in the simulator

    // The checker did not expect a non-backup slot to wait at weight 0 before it took over from a backup.
    547, 653,
    // The checker did not count a server that had left standby towards the removal floor.
    618,
    // The checker did not expect the restoring of a backup to wait for a new active server.
    2719,
    // In a rule, 100% means whatever the other shares leave. When they left nothing, as in "v1 100%, v2 50%, v3 50%",
    // the checker wrongly treated v1 as rolled back.
    4224,
    // When computing the removal floor, the checker omitted a server that was removed because its host did not respond.
    10209,
    // The checker mistook a server that was down for the last server in rotation.
    13116,
    // The checker expected a task to serve at its new address while its slot still had requests to the old address.
    17627,
    // The checker did not expect a new sidecar to take the size of a version from the tasks that had replaced it.
    40027,
    // The checker did not expect a standby server to leave when connections to a lost server began to time out.
    40969,
    // A version began to stand in, and the sidecar closed its idle servers at the second HAProxy in the same step. The
    // checker learned of the stand-in only after it had judged those commands.
    3201, 7864, 10430, 10684, 20607, 21738,
    // A version was set to 0% before a new sidecar had discovered its task, and that sidecar was killed. The checker
    // expected the next sidecar to treat the version as rolled back, although the saved history said otherwise.
    19554,
    // After a similar restart, the checker expected the next sidecar to know that a version on standby was not new.
    96578,
    // The checker overlooked that an active slot got its weight in the same batch, before the backup lost its own.
    21768,
    // When computing the removal floor, the checker omitted deleted servers of silent hosts whose version was unknown.
    24714,
    // The checker's limit of commands overlooked that each reading of the table also polls the draining servers.
    28355,
    // The checker's limit of commands overlooked that the polls speed up when one of several servers has drained.
    53707,
    // The first backup failed or was disabled, and the checker left the sidecar no time to enable the second one.
    51667, 65196, 83334, 84852, 86862,
    // A slot's check passed just after the sidecar had read the table, and the checker expected the sidecar to know.
    66830, 80669, 83346, 97484,
    // The probe for one HAProxy was lost, and the checker did not wait for its deadline.
    99895,
    // The checker took the disabled slot of an earlier task at the same address for an idle backup's slot.
    45673, 61983,
    // The checker did not expect a new sidecar to keep a new version that it had found serving beside the chosen one.
    73986,
};
// clang-format on

}  // namespace shoal::test
