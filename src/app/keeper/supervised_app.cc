#include "app/keeper/supervised_app.h"

#include <unistd.h>

#include <csignal>
#include <memory>
#include <utility>

#include "app/common/local_log.h"
#include "app/common/process.h"
#include "app/common/relay_log.h"
#include "app/common/render_reply.h"
#include "app/common/service_manager.h"
#include "app/common/supervised_mark.h"
#include "app/haproxy/config_writer.h"
#include "app/haproxy/haproxy_look.h"
#include "app/haproxy/haproxy_program.h"
#include "app/haproxy/marked_haproxy.h"
#include "app/keeper/idle_watch.h"
#include "app/keeper/proxy_lock.h"
#include "app/keeper/proxy_process.h"
#include "base/rng.h"
#include "config/exit_codes.h"
#include "keeper/keeper.h"
#include "keeper/note_log.h"
#include "keeper/routine_lines.h"
#include "reactor/fs/directory.h"
#include "reactor/fs/output_relay.h"
#include "reactor/fs/stall_guard.h"
#include "reactor/process/process.h"
#include "reactor/process/process_info.h"
#include "reactor/process/reaper.h"
#include "reactor/process/shared_note.h"
#include "reactor/signals.h"
#include "reactor/system.h"

namespace shoal::app {
namespace {

// HAProxy's own signals too: its images stop it with SIGUSR1, and tools reload it with SIGUSR2.
constexpr std::initializer_list<int> kSupervisedSignals = {
    SIGTERM, SIGINT, SIGQUIT, SIGHUP, SIGUSR1, SIGUSR2, kMakeWaySignal, kReplyReload, kReplyNoReload};
constexpr pid_t kInit = 1;
constexpr Duration kSweepMost = 500ms;
constexpr reactor::Loop::Options kSmallLoop = {.watches_max = 16, .posts_max = 32, .hooks_max = 4};

keeper::Keeper::Options keeper_options(const config::Config& config) {
  return {.drain_timeout = config.task.drain_timeout,
          .stop_timeout = config.task.stop_timeout,
          .has_template = !config.haproxy.config_file.empty()};
}

/// Operators of their own HAProxy get all its lines, and so does a proxy with log.level = "debug".
/// A proxy also collects HAProxy's alerts in `alerts`.
reactor::FilteredStderr stderr_for_haproxy(const config::Config& config, reactor::SharedNote& alerts) {
  if (!config.proxy.is_on) return {};
  keeper::RoutineLines lines(config.node.local);
  const auto drops = [&](std::string_view line) {
    if (line.starts_with("[ALERT]")) alerts.append(std::string(line) + "\n");
    return config.log.level != LogLevel::kDebug && lines.is_routine(line);
  };
  return {drops, relay_report(config.log)};
}

class SupervisedApp {
 public:
  SupervisedApp(const config::Config& config, const std::vector<std::string>& arguments, int settings_fd,
                reactor::AppendFile* lock, const ColdStartHooks& cold_start)
      : config_(config),
        arguments_(arguments),
        settings_fd_(settings_fd),
        lock_(lock),
        cold_start_(cold_start),
        haproxy_stderr_(stderr_for_haproxy(config, alerts_)),
        process_log_(config.log),
        log_(process_log_.log()),
        loop_(kSmallLoop),
        service_manager_(loop_, log_),
        reaper_(loop_),
        sidecar_(loop_, [this](const reactor::ExitStatus& status) { on_sidecar_exit(status); }),
        signals_(loop_, kSupervisedSignals, [this](int signal, int sender) { on_signal(signal, sender); }),
        look_(loop_, config.haproxy.sockets[0],
              [this](HaproxyLook::Answer answer, pid_t pid) { on_look(answer, pid); }),
        proxy_(loop_, config.haproxy.sockets[0].text, [this](int status) { on_proxy_exit(status); }),
        idle_watch_(loop_, config, [this] { drive([this](Instant now) { keeper_.on_proxy_idle(now, out_); }); }),
        keeper_(keeper_options(config), Rng(reactor::entropy_u64()), loop_.now()),
        timer_(loop_, [this] { drive([this](Instant now) { keeper_.on_deadline(now, out_); }); }) {}

