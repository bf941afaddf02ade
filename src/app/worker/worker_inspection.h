// Inspects the sockets and program files of a worker (the user's server process) to find out where and how it listens.
// status/task/worker_advice turns the results into messages.
#pragma once

#include <cstdint>
#include <string>
#include <vector>

#include "app/worker/worker_notify.h"
#include "base/endpoint.h"
#include "base/log.h"
#include "status/task/worker_advice.h"
#include "task/readiness.h"

namespace shoal::app {

/// Describes a worker that is expected to serve on `port`.
struct WatchedWorker {
  WorkerFamily family;
  // This is the socket that the worker inherited from shoal, or -1 if the worker binds the port itself.
  int listener_fd = -1;
  Endpoint port;
  bool is_shared = false;  // This is true if an older worker accepts connections on the same port.
  bool has_offer = false;  // This is true if the worker got a free port in $PORT as well as the inherited socket.
};

/// Returns how strongly the worker's sockets suggest that it will not accept connections.
[[nodiscard]] task::Doubt doubt_about(const WatchedWorker& worker);
[[nodiscard]] status::ListenerSurvey survey_listeners(const WatchedWorker& worker);

/// Returns true if the process's executable, or a script in its arguments, contains strings such as LISTEN_FDS that
/// suggest support for an inherited socket. This may read megabytes.
[[nodiscard]] bool has_code_for_passed_socket(pid_t pid);

/// Returns true if one of the processes listens on another socket than `passed_fd`, or has code for a passed socket.
[[nodiscard]] bool looks_like_server(const std::vector<pid_t>& processes, int passed_fd);

/// Returns true if the command appears to run a Python script that binds its assigned port without SO_REUSEADDR. Such a
/// bind fails while shoal keeps the port bound to reserve it. Python's `socketserver` omits the option by default,
/// unlike the servers of other languages.
[[nodiscard]] bool has_code_without_reuseaddr(std::span<const std::string> command, const std::string& directory);

}  // namespace shoal::app
