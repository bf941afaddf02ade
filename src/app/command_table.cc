#include "app/command_table.h"

#include <array>

#include "app/commands/certificates.h"
#include "app/commands/config.h"
#include "app/commands/deploy.h"
#include "app/commands/doctor.h"
#include "app/commands/event.h"
#include "app/commands/events.h"
#include "app/commands/explain.h"
#include "app/commands/force_leave.h"
#include "app/commands/health.h"
#include "app/commands/help.h"
#include "app/commands/install.h"
#include "app/commands/keygen.h"
#include "app/commands/keys.h"
#include "app/commands/members.h"
#include "app/commands/renew.h"
#include "app/commands/role.h"
#include "app/commands/rollout.h"
#include "app/commands/routes.h"
#include "app/commands/servers.h"
#include "app/commands/share.h"
#include "app/commands/status.h"
#include "app/commands/steer.h"
#include "app/commands/token.h"
#include "app/commands/unit.h"
#include "app/commands/version.h"
#include "app/commands/wait.h"
#include "app/commands/weight.h"

namespace shoal::app {
namespace {

// The help, the completions and the manual page list the commands in this order.
// clang-format off
constexpr std::array kCommands = {
    &role_command::kTask,
    &role_command::kProxy,
    &role_command::kSidecar,
    &role_command::kFromSettings,
    &health_command::kCommand,
    &status_command::kCommand,
    &members_command::kCommand,
    &servers_command::kCommand,
    &routes_command::kCommand,
    &certificates_command::kCommand,
    &events_command::kCommand,
    &explain_command::kCommand,
    &doctor_command::kCommand,
    &token_command::kCommand,
    &keys_command::kList,
    &keys_command::kInstall,
    &keys_command::kUse,
    &keys_command::kRemove,
    &keygen_command::kCommand,
    &event_command::kCommand,
    &force_leave_command::kCommand,
    &steer_command::kDrain,
    &steer_command::kMaint,
    &steer_command::kReady,
    &weight_command::kCommand,
    &renew_command::kCommand,
    &deploy_command::kCommand,
    &wait_command::kCommand,
    &share_command::kCommand,
    &rollout_command::kCommand,
    &config_command::kCheck,
    &config_command::kPrint,
    &config_command::kReference,
    &config_command::kCheckEnvironment,
    &install_command::kCommand,
    &unit_command::kCommand,
    &help_command::kCommand,
    &help_command::kList,
    &version_command::kCommand,
};
// clang-format on

}  // namespace

cli::CommandTable command_table() { return kCommands; }

}  // namespace shoal::app