  int run() {
    if (::getpid() != kInit) {
      // Else workers of HAProxy that lose their master would leave our sight.
      if (const auto done = reactor::become_subreaper(); !done.ok()) log_.warn(done.error().message);
    }
    log_.info("supervising HAProxy",
              {{"command", config_.haproxy.command[0]}, {"socket", config_.haproxy.sockets[0].text}});
    if (config_.haproxy.config_file.empty()) {
      drive([this](Instant now) { keeper_.start(now, out_); });
    } else {
      // HAProxy is not started without its file, nor with one that an older template made.
      write_config([this] { drive([this](Instant now) { keeper_.start(now, out_); }); });
    }
    loop_.run();
    reactor::ignore_signals(kSupervisedSignals);
    if (!leaves_proxy_ && !reactor::end_all_children(kSweepMost)) log_.error("some processes outlived SIGKILL");
    log_.info("supervision ended", {{"exit_code", exit_code_}});
    return exit_code_;
  }

 private:
  void write_config(const std::function<void()>& then) {
    config_writer_ = std::make_unique<ConfigWriter>(loop_, config_, log_);
    config_writer_->prepare([this, then] {
      loop_.post([this] { config_writer_.reset(); });  // From now on it is the sidecar's.
      then();
    });
  }

  /// Returns true while the HAProxy that this process has started first is not up yet.
  [[nodiscard]] bool is_first_start() const {
    return is_cold_start_ && keeper_.proxy() == keeper::Keeper::ProxyState::kStarting &&
           keeper_.sidecar() == keeper::Keeper::SidecarState::kHeld;
  }

  void on_signal(int signal, pid_t sender) {
    if (signal == kReplyReload || signal == kReplyNoReload) {
      if (sidecar_.pid() == 0 || sender != sidecar_.pid()) return;
      restore_lock();
      return drive([&](Instant now) { keeper_.on_rendered(now, signal == kReplyReload, out_); });
    }
    if (signal == SIGHUP || signal == SIGUSR2) {
      log_.info("reload requested", {{"signal", signal}});
      service_manager_.reload_begins();
      return drive([this](Instant now) { keeper_.on_reload_signal(now, out_); });
    }
    if (signal == kMakeWaySignal) return make_way();
    drive([&](Instant now) { keeper_.on_stop_signal(now, signal == SIGQUIT, out_); });
  }

  /// Locks proxy.dir anew if the lock's file has been deleted. The sidecar notices that, and sends a reply signal.
  void restore_lock() {
    if (lock_ == nullptr || is_lock_wanted_) return;
    const std::string path = lock_->path();
    if (const reactor::StallCheck stalls; reactor::owner_of(path) || stalls.has_met_one()) return;
    lock_->close();
    // After a failure the file is still missing, so the sidecar asks again.
    if (lock_->open(path, kLockFileMode).ok()) lock_->keep_only_lock();
  }

  void make_way() {
    if (::getpid() == kInit) {
      return log_.warn("SIGALRM is ignored: shoal is process 1, so HAProxy would end with it",
                       {{"fix", "start a new container beside this one, then stop this one"}});
    }
    is_lock_wanted_ = true;
    drive([this](Instant now) { keeper_.on_make_way_signal(now, out_); });
  }

  void on_proxy_exit(int status) {
    haproxy_stderr_.flush();  // HAProxy's last words belong above the line that reports its end.
    start_alerts_.clear();
    if (keeper_.proxy() == keeper::Keeper::ProxyState::kStarting) start_alerts_.append(alerts_.text());
    if (status != 0 && is_first_start() && cold_start_.fall_back()) {
      log_.error("HAProxy does not start with proxy.lines; it is started with the last good ones",
                 {{"fix", "correct what HAProxy's lines above name, then send SIGHUP"}});
      is_template_new_ = true;
      keeper_.allow_another_start();
    }
    drive([&](Instant now) { keeper_.on_proxy_exit(now, {status}, out_); });
  }

  void on_sidecar_exit(const reactor::ExitStatus& status) {
    give_up_cold_start(status.shell_code());
    drive([&](Instant now) { keeper_.on_sidecar_exit(now, {status.shell_code()}, out_); });
  }

