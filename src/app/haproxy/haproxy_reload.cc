#include "app/haproxy/haproxy_reload.h"

#include <csignal>
#include <string>

#include "app/common/reload_signal.h"
#include "app/haproxy/haproxy_program.h"
#include "haproxy/runtime/reply_texts.h"
#include "reactor/process/process.h"
#include "reactor/process/process_info.h"
#include "reactor/system.h"

namespace shoal::app {
namespace {

// This timeout should end only a haproxy.reload_command that hangs. A reload with 10,000 servers was measured at a
// median of 2.2 s on a busy machine.
constexpr Duration kCommandTimeout = 60s;
// The request has no timeout of its own, because haproxy::Reloader enforces the deadline.
constexpr HaproxyRequest::Options kReloadRequest = {.line = "reload\n", .reply_bytes_max = 4096};

haproxy::Reloader::Options reloader_options(const config::Haproxy& settings) {
  haproxy::Reloader::Options options{{}, !settings.reload_command.empty(), !settings.command.empty()};
  for (const config::RuntimeSocket& socket : settings.sockets) options.is_master.push_back(socket.is_master);
  return options;
}

}  // namespace

HaproxyReload::HaproxyReload(reactor::Loop& loop, const config::Haproxy& settings, Log& log, const sidecar::Core& core)
    : loop_(loop),
      settings_(settings),
      log_(log),
      core_(core),
      reloader_(reloader_options(settings), Rng(reactor::entropy_u64())),
      command_(loop),
      timer_(loop, [this] { poll(); }) {
  for (std::size_t i = 0; i < settings.sockets.size(); ++i) {
    const config::RuntimeSocket& socket = settings.sockets[i];
    const auto on_reply = [this, i](HaproxyRequest::Reply& reply) { on_master_reply(i, reply.text); };
    masters_.push_back(socket.is_master ? std::make_unique<HaproxyRequest>(loop, socket, kReloadRequest, on_reply)
                                        : nullptr);
  }
}

void HaproxyReload::poll() {
  for (std::size_t i = 0; i < core_.proxies(); ++i) {
    const haproxy::RuntimeSession& session = core_.session(i);
    bool is_crowded = true;
    for (std::size_t slot = 0; slot < haproxy::kOldMax; ++slot) is_crowded = is_crowded && session.has_old(slot);
    const haproxy::Reloader::Process process{session.info().pid, session.info().start_time_sec};
    reloader_.observe(loop_.now(), i, session.is_up() ? process : haproxy::Reloader::Process{}, is_crowded);
  }
  if (loop_.now() >= reloader_.next_deadline()) {
    for (std::size_t i = 0; i < core_.proxies(); ++i) reloader_.observe_master(i, master_state(i));
  }
  reloader_.on_deadline(loop_.now());
  for (auto effects = reloader_.take_effects(); !effects.empty(); effects = reloader_.take_effects()) {
    for (const haproxy::Reloader::Effect& effect : effects) carry_out(effect);
  }
  timer_.at(reloader_.next_deadline());
}

void HaproxyReload::carry_out(const haproxy::Reloader::Effect& effect) {
  using Kind = haproxy::Reloader::Effect::Kind;
  const bool has_command = !settings_.reload_command.empty();
  const std::string& socket = settings_.sockets[effect.socket].text;
  const auto log = [&](LogLevel level, std::string_view event, const Field& field) {
    const Field fix("fix", haproxy::Reloader::kFix), at("socket", socket);
    // haproxy.reload_command reloads all HAProxies at once, so its log lines name no socket.
    if (effect.kind != Kind::kFailed)
      return has_command ? log_.write(level, event, {field}) : log_.write(level, event, {field, at});
    has_command ? log_.write(level, event, {field, fix}) : log_.write(level, event, {field, at, fix});
  };
  switch (effect.kind) {
    case Kind::kRunCommand:
      return command_.start(tool_command(settings_.reload_command), kCommandTimeout,
                            [this](const auto& a) { on_command_exit(a); });
    case Kind::kAskMaster: return report(effect.socket, masters_[effect.socket]->try_start());
    case Kind::kSignalMaster: return signal_master();
    case Kind::kLoaded:
      return log(LogLevel::kInfo, "HAProxy has loaded its configuration file", {"elapsed_ms", effect.elapsed});
    case Kind::kFailed:
      return log(LogLevel::kError, "HAProxy is not reloaded and serves as before; tried again",
                 {"reason", effect.reason});
    case Kind::kOutOfReach:
      return log_.error(
          "cannot reload this HAProxy; not waiting for it",
          {{"socket", socket},
           {"fix", has_command ? "make haproxy.reload_command reload it too, and check its own log"
                               : "name its master@ socket in haproxy.socket, or set haproxy.reload_command"}});
    case Kind::kOtherFile:
      return log(LogLevel::kError,
                 "HAProxy has been reloaded and does not have what its configuration file says; does it load that one?",
                 {"file", settings_.config_file});
  }
}

/// Handles the reply to `reload`. HAProxy 3.x reports the result, whereas 2.6 just closes the connection. Only failures
/// are taken from the reply. A reload counts as successful when a new process appears.
void HaproxyReload::on_master_reply(std::size_t socket, std::string_view reply) {
  if (reply.starts_with("Success=0")) report(socket, Error{0, haproxy::reload_failure_in(reply)});
}

void HaproxyReload::on_command_exit(const reactor::ProcessResult& answer) {
  std::string error;
  if (answer.timed_out) {
    error = "haproxy.reload_command timed out after 60 s";
  } else if (answer.status != 0) {
    error = "haproxy.reload_command exited with status " + std::to_string(answer.status) + ": " +
            haproxy::reload_failure_in(answer.output);
  }
  reloader_.on_command_exit(loop_.now(), error);
}

haproxy::Reloader::Master HaproxyReload::master_state(std::size_t socket) const {
  using Master = haproxy::Reloader::Master;
  // A master that answers on its own socket has finished starting.
  if (!core_.proxy_up(socket) || settings_.sockets[socket].is_master) return Master::kReady;
  const auto worker = static_cast<pid_t>(core_.session(socket).info().pid);
  const std::string name = reactor::text_of(worker, "comm");
  const bool is_supervised = socket == 0 && !settings_.command.empty();
  // If the pid is not a local haproxy process, HAProxy runs on another host or in another pid namespace.
  if (!is_supervised && !name.starts_with("haproxy")) return Master::kUnknown;
  const pid_t parent = reactor::parent_of(worker);
  const bool is_master = reactor::same_program(parent, worker) || is_reexecuted_master(parent);
  return is_master && reactor::would_miss_signal(parent, SIGUSR2) ? Master::kLoading : Master::kReady;
}

/// Sends SIGUSR2 to HAProxy's master, which is the parent of the process that serves the first runtime socket.
void HaproxyReload::signal_master() {
  if (!core_.proxy_up(0)) return report(0, Error{0, "no HAProxy answers on its runtime socket"});
  const auto worker = static_cast<pid_t>(core_.session(0).info().pid);
  const pid_t master = reactor::parent_of(worker);
  if (master <= 1 || !reactor::same_program(master, worker)) {
    return report(0, Error{0, "HAProxy has no master process; write -W in haproxy.command"});
  }
  report(0, reactor::signal_process(master, SIGUSR2));
}

void HaproxyReload::report(std::size_t socket, const Result<void>& result) {
  if (!result.ok()) reloader_.on_request_failed(loop_.now(), socket, result.error().message);
}

}  // namespace shoal::app
