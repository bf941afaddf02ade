// The command line: argv to a Command. Strict: an unknown flag or a leftover argument is an error that names the
// nearest known one, nothing is abbreviated, and nothing has started yet.
#pragma once

#include <optional>
#include <span>
#include <string>
#include <string_view>
#include <variant>
#include <vector>

#include "config/settings.h"
#include "share/limits.h"
#include "share/rule.h"

namespace shoal::config {

// Exit codes (sysexits where one fits).
inline constexpr int kExitUsage = 64;
inline constexpr int kExitBadSettings = 78;

struct Command {
  enum class Kind : std::uint8_t {
    kRun,
    kConfigCheck,
    kConfigPrint,
    kConfigReference,
    kVersion,
    kHelp,
    kKeygen,
    kInstall,
    // These ask a running shoal; see asks_running().
    kHealth,
    kStatus,
    kMembers,
    kServers,
    kEvents,
    kExplain,
    kDoctor,
    kKeysList,
    kKeysInstall,
    kKeysUse,
    kKeysRemove,
    kForceLeave,
    kEvent,
    kSteer,
    kWeight,
    kWait,
    kShare,
    kRollout,
    kRoutes,
  };
  Kind kind = Kind::kRun;
  std::optional<Role> role;  // As said by the subcommand.
  std::string file;          // -c; empty: none.
  bool json = false;         // -o json.
  std::vector<Given> flags;  // One for each setting, repeated flags put together.
  std::string help_topic;    // For kHelp: "", or the command's first word.
  /// keys install, use, remove: the key, or "-" for stdin. force-leave: the member. event: its name. explain, weight:
  /// the node, or its server in HAProxy. drain, ready, maint: the first of `names`. members, servers: which ones;
  /// empty: all.
  std::string subject;
  std::string payload;    // event
  bool prints_config = false;  // proxy --print
  bool replaces = false;       // proxy --replace
  bool removes = false;        // routes: `subject` is a route to remove, and no URL.
  bool prune = false;     // force-leave
  bool coalesce = false;  // event
  std::string wish;       // kSteer: "drain", "ready" or "maint", the command itself.
  bool stop = false;      // drain, maint
  bool says_yes = false;  // drain, maint: --yes.
  bool diff = false;      // doctor
  bool ready = false;     // health: the strict question.
  bool follow = false;    // events --follow, status and servers --watch.
  std::string status;     // members: that have it; empty: any. So is the next.
  std::string of_role;
  std::vector<std::string> tags;   // --tag NAME=VALUE: only those that have all of them.
  std::vector<std::string> names;  // drain, ready, maint, weight. Empty: `tags` choose the tasks. doctor: backends.
  std::string backend;             // share, rollout, --backend; empty: all.
  std::vector<std::string> paths;  // doctor: HAProxy's files and directories.
  bool waits = false;              // drain, ready, maint: --wait.
  std::uint32_t weight = 0;
  std::uint32_t serving = 0;  // wait: this or `gone`.
  bool gone = false;
  /// share: the shares to set, with --move-clients; none: only look. With `clear`: the share to remove; none: the whole
  /// rule. rollout: one share with the tag.
  share::Rule rule;
  bool clear = false;
  bool moves_clients = false;
  std::vector<std::uint16_t> steps;           // rollout: rising, above 0, in hundredths of a percent; never empty.
  Duration hold = 2min;                       // rollout
  std::optional<std::uint32_t> min_requests;  // rollout; none: the command's own.
  bool keeps_clients = false;                 // rollout
  share::Limits limits;                       // rollout
  std::string check;                          // rollout: for the shell; empty: none.
  Duration check_timeout = 1min;              // rollout
  std::vector<std::string> notes;             // On arguments that may not mean what was intended.
  bool has_colours = false;                   // The terminal shows them; set by who runs the command.
  Duration timeout{};                         // --timeout; 0 = the command's own.
};

/// Of its flags such a command has only control.socket, and those of is_about_cluster().
[[nodiscard]] bool asks_running(Command::Kind kind);
/// Any member can answer it, so it also takes the flags of gossip and etcd, to join.
[[nodiscard]] bool is_about_cluster(Command::Kind kind);

struct UsageError {
  int exit_code = kExitUsage;
  std::string message;  // Names the argument and the nearest known one.
};

/// `arguments` without the program's name. REQUIRES nothing: everything in it is the operator's.
[[nodiscard]] std::variant<Command, UsageError> parse_command_line(std::span<const std::string> arguments);

}  // namespace shoal::config