  /// Stops a HAProxy that waits for a sidecar which cannot start, because it would serve outdated routes indefinitely.
  void give_up_cold_start(int code) {
    const bool has_not_started = code == kExitUnavailable || code == config::kExitBadSettings;
    if (!has_not_started || !is_cold_start_ || stopping_ || !cold_start_.is_pending()) return;
    // The second attempt follows at once, and may find the port that a previous sidecar has just closed.
    if (!std::exchange(has_sidecar_failed_, true)) return;
    log_.error("the proxy stops, because its sidecar cannot start and its saved routes may be outdated",
               {{"fix", "correct the sidecar's error above, and start the proxy again"}});
    failed_start_code_ = code;
    drive([this](Instant now) { keeper_.on_stop_signal(now, true, out_); });
  }

  void on_look(HaproxyLook::Answer answer, pid_t pid) {
    keeper::Looked looked = keeper::Looked::kForeign;
    unreachable_ = look_.failure();
    if (answer == HaproxyLook::Answer::kNobody && proxy_.pid() == 0) {
      // A second HAProxy could not get the ports. The sidecar has the one that is adopted make its sockets again.
      pid = master_without_socket(config_);
      if (pid != 0) answer = HaproxyLook::Answer::kHaproxy;
    }
    switch (answer) {
      case HaproxyLook::Answer::kNobody: looked = keeper::Looked::kNobody; break;
      case HaproxyLook::Answer::kSilent: looked = keeper::Looked::kSilent; break;
      case HaproxyLook::Answer::kUnreachable: looked = keeper::Looked::kUnreachable; break;
      case HaproxyLook::Answer::kHaproxy:
        answering_ = pid;
        if (proxy_.is_launcher_of(pid)) {
          looked = keeper::Looked::kNobody;  // Not up yet: it is adopted when the launcher has exited.
        } else if (proxy_.pid() != 0) {
          looked = keeper::Looked::kOurs;
          check_lead(pid);
          if (is_first_start()) cold_start_.on_up();
        } else if (keeper_.would_adopt() && proxy_.adopt(pid)) {
          looked = keeper::Looked::kOurs;
        }
        break;
    }
    drive([&](Instant now) { keeper_.on_looked(now, looked, out_); });
  }

  void check_lead(pid_t answering) {
    if (proxy_.leads_to(answering)) return;
    log_.warn(
        "the process that was started is not the HAProxy that answers, so a stop and a reload do not reach it; "
        "in a script, start it with exec",
        {{"pid", proxy_.pid()}, {"answering", answering}});
  }

  void start_proxy() {
    if (cold_start_.begin && keeper_.sidecar() == keeper::Keeper::SidecarState::kHeld) {
      cold_start_.begin();
      is_cold_start_ = true;
    }
    std::vector<std::string> command = config_.haproxy.command;
    if (config_.proxy.is_on) command.insert(command.end(), {"-S", master_socket_of(config_) + ",mode,600"});
    std::vector<std::string> environment = haproxy_environment();
    // The shipped haproxy.cfg then takes IPv6 clients, the only ones that there can be.
    if (config_.is_host_ipv6_only && !reactor::environment_variable("BIND_IPV6")) {
      environment.emplace_back("BIND_IPV6=1");
    }
    alerts_.clear();
    const auto started = proxy_.start(command, std::move(environment), haproxy_stderr_.fd());
    if (!started.ok()) {
      const int code = reactor::exec_exit_code(started.error());
      log_.error(reactor::is_resource_error(started.error()) ? "HAProxy cannot be started"
                                                             : "HAProxy cannot be started; is haproxy.command right?",
                 {{"command", command[0]}, {"reason", started.error().message}, {"exit_code", code}});
      return drive([&](Instant now) { keeper_.on_proxy_failed(now, code, out_); });
    }
    log_.info("HAProxy started", {{"pid", started.value()}, {"command", command[0]}});
    drive([this](Instant now) { keeper_.on_proxy_started(now, out_); });
  }

  /// What a service manager wants of the process that it has started: this one.
  static bool is_for_service(std::string_view variable) {
    return variable.substr(0, 14) == "NOTIFY_SOCKET=" || variable.substr(0, 9) == "WATCHDOG_";
  }

