// The environment that the worker is started with. Start-up code, before the worker exists. Its command line comes
// finished (config/placeholders.h); LISTEN_PID, which only the child itself can know, is added where it is forked
// (reactor/process/process.h).
#pragma once

#include <cstdint>
#include <span>
#include <string>
#include <vector>

#include "base/endpoint.h"

namespace shoal::task {

/// The worker's descriptor of its first listening socket; the others follow.
inline constexpr int kListenerFd = 3;

struct WorkerService {
  std::string name;      // Empty: the only one, without a name.
  std::string variable;  // The name as it stands in SHOAL_PORT_HTTP.
  std::uint16_t port = 0;
};

struct WorkerSurroundings {
  IpAddress addr;                                   // The address that peers reach.
  std::vector<WorkerService> services;              // In the order of their descriptors; none without a port.
  bool socket_is_passed = true;                     // Else the worker binds their ports itself, and gets no descriptor.
  std::string notify_socket;                        // Empty = none.
  bool output_is_read = false;                      // By us: it does not go where ours goes.
  std::span<const char* const> parent_environment;  // "KEY=value"; a terminating nullptr is not part of it.
  std::vector<std::string> own_variables;           // worker.env, filled in. They replace inherited ones.
  std::string directory;                            // The value of PWD. Empty: the worker runs where shoal does.
  std::uint16_t offered_port = 0;                   // The value of PORT beside a passed socket; 0 = none.
};

/// What of our environment goes on to a program that we start: all but shoal's own settings (SHOAL_*: keys are among
/// them) and what a service manager meant for shoal itself (LISTEN_*, NOTIFY_SOCKET, FDSTORE, WATCHDOG_*).
[[nodiscard]] std::vector<std::string> inherited_environment(std::span<const std::string_view> ours);

/// The same, what is true of the worker's own socket, and JOURNAL_STREAM only where its output goes there.
///
/// PORT, which many servers read, is set only if nobody else has set it. It is the first service's port if the worker
/// is to bind that. Beside a passed socket, whose port is taken, it is `offered_port`.
[[nodiscard]] std::vector<std::string> worker_environment(const WorkerSurroundings& surroundings);

}  // namespace shoal::task
