// Defines the API messages of `shoal share`. A rule, such as "version=v2 5%", gives a share of a backend's requests to
// the tasks (instances of the user's server) with a certain tag. Sidecars, which run beside HAProxy, apply the rule.
// Shares are in hundredths of a percent. The field names are also the JSON keys, which must not change.
//
//   GET  /v1/shares   returns this node's SidecarShares, for the status page. A task returns no backends.
//   POST /v1/share    takes a ShareRequest, and returns a ShareAnswer that covers all live sidecars.
#pragma once

#include <cstdint>
#include <optional>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "base/error_kind.h"

namespace shoal::admin {

/// A ShareSide describes one group of tasks under a rule: either the tasks with one of the rule's tags, or all
/// remaining tasks. The numbers cover all HAProxies of one sidecar.
struct ShareSide {
  std::string tag;             // This is a tag such as "version=v2", or empty for the remaining tasks.
  std::uint32_t wanted = 0;    // This is the share that the rule specifies.
  std::uint32_t possible = 0;  // This is the share that the weights of the healthy servers yield.
  std::uint32_t tasks = 0;     // This counts the live tasks that have announced themselves.
  // `healthy` counts the tasks that every HAProxy has in rotation or on standby (ready, but given no requests).
  std::uint32_t healthy = 0;
  // These three counters are reset when `BackendShares::counting_id` changes. `requests` counts finished attempts.
  // `failures` counts the attempts that ended in an error or a retry. `ejections` counts how often a server was
  // temporarily taken out of rotation for performing badly.
  std::uint64_t requests = 0;
  std::uint64_t failures = 0;
  std::uint32_t ejections = 0;
  // These two counters cover only the last 10 to 20 seconds.
  std::uint32_t recent_requests = 0;
  std::uint32_t recent_failures = 0;
  // `unanswered` estimates how many requests have had no response. Each server in rotation adds the greater of two
  // numbers: its requests in flight, and the requests sent to it since its last response.
  std::uint32_t unanswered = 0;
  // share/counts.h describes the counters up to `cold_ejections`.
  std::uint64_t aborts = 0;
  std::uint64_t status_4xx = 0;
  std::uint64_t status_3xx = 0;
  std::uint64_t timed = 0;
  std::uint64_t time_ms = 0;
  std::uint64_t crashes = 0;
  std::uint32_t cold_ejections = 0;
  std::uint32_t ejected = 0;  // This counts the tasks that are currently ejected.
  std::uint32_t failing = 0;  // This counts the tasks that are unhealthy, restarting, marked down or ejected.
  // This counts the failing tasks that are still in rotation. `healthy` includes them.
  std::uint32_t held = 0;
};

/// RolloutProgress is the current step of a running `shoal rollout` or `shoal deploy --steps`.
struct RolloutProgress {
  std::uint32_t step = 0;  // The first step is 1.
  std::uint32_t steps = 0;
};

struct BackendShares {
  std::string backend;
  bool exists = false;  // This is false if the sidecar knows that no task can join the backend.
  std::string rule;     // This is the rule in force, or empty if there is no rule.
  // `is_from_settings` is true if the rule comes from the setting haproxy.backend.NAME.share, and not from a command.
  bool is_from_settings = false;
  // `version` is the revision number of the last command that set or cleared the rule, or 0 if the sidecar knows of no
  // such command.
  std::uint64_t version = 0;
  // `waits_for` explains why some HAProxy does not have the rule's weights yet. It is empty once they are applied.
  std::string waits_for;
  std::string algorithm;  // This is HAProxy's `balance` setting, or empty if unknown.
  bool has_cookie = false;
  bool is_counted = false;  // This is true if requests are counted, which needs HAProxy's runtime socket.
  // This id changes whenever the counters are reset, which happens with each new rule and each restart of the sidecar.
  std::uint64_t counting_id = 0;
  // `sides` has one entry for each tag of the rule, in order, and always a last entry for the remaining tasks.
  std::vector<ShareSide> sides;
  std::vector<std::string> notes;  // These explain why the actual split may differ from the rule.
  std::string protocol{};          // HAProxy speaks "http", "h2" or "tcp" to the servers. This is empty if unknown.
  // `serving` lists the tags of the tasks that get requests. An empty string stands for tasks that lack the tag on
  // which the rule splits.
  std::vector<std::string> serving{};
  // `previous` is the tag, such as "version=v1", of the version that had 100% before the current version. A rollback
  // returns to it. The field is set only if a rollback has a choice, that is, if two or more versions are running
  // besides those that the rule names.
  std::string previous{};
  std::vector<std::string> warnings{};  // These describe problems after a rollback, as "PROBLEM; FIX".
  // `rollout` is set only in GET /v1/shares, and only while the rollout command keeps polling.
  std::optional<RolloutProgress> rollout{};
  std::optional<bool> is_in_maintenance{};  // This is set only if it is true.
  // These two name the routes whose `auth` or `allow` has changed under this rule, and are absent if there are none.
  std::optional<std::string> loosened{};
  std::optional<std::string> tightened{};
  std::optional<std::string> limited{};  // This names the routes whose `max_body` has become smaller under this rule.
  // These two list some of the routes of a rolled-back version: those that the proxy has taken back under this rule,
  // and those that it cannot remove safely. They are absent if there are none.
  std::optional<std::vector<std::string>> removed_routes{};
  std::optional<std::vector<std::string>> kept_routes{};
  std::optional<std::vector<std::string>> kept_protected_routes{};  // These of `kept_routes` have `auth` or `allow`.
  // This has the problem and the fix of each warning. It is not serialized, so only the sidecar itself has it.
  std::vector<std::pair<std::string, std::string>> problems_and_fixes{};
  // If `shoal deploy` manages the backend, this has the tag of each rolled-back version whose tasks still run, and
  // their number. It is not serialized either.
  std::vector<std::pair<std::string, std::uint64_t>> rolled_back_tasks{};
  // This is the tag of a version that `shoal deploy` has switched to and not judged, while older tasks stand by. It is
  // not serialized.
  std::string unjudged{};
};

struct SidecarShares {
  std::string name;
  // `error` is set if there is no data, because the sidecar's version is too old or it did not respond.
  std::string error;
  bool accepts_rules = true;  // This is the setting haproxy.accept_shares.
  // `backends` holds the requested backend, or every backend with a rule if the request named no backend.
  std::vector<BackendShares> backends;

