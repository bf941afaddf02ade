// What a task's record contributes to the decision about its server (decide.h), the same for every HAProxy. Pure.
#pragma once

#include "base/time.h"
#include "sidecar/policy/decide.h"
#include "sidecar/tasks/registry.h"

namespace shoal::sidecar {

/// Why a word cannot be served whatever HAProxy says.
enum class Objection : std::uint8_t {
  kNone,
  kNotAMember,
  kBadPort,
  kBadPool,         // Not a pool's name.
  kPoolNotAllowed,  // Not in haproxy.backends.
  kBadAddress,      // Unspecified, multicast, link-local.
  kLoopback,
  kNameTaken,
  kMemberNotAllowed,  // Not in haproxy.backend.NAME.members.
  kRoutesRefused,
  kCannotProtect,  // The task's routes have `auth` or `allow`, and this sidecar manages no routes.
};

struct Policy {
  Duration grace = 30s;
  Duration forget_after = 10min;     // gossip.reap_after, for servers that no task has ever claimed.
  bool requires_tokens = false;
  std::uint32_t removal_floor = 50;  // Percent.
  bool verify = true;
  bool allow_loopback = false;
  bool allow_loopback_keys = false;  // The store that has the keys is on this machine.
  static constexpr std::size_t kPoolsMax = 64;
  InlineVector<haproxy::BackendName, kPoolsMax> pools;  // haproxy.backends; empty = any that HAProxy has.
  Admission members;                                    // Who may join which of them.
};

/// What depends on HAProxy is left at its default.
[[nodiscard]] Candidate candidate_of(Instant now, const TaskRecord& record, const ClaimState& claim,
                                     const Policy& policy, const LocalEvidence& local = {});
/// Its server is to be added as soon as its endpoint is verified.
[[nodiscard]] inline bool wants_server(const Candidate& task) {
  return task.is_wanted() && task.weight > 0 && !task.is_suspect();
}

[[nodiscard]] Objection objection(const TaskRecord& record, const Policy& policy);
/// To an address as a server's, or as a task's that is to be asked. An empty one is nobody's.
[[nodiscard]] Objection objection(const IpAddress& addr, bool allow_loopback);
/// Ends the sentence that refuses a member for Objection::kLoopback.
inline constexpr const char* kLoopbackNeedsLocal =
    " for a proxy or sidecar that other machines can join. If everything runs on one machine, restart that one with "
    "--local (node.local = true). Otherwise start the task without --local, and with no loopback address in its "
    "settings";

}  // namespace shoal::sidecar
