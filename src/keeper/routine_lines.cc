#include "keeper/routine_lines.h"

#include <algorithm>
#include <array>

#include "base/words.h"

namespace shoal::keeper {
namespace {

/// A routine message begins with `start`, and contains `part`.
struct RoutineMessage {
  std::string_view start;
  std::string_view part{};
  bool is_whole = false;  // If true, nothing follows `start`.
};

constexpr std::string_view kMasterLoaded = "Loading success.";
constexpr std::string_view kMasterStops = "Exiting Master process";

constexpr std::array kRoutineMessages = {
    RoutineMessage{"haproxy version is "},
    RoutineMessage{"path to executable is "},
    RoutineMessage{"New worker "},
    RoutineMessage{"Initializing new worker "},
    RoutineMessage{"Automatically setting global.maxconn "},
    RoutineMessage{kMasterLoaded},
    RoutineMessage{"Reloading HAProxy"},
    RoutineMessage{"Proxy ", " stopped (cumulated conns: "},
    RoutineMessage{"Former worker ", " exited with code 0 "},
    RoutineMessage{kMasterStops},
    RoutineMessage{"Lua filter 'shoal_meter'", "a request's body exceeds max_body"},
    // HAProxy 2.6 prints these if a client leaves while its request waits. A script that runs for too long gets the
    // message "execution timeout", which stays visible.
    RoutineMessage{"Lua function 'shoal_hold", "': aborting Lua processing on expired timeout."},
    RoutineMessage{"Lua function 'shoal_await_reload", "': aborting Lua processing on expired timeout."},
    RoutineMessage{"", "New server registered."},
    RoutineMessage{"", "Server deleted."},
    RoutineMessage{"Server ", " (leaving forced "},
    RoutineMessage{"Server ", " is going DOWN for maintenance."},
    RoutineMessage{"Server ", " was DOWN and now enters maintenance."},
    RoutineMessage{"Server ", " enters drain state"},
    RoutineMessage{"Server ", " remains in forced drain mode"},
    // The master prints these (in HAProxy 2.6, and since 2.7) if it cannot forward a command to a worker. That happens
    // when shoal asks an old or stopping worker about its requests just as the worker exits. If the same error spoils a
    // reload, HAProxy adds "Failed to get the sockets from the old process!", which stays visible.
    RoutineMessage{.start = "Failed to transfer socket", .is_whole = true},
    RoutineMessage{"socketpair: Cannot transfer the fd "},
};

// These messages are routine only during shutdown. Exit code 143 is expected, because shoal sends HAProxy SIGTERM once
// only idle connections remain.
constexpr std::array kRoutineInStop = {
    RoutineMessage{"Current worker ", " exited with code 0 "},
    RoutineMessage{"Current worker ", " exited with code 143 "},
    RoutineMessage{"Former worker ", " exited with code 143 "},
    RoutineMessage{"All workers exited."},
};

/// Strips the prefixes from an HAProxy log line, so that "[WARNING] (7) : CLI : Backup Server a/b ..." becomes "Server
/// a/b ...". Returns an empty string if the line has a different format.
std::string_view message_in(std::string_view line) {
  const std::string_view level = take_word(line);
  if (level != "[NOTICE]" && level != "[WARNING]" && level != "[ALERT]") return {};
  take_until(line, ':');
  for (const std::string_view prefix : {" ", "CLI : ", "Backup "}) {
    if (line.starts_with(prefix)) line.remove_prefix(prefix.size());
  }
  return line;
}

/// Older versions of HAProxy list their pools of memory when the sidecar makes them return what is free.
bool lists_pools(std::string_view line) {
  return line.starts_with("Dumping pools usage") || line.starts_with("  - Pool ") ||
         (line.starts_with("Total: ") && line.find(" pools, ") != std::string_view::npos);
}

}  // namespace

bool RoutineLines::is_routine(std::string_view line) {
  if (lists_pools(line)) return true;
  const std::string_view message = message_in(line);
  if (message.starts_with(kMasterStops)) is_stopping_ = true;
  if (message.starts_with(kMasterLoaded)) is_stopping_ = false;
  const auto matches = [message](const RoutineMessage& known) {
    if (known.is_whole) return message == known.start;
    return message.starts_with(known.start) && message.find(known.part) != std::string_view::npos;
  };
  const bool is_known = std::any_of(kRoutineMessages.begin(), kRoutineMessages.end(), matches);
  if (message.starts_with("Server ")) has_server_failed_ = !is_known;
  if (is_local_ && !has_server_failed_ && matches({"backend '", "' has no server available!"})) return true;
  return is_known || (is_stopping_ && std::any_of(kRoutineInStop.begin(), kRoutineInStop.end(), matches));
}

}  // namespace shoal::keeper