  // The same program once more, executed and not only forked: so it begins without our loop, descriptors and signal
  // mask, with memory reserved as in any sidecar, a node name of its own, and the settings as they are now.
  void start_sidecar() {
    reactor::SpawnOptions options;
    options.program = reactor::own_program();
    options.argv = {"shoal", kSupervisedMark};
    options.argv.insert(options.argv.end(), arguments_.begin(), arguments_.end());
    for (const std::string_view variable : reactor::environment()) {
      if (!is_for_service(variable)) options.env.emplace_back(variable);
    }
    if (config_.proxy.is_on) reactor::set_variables(options.env, std::vector{withheld_variables_for_child()});
    if (settings_fd_ >= 0) options.pass_fds = {settings_fd_};
    options.blocked_signal = SIGHUP;  // A reload in its first milliseconds waits until it takes signals.
    const auto started = reactor::spawn(options);
    if (!started.ok()) {
      const int code = reactor::exec_exit_code(started.error());
      log_.error("the sidecar cannot be started", {{"reason", started.error().message}, {"exit_code", code}});
      return drive([&](Instant now) { keeper_.on_sidecar_failed(now, code, out_); });
    }
    sidecar_.watch(started.value());
    log_.info("sidecar process started", {{"pid", sidecar_.pid()}});
    drive([this](Instant now) { keeper_.on_sidecar_started(now, out_); });
  }

  // The keeper's effects wait in line: carrying one out may be an input again (a program that cannot be started).
  template <typename F>
  void drive(F&& f) {
    f(loop_.now());
    for (const keeper::KeeperEffect& effect : out_) {
      SHOAL_ASSERT(!effects_.full());
      effects_.push(effect);
    }
    out_.clear();
    timer_.at(keeper_.next_deadline());
    if (std::exchange(carrying_out_, true)) return;
    while (!effects_.empty()) carry_out(effects_.pop());
    carrying_out_ = false;
    if (!keeper_.awaits_render()) service_manager_.reload_ends();
    if (is_lock_wanted_ && lock_ != nullptr && keeper_.sidecar() == keeper::Keeper::SidecarState::kGone) lock_->close();
  }

  void carry_out(const keeper::KeeperEffect& effect) {
    if (std::holds_alternative<keeper::Look>(effect)) {
      // A look precedes each start, and nothing else is due until it is answered.
      std::exchange(is_template_new_, false) ? write_config([this] { look_.start(); }) : look_.start();
    } else if (std::holds_alternative<keeper::StartProxy>(effect)) {
      start_proxy();
    } else if (std::holds_alternative<keeper::StartSidecar>(effect)) {
      start_sidecar();
    } else if (const auto* to_proxy = std::get_if<keeper::SignalProxy>(&effect)) {
      proxy_.signal(to_proxy->signal);
    } else if (const auto* to_sidecar = std::get_if<keeper::SignalSidecar>(&effect)) {
      // Until it is waited for here, its pid cannot be another's.
      if (sidecar_.pid() != 0) static_cast<void>(reactor::signal_process(sidecar_.pid(), sent_as(*to_sidecar)));
    } else if (std::holds_alternative<keeper::ReloadProxy>(effect)) {
      if (proxy_.reload()) {
        log_.info("HAProxy is told to reload", {{"pid", proxy_.pid()}});
      } else {
        log_.warn("HAProxy is not reloaded: it has no master process; write -W in haproxy.command",
                  {{"pid", proxy_.pid()}});
      }
    } else if (std::holds_alternative<keeper::RetireProxyGroup>(effect)) {
      proxy_.retire_group();
    } else if (const auto* exit = std::get_if<keeper::Exit>(&effect)) {
      exit_code_ = failed_start_code_ != 0 ? failed_start_code_ : exit->code;
      loop_.stop();
    } else if (const auto* happened = std::get_if<keeper::Note>(&effect)) {
      note(*happened);
    }
  }

