// Translates a "step" (reconciler.h), which is one change to a server such as adding or draining it, into HAProxy
// runtime commands. These functions do no I/O.
#pragma once

#include <cstdint>

#include "base/containers.h"
#include "haproxy/runtime/runtime_codec.h"
#include "haproxy/versions.h"
#include "sidecar/table/backend_catalog.h"
#include "sidecar/table/outbox.h"
#include "sidecar/table/server.h"
#include "sidecar/table/slots.h"

namespace shoal::sidecar {

/// A batch sends its commands in the order of these phases. All new servers are added with weight 0 before any gets its
/// real weight. As soon as one server has a weight, the requests waiting at the empty backend (packaging/hold.lua) are
/// released, and a request whose cookie names a missing server would go to the wrong server. Servers are removed last,
/// once their replacements serve.
enum class Phase : std::uint8_t { kAdd, kCookies, kServe, kRemove };

struct StepCommand {
  haproxy::Command command;
  Phase phase = Phase::kAdd;
};
inline constexpr std::size_t kStepCommandsMax = 12;
using StepCommands = InlineVector<StepCommand, kStepCommandsMax>;

/// Holds the inputs that the commands depend on, other than the server itself.
struct StepContext {
  const haproxy::Traits& traits;
  const haproxy::ServerOptions& server_options;  // The options must stay valid until HAProxy has replied.
  // This is the server's name in HAProxy, which for a `server-template` slot differs from Server::name.
  haproxy::ServerName name;
  Endpoint endpoint;                  // Only Step::kAdd uses the endpoint.
  const PoolFact* backend = nullptr;  // This is null if the backend is unknown.
  const Slot* slot = nullptr;
  bool check_first = false;  // True if the server must pass HAProxy's health check before it gets requests.
  bool may_check = true;     // True if the health check may be enabled immediately.
  // True to omit the `check` keyword, because this backend's checks have crashed HAProxy. In 3.0 the keyword can cause
  // the crash even if the check is never enabled.
  bool omits_check = false;
  bool needs_cookie_key = false;
  bool speaks_http2 = false;
  bool speaks_tls = false;
  // This HAProxy version needs these extra options to make an added server behave like a static server.
  std::string_view default_options = {};
  std::string_view cookie_secret = {};  // The text must stay valid until HAProxy has replied.
};

/// Returns true if the server must start as down, until its health check passes. That applies if it was down in the
/// previous HAProxy process, or if `check_first` is set and it has not passed a check since it was last out of
/// rotation.
[[nodiscard]] bool waits_for_check(const Server& server, bool check_first);

[[nodiscard]] StepCommands commands_of(const PlannedStep& planned, const Server& server, const StepContext& context);

/// Implements haproxy.dry_run. Appends the commands to `lines`, unless `last_hash` shows that the same commands were
/// logged last time. Returns false if `lines` has no room.
[[nodiscard]] bool log_dry_run(const StepCommands& commands, std::uint8_t instance, std::uint64_t& last_hash,
                               FixedVector<WouldSend>& lines);

}  // namespace shoal::sidecar
