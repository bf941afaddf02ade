// What `shoal share` asks and is told. The names of the JSON are these fields' names, and stay. Shares are in
// hundredths of a percent.
//
//   GET  /v1/shares   SidecarShares of the sidecar that is asked, for its page; a task has no backends in it
//   POST /v1/share    ShareRequest -> ShareAnswer, with all living sidecars
#pragma once

#include <cstdint>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

namespace shoal::admin {

/// The tasks of one share, or the others, in all HAProxies of one sidecar.
struct ShareSide {
  std::string tag;             // "version=v2"; empty: the others.
  std::uint32_t wanted = 0;    // By the rule.
  std::uint32_t possible = 0;  // By the weights of the healthy servers.
  std::uint32_t tasks = 0;     // That live and have announced themselves.
  std::uint32_t healthy = 0;   // Of those, serving or on standby in every HAProxy.
  // Attempts that have ended since `BackendShares::counting_id` changed. Failures are errors and retries, and are among
  // the requests.
  std::uint64_t requests = 0;
  std::uint64_t failures = 0;
  std::uint32_t ejections = 0;
  // Of those, in the last 10 to 20 seconds.
  std::uint32_t recent_requests = 0;
  std::uint32_t recent_failures = 0;
  std::uint32_t unanswered = 0;  // Requests in flight, or those since a server's last answer if they are more.
  // More counters, as in share/counts.h. An older sidecar has none of what follows.
  std::uint64_t aborts = 0;
  std::uint64_t status_4xx = 0;
  std::uint64_t status_3xx = 0;
  std::uint64_t timed = 0;
  std::uint64_t time_ms = 0;
  std::uint64_t crashes = 0;
  std::uint32_t cold_ejections = 0;
  std::uint32_t ejected = 0;  // Tasks, now.
  std::uint32_t failing = 0;  // These tasks are unhealthy, restarting, marked down or ejected.
  std::uint32_t held = 0;     // These failing tasks are still in rotation, so `healthy` counts them too.
};

/// How far a running `shoal rollout` or `shoal deploy --steps` has got.
struct RolloutProgress {
  std::uint32_t step = 0;  // The first step is 1.
  std::uint32_t steps = 0;
};

struct BackendShares {
  std::string backend;
  bool exists = false;            // Tasks can join it here. Also true while that cannot be known.
  std::string rule;               // In force; empty: none.
  bool is_from_settings = false;  // haproxy.backend.NAME.share, as no command's rule is in force.
  std::uint64_t version = 0;      // Of the last command that this sidecar knows, a clearing too; 0: none.
  std::string waits_for;          // Why some HAProxy does not have the rule's weights yet; empty: all have.
  std::string algorithm;          // HAProxy's `balance`; empty: not known.
  bool has_cookie = false;
  bool is_counted = false;         // Requests are; not without a runtime socket.
  std::uint64_t counting_id = 0;   // Changes when the counters start from 0: with each rule, and with the sidecar.
  std::vector<ShareSide> sides;    // In the rule's order, and the others last. Without a rule, only those.
  std::vector<std::string> notes;  // Why the requests may not be shared as wanted.
  // An older sidecar has none of what follows.
  std::string protocol{};              // To the servers: "http", "h2" or "tcp"; empty: not known.
  std::vector<std::string> serving{};  // The tags of the tasks that get requests; an empty one: without the rule's tag.
  std::string previous{};              // Among several unnamed versions, the one that had 100% before.
  std::vector<std::string> warnings{};       // Each says what is wrong after a rollback, then "; " and the fix.
  std::optional<RolloutProgress> rollout{};  // Only GET /v1/shares has it, and only while the command keeps asking.
};

struct SidecarShares {
  std::string name;
  std::string error;                    // Why nothing is known of it: it is too old, or does not answer.
  bool accepts_rules = true;            // haproxy.accept_shares
  std::vector<BackendShares> backends;  // The one that was asked for; else those with a rule.

  std::optional<std::string> default_backend;  // haproxy.backend; older sidecars do not tell.

  /// Returns true if asking again cannot help. The released answer has no field for this, so we decode its error.
  [[nodiscard]] bool is_too_old() const { return error.find("too old") != std::string::npos; }
};

struct ShareRequest {
  std::string backend;                       // Empty: all that have a rule.
  std::optional<std::string> rule;           // To be set, whole; an empty one clears. Absent: only look.
  std::uint64_t after = 0;                   // The highest version that the caller has seen.
  std::optional<RolloutProgress> rollout{};  // The caller is a rollout. An older shoal refuses this field with 400.
};

/// After one round of questions, within 3 s. Whoever waits for a rule to be applied looks again.
struct ShareAnswer {
  // Of one backend: the newest rule from a command that anybody knows, which is the request's if that has set one.
  std::uint64_t version = 0;
  std::string rule;
  std::vector<SidecarShares> sidecars;  // Sorted by name.
  std::vector<std::string> notes;       // For instance, why the list of sidecars may be incomplete.
  std::vector<std::string> lost;        // Sidecars that gossip has lately declared failed. Their HAProxy may serve on.
  /// The rule's memory (share/rule_memory.h). An older member leaves it out of its answer to a command.
  std::optional<std::string> memory{};
};

[[nodiscard]] std::string to_json(const SidecarShares& shares);
[[nodiscard]] std::string to_json(const ShareRequest& request);
[[nodiscard]] std::string to_json(const ShareAnswer& answer);
/// For the server: what is wrong in words for the caller, empty when all is well.
[[nodiscard]] std::string read_request(std::string_view text, ShareRequest& out);
// False when the text is no such object; then `out` may hold anything.
[[nodiscard]] bool from_json(std::string_view text, SidecarShares& out);
[[nodiscard]] bool from_json(std::string_view text, ShareRequest& out);
[[nodiscard]] bool from_json(std::string_view text, ShareAnswer& out);

}  // namespace shoal::admin
