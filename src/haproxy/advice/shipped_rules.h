// Lets `shoal doctor` add two features of packaging/haproxy.cfg to the user's configuration:
// - The "hold" (hold.lua) makes requests wait while a backend has no servers, for example right after a reload.
// - The "hand-over" makes an old HAProxy process forward requests to the new process after a reload.
#pragma once

#include <cstdint>
#include <string_view>

#include "haproxy/advice/config_review.h"

namespace shoal::haproxy {

/// This `global` line declares the variable through which the sidecar beside HAProxy controls the hold and the
/// hand-over.
inline constexpr std::string_view kSteeringLine = "set-var proc.shoal_hold_until";
// The rules of the hold and the hand-over use the following ACL conditions.
inline constexpr std::string_view kIsEmpty = "{ nbsrv le 1 } { be_conn_free eq 0 } !{ stopping }";
/// Matches while the sidecar is still restoring servers after a start or reload.
inline constexpr std::string_view kIsFilling = "{ var(proc.shoal_hold_until) -m int gt 0 }";
/// Matches only requests that the hold does not apply to, so an `allow` that ends with it may come before the hold.
inline constexpr std::string_view kNeedsNoHold = "!{ be_conn_free eq 0 } !{ var(proc.shoal_hold_until) -m int gt 0 }";
/// Limits the waiting requests per backend, because each counts against HAProxy's global `maxconn` (8,000 in
/// packaging/haproxy.cfg).
inline constexpr std::string_view kHasRoom = "{ be_conn lt 1000 }";
/// Matches when an old HAProxy process must hand a request over: the backend has no free server, or the deadline
/// proc.shoal_serve_until has passed. The sidecar extends that deadline while the process's servers are safe to use.
inline constexpr std::string_view kIsStale =
    "{ stopping } !{ date(0,ms),sub(proc.shoal_serve_until) lt 0 } || { stopping } { be_conn_free eq 0 }";
/// Matches when an old HAProxy process cannot serve a request itself, because the backend has no free server.
inline constexpr std::string_view kIsStranded = "{ stopping } { be_conn_free eq 0 }";
inline constexpr std::string_view kGoesToNext = "{ var(txn.shoal_next) -m found }";
inline constexpr std::string_view kCameFromOld = "{ var(txn.shoal_backend) -m found }";
/// Removes a client's own Shoal-Backend header. The hand-over's frontend trusts that header, and a rule of the
/// operator's may send an ordinary request there.
inline constexpr std::string_view kBackendHeaderGuard =
    "http-request del-header Shoal-Backend unless { var(txn.shoal_next) -m found }";
/// This is the id of the server through which the hand-over forwards requests. Stick tables remember servers by id, so
/// reusing the id of a removed server would send its former clients here. No other server gets 2^20, since HAProxy
/// assigns ids from 1 upwards and shoal avoids multiples of 2^20 for tasks (server_id.h).
inline constexpr std::string_view kHandOverId = "id 1048576";

/// Returns a threshold for HAProxy's total number of connections. Above it, requests for an empty backend fail instead
/// of waiting (unless HAProxy has just started), which leaves a quarter of `maxconn` for other backends. hold.lua uses
/// the same ratio.
[[nodiscard]] constexpr std::uint32_t crowded_at(std::uint32_t maxconn) { return maxconn - maxconn / 4; }

/// Returns true if a new HAProxy process holds requests until the sidecar has restored its servers, even in a backend
/// that is not empty.
[[nodiscard]] bool starts_held(const ConfigReview& review);
/// Writes the lines that load hold.lua, unless the configuration loads it already.
void load_hold_script(const ConfigReview& review, Fix& fix);
/// Adds kSteeringLine to `global` if it is missing, or corrects its initial value if necessary.
void write_steering_variable(const ConfigReview& review, Fix& fix);

/// HAProxy 3.5 enters an empty directory unless the file has a `chroot`, and then reaches no socket by its path. Only
/// since 3.4 does `chroot /` need no privilege.
inline constexpr std::string_view kNoChrootLines = ".if version_atleast(3.5)\nchroot /\n.endif";

struct HoldRule {
  Stage stage = Stage::kRequest;  // The stage is either kRequest or kContent.
  // If this is empty, the rule is for a backend section, and holds requests whenever that backend has no servers.
  // Otherwise the rule holds requests only just after HAProxy starts, until the backend named here has its servers.
  std::string_view at_start_for;
  bool has_inspect_delay = false;
  std::string_view only_url{};   // With `at_start_for`, a non-empty value limits the rule to this URL.
  std::string_view stats_uri{};  // Without `at_start_for`, requests for this stats page (if any) never wait.
};
/// Adds a hold rule to `section`, and the lines that the rule depends on to `global`.
void write_hold(const ConfigReview& review, Fix& fix, const ConfigSection& section, const HoldRule& rule);

/// A request that is handed over has passed the backend's rules in the old process, so the new process skips most of
/// them. Returns true if this rule must run there again, or is part of the hand-over itself.
[[nodiscard]] bool runs_in_both_processes(const ConfigLine& line);
/// Returns true if the frontend picks the backend by the `name` on its `bind` line, as the hand-over does in TCP mode.
[[nodiscard]] bool routes_by_bind_name(const Configuration& config, const ConfigSection& frontend);

/// Removes a faulty hand-over. `shoal doctor` then checks the edited configuration again, and adds a correct one.
void remove_hand_over(Fix fix, const ServerLine& server);

}  // namespace shoal::haproxy
