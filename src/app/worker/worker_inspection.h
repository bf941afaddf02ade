// These functions ask the kernel where a worker listens. diagnosis/worker_advice puts the result into words.
#pragma once

#include <cstdint>
#include <string>

#include "app/worker/worker_notify.h"
#include "base/endpoint.h"
#include "base/log.h"
#include "diagnosis/worker_advice.h"
#include "task/readiness.h"

namespace shoal::app {

/// A worker that should serve at `port`.
struct WatchedWorker {
  WorkerFamily family;
  int listener_fd = -1;  // Passed on to it; -1: it binds the port itself.
  Endpoint port;
  bool is_shared = false;  // An older worker accepts on the same port.
  bool has_offer = false;  // It has been offered a port in PORT beside the passed socket.
};

/// Returns how strongly the worker's sockets suggest that it will not accept connections.
[[nodiscard]] task::Doubt doubt_about(const WatchedWorker& worker);
[[nodiscard]] diagnosis::ListenerSurvey survey_listeners(const WatchedWorker& worker);

/// Returns true if the process's program, or a script in its arguments, has the words with which code takes a passed
/// socket. This may read megabytes.
[[nodiscard]] bool has_code_for_passed_socket(pid_t pid);

/// Returns true if the command seems to run a Python script that binds shoal's port without SO_REUSEADDR, which fails
/// while the port is reserved. Python's `socketserver` lacks that option by default, unlike other languages' servers.
[[nodiscard]] bool has_code_without_reuseaddr(std::span<const std::string> command, const std::string& directory);

/// Returns the sockets that listen on this port at all of the host's addresses, as in "0.0.0.0:3000, [::]:3000". A
/// socket on a single other address is left out, because it may belong to another program.
[[nodiscard]] std::string wildcard_listeners_at(std::uint16_t port);

/// Warns if the server of a local task has bound its port on all addresses.
void say_if_not_local(Log& log, const WatchedWorker& worker);

}  // namespace shoal::app
