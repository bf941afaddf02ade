#include "app/cli/reload_driver.h"

#include <algorithm>
#include <csignal>
#include <string>
#include <vector>

#include "admin/status.h"
#include "app/cli/client/shoal_choice.h"
#include "app/common/process.h"
#include "reactor/process/process.h"
#include "reactor/process/process_info.h"
#include "reactor/process/worker_sockets.h"

namespace shoal::app {
namespace {

/// Returns the control socket of the task `pid`, or an empty string if none is found. A task listens on no other Unix
/// socket, so the first listener is the control socket.
std::string control_socket_of(Host& host, pid_t pid, const reactor::WorkerSockets& sockets) {
  const std::string process = "/proc/" + std::to_string(pid);
  for (const reactor::ListeningSocket& socket : sockets.unix_listeners(process + "/net")) {
    if (socket.path[0] == '@' || host.process_at(socket.path) == pid) return socket.path;
    // Resolve the path through /proc, because the task may have a private /tmp or another working directory.
    return process + (socket.path[0] == '/' ? "/root" : "/cwd/") + socket.path;
  }
  // Fall back to the default socket locations, because /proc hides the file descriptors of a process that has a
  // token, or more capabilities than we do.
  for (const std::string& socket : control_sockets_here(host, {})) {
    if (host.process_at(socket) == pid) return socket;
  }
  return {};
}

/// Returns true if sending SIGHUP to the task would probably kill its worker. Unless the user has chosen, a task
/// forwards SIGHUP if it has not passed a listening socket to the worker (LISTEN_FDS). The signal kills a worker that
/// has no handler.
bool hup_would_kill_worker(pid_t task, std::optional<config::OnHup> chosen) {
  const std::vector<pid_t> children = reactor::children_of(task);
  return !children.empty() && std::all_of(children.begin(), children.end(), [chosen](pid_t child) {
    const std::string environment = reactor::text_of(child, "environ");
    // Setting the process title can overwrite the environment, so trust the absence of LISTEN_FDS only if the SHOAL_
    // variables are still there.
    const bool lacks_socket =
        environment.find("SHOAL_") != environment.npos && environment.find("LISTEN_FDS=") == environment.npos;
    return (chosen ? *chosen == config::OnHup::kForward : lacks_socket) && reactor::would_miss_signal(child, SIGHUP);
  });
}

cli::Outcome reload_by_signal(cli::Format format, pid_t pid, const config::Loaded& settings) {
  cli::TaskRenewal task{"process " + std::to_string(pid), {}};
  task.report = {{}, "it has no control socket", "restart the task without control.socket = \"off\""};
  task.result = cli::TaskRenewal::Result::kRefused;
  const bool is_chosen = settings.is_given("worker.on_hup");
  if (hup_would_kill_worker(pid, is_chosen ? std::optional(settings.config.worker.on_hup) : std::nullopt)) {
    task.report.reason += ", and SIGHUP might kill its worker";
  } else if (const Result<void> sent = reactor::signal_process(pid, SIGHUP); !sent.ok()) {
    return cli::failed(cli::kExitFailed, sent.error().message);
  } else {
    task.result = cli::TaskRenewal::Result::kReloaded;
    task.report.reason += ", so it got SIGHUP, and only its log shows the result";
  }
  cli::Outcome out = cli::tell_renewals({task}, format);
  if (task.went_well())
    out.errors.push_back("warning: " + task.name + ": " + task.report.reason + "; " + task.report.fix);
  return out;
}

}  // namespace

cli::Outcome run_reload(Client& client, const RenewRun& run, pid_t pid,
                        const std::function<config::Loaded()>& configured) {
  const std::string process = "process " + std::to_string(pid);
  const std::string name = reactor::text_of(pid, "comm");
  const bool is_shoal = name.starts_with("shoal");
  const reactor::WorkerSockets sockets({pid});
  // If /proc is mounted with hidepid, as by systemd's ProtectProc, even the name of a task with a token is hidden.
  std::string socket = is_shoal || name.empty() ? control_socket_of(client.host, pid, sockets) : "";
  if (socket.empty() && !is_shoal) {
    return cli::failed(kExitUnavailable,
                       process + " is not a running shoal; --reload takes the pid of a task, proxy or sidecar");
  }
  if (socket.empty() && !sockets.are_all_seen()) {
    const config::Control control = configured().config.control;
    if (control.kind == config::Control::Kind::kSocket && client.host.process_at(control.socket) == pid) {
      socket = control.socket;
    } else if (control.kind != config::Control::Kind::kOff) {
      return cli::failed(cli::kExitFailed, "the control socket of " + process +
                                               " cannot be found; run this as its user, in its directory and with its "
                                               "variables, and check its settings file");
    }
  }
  if (socket.empty()) return reload_by_signal(client.format, pid, configured());
  Result<admin::Status> status = client.at(socket).ask<admin::Status>(request::kStatus);
  if (!status.ok()) return cli::failed(status.error());
  if (!status->task) return cli::failed(cli::kExitFailed, process + " is not a task");
  return run_renew(client, run, {{status->name, socket}});
}

}  // namespace shoal::app