  /// A sidecar that quits at once cannot see whether HAProxy is about to end too, so the signal tells it.
  [[nodiscard]] int sent_as(const keeper::SignalSidecar& order) const {
    using State = keeper::Keeper::ProxyState;
    const State proxy = keeper_.proxy();
    const bool ends_haproxy = proxy == State::kStopping || proxy == State::kEnding || proxy == State::kKilling;
    return order.signal == SIGQUIT && ends_haproxy ? kQuitWithHaproxy : order.signal;
  }

  void note(const keeper::Note& n) {
    using Kind = keeper::Note::Kind;
    tell_service(n.kind);
    if (n.kind == Kind::kProxyUp || n.kind == Kind::kProxyAdopted) reactor::guard_against_stalls();
    if (n.kind == Kind::kStopRequested) {
      stopping_ = true;
      if (config_.proxy.is_on && proxy_.pid() != 0) idle_watch_.start(proxy_.pid());
    }
    if (n.kind == Kind::kProxyGone) idle_watch_.stop();
    if (n.kind == Kind::kMakingWay) stopping_ = leaves_proxy_ = true;
    keeper::log_note(log_, n,
                     {.socket = config_.haproxy.sockets[0].text,
                      .connect_failure = unreachable_,
                      .proxy_pid = proxy_.pid(),
                      .answering_pid = answering_,
                      .is_stopping = stopping_});
  }

  /// Ready once a HAProxy serves: one that cannot even be started ends the parent.
  void tell_service(keeper::Note::Kind kind) {
    using Kind = keeper::Note::Kind;
    const bool is_up = kind == Kind::kProxyUp || kind == Kind::kProxyAdopted || kind == Kind::kProxyForeign;
    if (is_up) service_manager_.status("HAProxy is up");
    if (is_up) service_manager_.ready();
    if (kind == Kind::kProxyExited || kind == Kind::kForeignGone) service_manager_.status("HAProxy has exited");
    if (kind == Kind::kSocketUnreachable) service_manager_.status("HAProxy's socket cannot be opened");
    if (kind == Kind::kStopRequested) service_manager_.status("stopping HAProxy");
    if (kind == Kind::kStopRequested || kind == Kind::kMakingWay) service_manager_.stopping();
  }

  const config::Config& config_;
  const std::vector<std::string>& arguments_;
  const int settings_fd_;
  reactor::AppendFile* const lock_;
  const ColdStartHooks& cold_start_;
  reactor::SharedNote alerts_{"shoal-alerts"};  // The relay collects the alerts since HAProxy's latest start here.
  reactor::SharedNote start_alerts_{kStartAlertsNote};
  const reactor::FilteredStderr haproxy_stderr_;
  ProcessLog process_log_;
  Log& log_;
  reactor::Loop loop_;
  LocalLog local_log_{loop_, config_, log_};
  ServiceManager service_manager_;
  reactor::Reaper reaper_;
  reactor::ChildWatch sidecar_;
  reactor::Signals signals_;
  std::unique_ptr<ConfigWriter> config_writer_;  // Until the file is there.
  HaproxyLook look_;
  ProxyProcess proxy_;
  IdleWatch idle_watch_;
  keeper::Keeper keeper_;
  keeper::KeeperOutbox out_;
  Ring<keeper::KeeperEffect> effects_{2 * keeper::KeeperOutbox::kEffectsMax};
  reactor::Timer timer_;
  pid_t answering_ = 0;      // Who answered the last look.
  std::string unreachable_;  // Why the last look could not connect.
  bool carrying_out_ = false;
  bool stopping_ = false;
  bool is_lock_wanted_ = false;  // The next proxy waits for proxy.dir.
  bool leaves_proxy_ = false;    // HAProxy is to outlive this process.
  bool is_cold_start_ = false;   // This process has started HAProxy before any sidecar.
  bool has_sidecar_failed_ = false;
  bool is_template_new_ = false;
  int failed_start_code_ = 0;
  int exit_code_ = kExitOk;
};

}  // namespace

int run_supervised(const config::Config& config, const std::vector<std::string>& arguments, int settings_fd,
                   reactor::AppendFile* lock, const ColdStartHooks& cold_start) {
  reactor::ignore_sigpipe();
  return std::make_unique<SupervisedApp>(config, arguments, settings_fd, lock, cold_start)->run();
}

}  // namespace shoal::app