  std::optional<std::string> default_backend;  // This is the setting haproxy.backend. It is absent with `error`.
  ErrorKind error_kind = ErrorKind::kOther;
  // Every sidecar sets this. Without it, `shoal deploy` of 1.0.0 would take a reused tag for a finished deployment.
  std::optional<bool> remembers_deployments{};
};

struct ShareRequest {
  std::string backend;  // An empty name selects all backends that have a rule.
  // `rule` replaces the backend's whole rule, and an empty string clears it. If `rule` is absent, nothing is changed.
  std::optional<std::string> rule;
  // `after` is the highest rule revision that the caller has seen. The new rule gets a higher number.
  std::uint64_t after = 0;
  // This field is set if the caller is a rollout.
  std::optional<RolloutProgress> rollout{};
  // `shoal deploy` adds this to the memory of the rule whose revision is `after` (see ShareAnswer::memory).
  std::optional<std::string> remember{};
};

/// ShareAnswer is the result of querying every sidecar once, which takes at most 3 s. To wait until a rule is applied,
/// the caller must poll.
struct ShareAnswer {
  // If the request names a backend, `version` and `rule` describe that backend's newest rule known to any queried
  // member. Only rules set by commands count, including a rule set by this request.
  std::uint64_t version = 0;
  std::string rule;
  std::vector<SidecarShares> sidecars;  // The sidecars are sorted by name.
  std::vector<std::string> notes;       // A note may explain, for example, why sidecars could be missing.
  // These sidecars are absent, and their HAProxies may still be serving (admin/haproxies.h).
  std::vector<std::string> lost;
  /// `memory` records which versions of the service existed when the rule was set, to tell leftover versions from later
  /// releases (share/rule_memory.h).
  std::optional<std::string> memory{};
};

[[nodiscard]] std::string to_json(const SidecarShares& shares);
[[nodiscard]] std::string to_json(const ShareRequest& request);
[[nodiscard]] std::string to_json(const ShareAnswer& answer);
/// Parses and validates a request. Returns an error message for the client, or an empty string on success.
[[nodiscard]] std::string read_request(std::string_view text, ShareRequest& out);
// These functions return false if `text` cannot be parsed, in which case `out` is unspecified.
[[nodiscard]] bool from_json(std::string_view text, SidecarShares& out);
[[nodiscard]] bool from_json(std::string_view text, ShareRequest& out);
[[nodiscard]] bool from_json(std::string_view text, ShareAnswer& out);

}  // namespace shoal::admin
