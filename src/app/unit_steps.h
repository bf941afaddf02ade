// These steps run as root in the shipped systemd units, and give the tasks of one server their tokens. They keep these
// files in /var/lib/shoal-units, which only root can enter:
//
//   port-7946      the record of the proxy with this gossip port (app/common/host_proxy.h)
//   first-secret   a link whose text is the secret of a proxy that has yet to run
//   UNIT.env       the unit's EnvironmentFile, with a task's tokens or the proxy's default
//   token-ID       whose token this is; the file stays, so that a proxy that has lost a revocation gets it again
//
// A token follows from files that only root can change. The steps never ask a running shoal, because a worker could
// answer in its place. They only tell the proxy to revoke each token that is no longer the current one of a unit with a
// settings file, and repeat that at each start and reload until the proxy's file of tokens shows it.
#pragma once

#include <string>

#include "base/result.h"
#include "base/variables.h"
#include "cli/command.h"

namespace shoal::app {

struct UnitStep {
  std::string unit;  // The name ends in ".service".
  Variables variables;
  cli::CommandTable commands;
};

/// Makes a task's token. It fails if the task must not start.
[[nodiscard]] Result<void> before_task_start(const UnitStep& step);
/// Gives a task that has a token the one for its changed routes.
[[nodiscard]] Result<void> before_task_reload(const UnitStep& step);
[[nodiscard]] Result<void> after_task_reload(const UnitStep& step);
/// Fails if no token could be made for the task, and changes nothing.
[[nodiscard]] Result<void> check_task_unit(const UnitStep& step);

/// Records whether the proxy takes tokens from this machine's units.
[[nodiscard]] Result<void> before_proxy_start(const UnitStep& step);
/// Restarts the tasks that have started with another idea of the proxy, and that it therefore cannot serve.
[[nodiscard]] Result<void> after_proxy_start(const UnitStep& step);
/// Revokes the former tokens.
[[nodiscard]] Result<void> before_proxy_reload(const UnitStep& step);
/// Records that the gossip port belongs to a sidecar, for which root makes no tokens, and restarts tasks likewise.
[[nodiscard]] Result<void> after_sidecar_start(const UnitStep& step);

}  // namespace shoal::app
